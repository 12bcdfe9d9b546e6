package journals

import "time"

// The limits that apply to every store. Package storekit publishes and describes them; they are
// defined here because package persistence, which enforces them, can't import that package.
const (
	IDMax          = 1024
	NameMax        = 255
	AppendMax      = 10_000
	AppendBytesMax = 16 << 20
)

// PollEvery is how often a reader looks for new events when it isn't notified of any.
const PollEvery = 250 * time.Millisecond
