package storekit

import "github.com/troupe-go/troupe/internal/storage/journals"

// Size limits that apply to every store, besides [persistence.PayloadMax] and the others in its group.
// [persistence.CheckAppend] enforces them.
const (
	// IDMax is the longest persistence id: 1,024 bytes.
	IDMax = journals.IDMax
	// NameMax is the longest name of an event or snapshot, and the longest tag: 255 bytes.
	NameMax = journals.NameMax
	// AppendMax is the largest number of events in one append: 10,000.
	AppendMax = journals.AppendMax
	// AppendBytesMax is the largest total size of the payloads in one append: 16 MiB.
	AppendBytesMax = journals.AppendBytesMax
)
