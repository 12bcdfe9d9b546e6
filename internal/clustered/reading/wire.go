package reading

import (
	"errors"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/local/states"
	"github.com/troupe-go/troupe/persistence"
)

// serverPath is where a node takes a [query].
const serverPath = "/stored-entities"

// subject says what a query asks for.
type subject uint8

const (
	highestSeq subject = iota + 1 // of ID
	events                        // of ID, from From to To
	snapshot                      // the newest snapshot of ID up to To
	changes                       // after After, from up to EventsMax events
)

// query asks a host to read from the stores of a type. Hosts keep nothing between queries, so any host can answer.
type query struct {
	Subject   subject
	Type      string
	ID        string // a persistence id
	From, To  uint64
	After     states.Position
	EventsMax int
}

// result has the fields for the subject of its query.
type result struct {
	Highest  uint64
	Events   []persistence.Event
	More     bool // Events is full
	Snapshot persistence.Snapshot
	Changes  states.Changes
}

// Limits of the events in a result.
const pageEvents, pageBytes = 512, 256 << 10

func register(reg *codec.Registry) error {
	return errors.Join(
		codec.Register[query](reg, "troupe.reading.Query.v1", codec.PermissionMember),
		codec.Register[result](reg, "troupe.reading.Result.v1", codec.PermissionMember, codec.MaxSize(persistence.SnapshotMax+persistence.PayloadMax)),
	)
}
