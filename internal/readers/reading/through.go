package reading

import (
	"context"
	"iter"
	"reflect"

	"github.com/troupe-go/troupe/internal/readers/states"
	"github.com/troupe-go/troupe/internal/storage/journals"
	"github.com/troupe-go/troupe/persistence"
)

// Through returns a reader that computes entity states only from the store that is passed as
// events. It is for a client that is allowed to read only that store. If the store is the entity
// type's own journal, the result is t itself. Otherwise the reader replays from the given store,
// and uses the type's snapshots only if they are kept in that store too.
func (t *Type) Through(events persistence.EventReader) states.Reader {
	cfg := t.cfg
	stores := &cfg.Persistence
	if sameStore(stores.Journal, events) {
		return t
	}
	stores.Journal = replaced{stores.Journal, events}
	if !sameStore(stores.Snapshots, events) {
		stores.Snapshots = nil
	}
	return &Type{cfg: cfg, sys: t.sys}
}

func sameStore(a, b any) bool {
	if journal, ok := a.(persistence.Journal); ok {
		a = journals.UnwrapBreakers(journal)
	}
	if journal, ok := b.(persistence.Journal); ok {
		b = journals.UnwrapBreakers(journal)
	}
	return a != nil && reflect.ValueOf(a).Comparable() && a == b
}

// replaced wraps a journal, and redirects Replay and HighestSeq to another reader. Reading a state
// uses no other method of the journal.
type replaced struct {
	persistence.Journal
	events persistence.EventReader
}

func (r replaced) Replay(ctx context.Context, id string, from, to uint64) iter.Seq2[persistence.Event, error] {
	return r.events.Replay(ctx, id, from, to)
}

func (r replaced) HighestSeq(ctx context.Context, id string) (uint64, error) {
	return r.events.HighestSeq(ctx, id)
}
