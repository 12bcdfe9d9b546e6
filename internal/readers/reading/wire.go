package reading

import (
	"errors"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/readers/states"
	"github.com/troupe-go/troupe/persistence"
)

// serverPath is the actor path at which a host receives each [query].
const serverPath = "/stored-entities"

// subject selects the store operation that a [query] asks for.
type subject uint8

const (
	highestSeq subject = iota + 1 // asks for the highest sequence number of query.ID
	events                        // asks for the events of query.ID from query.From to query.To
	snapshot                      // asks for the newest snapshot of query.ID up to query.To
	// changes asks which entities have changed since query.After, scanning at most query.EventsMax
	// events.
	changes
	// newNote asks the host to store query.Payload as version query.From of the note query.ID. Hosts of
	// release 0.11 refuse it.
	newNote
	// renewSnapshot asks the host to start the entity query.ID, whose snapshot is outdated. A host with
	// release 0.11 answers with an error, which the sender ignores.
	renewSnapshot
)

// query asks a host of an entity type to read that type's stored data. Hosts keep nothing between
// queries, so any host can answer.
type query struct {
	Subject   subject
	Type      string
	ID        string // persistence id of the entity to read
	From, To  uint64
	After     states.Position
	EventsMax int
	Payload   []byte `msgpack:",omitempty"`
}

// result is the answer to a [query]. Only the fields that belong to the query's subject are set.
type result struct {
	Highest  uint64
	Events   []persistence.Event
	More     bool // more events remain, so another query is needed
	Snapshot persistence.Snapshot
	Changes  states.Changes
}

// pageEvents and pageBytes limit the number and the total payload size of the events in one answer.
const pageEvents, pageBytes = 512, 256 << 10

func register(reg *codec.Registry) error {
	return errors.Join(
		codec.Register[query](reg, "troupe.reading.Query.v1", codec.PermissionMember),
		codec.Register[result](reg, "troupe.reading.Result.v1", codec.PermissionMember, codec.MaxSize(persistence.SnapshotMax+persistence.PayloadMax)),
	)
}
