package courier_test

import (
	"context"
	"iter"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/repair"
)

// journalFaults holds the faults that a test has switched on.
type journalFaults struct {
	damaged     sync.Map     // the set of events that can't be read, by persistence.Position
	unwritable  atomic.Value // a string: appends of events fail for the ids that contain it
	undeletable atomic.Bool  // all deletions fail
	commit      atomic.Int64 // how long an append takes, in nanoseconds of virtual time
}

func (f *journalFaults) damage(id string, seq uint64) {
	f.damaged.Store(persistence.Position{ID: id, Seq: seq}, nil)
}

type faultyJournal struct {
	repair.Store
	*journalFaults
}

func (j faultyJournal) Append(ctx context.Context, id string, epoch actor.Epoch, events []persistence.Event) error {
	if part, _ := j.unwritable.Load().(string); part != "" && strings.Contains(id, part) && len(events) > 0 {
		return persistence.ErrUnavailable
	}
	time.Sleep(time.Duration(j.commit.Load()))
	return j.Store.Append(ctx, id, epoch, events)
}

func (j faultyJournal) DeleteTo(ctx context.Context, id string, epoch actor.Epoch, seq uint64) error {
	if j.undeletable.Load() {
		return persistence.ErrUnavailable
	}
	return j.Store.DeleteTo(ctx, id, epoch, seq)
}

func (j faultyJournal) Replay(ctx context.Context, id string, from, to uint64) iter.Seq2[persistence.Event, error] {
	return func(yield func(persistence.Event, error) bool) {
		for e, err := range j.Store.Replay(ctx, id, from, to) {
			if _, damaged := j.damaged.Load(persistence.Position{ID: id, Seq: e.Seq}); damaged {
				e, err = persistence.Event{}, persistence.ErrCorrupt
			}
			if !yield(e, err) || err != nil {
				return
			}
		}
	}
}
