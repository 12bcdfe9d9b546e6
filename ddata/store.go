package ddata

import (
	"context"

	"github.com/troupe-go/troupe/ddata/internal/core"
)

// The records of a [Store], and how they change.
type (
	// Record is a stored key: its Key, its Revision and its Value, which are bytes to the
	// store.
	Record = core.Record
	// Replacement is a change of a stored key: its new [Record], and Was, the revision of the
	// one that it replaces.
	Replacement = core.Replacement
)

// Store keeps durable keys, see [Config.Durable]. The argument data is the [Config.Name]: it
// tells the keys of different data apart. Nodes may share a store, or each has its own. The
// methods block until they are done or ctx ends, and are safe for concurrent use. Every
// implementation must pass the conformance kit of package ddatatest.
type Store interface {
	// Load returns all records, in any order.
	Load(ctx context.Context, data string) ([]Record, error)
	// Save makes changes, all of them or none, and returns when they are safe. Each applies
	// only if the key's record has the revision Was, or if there is none and Was is 0. For
	// every other change it returns the record that is there, with Revision 0 if there is
	// none. A change whose own Revision is 0 removes the record.
	Save(ctx context.Context, data string, changes []Replacement) (others []Record, err error)
}
