package erasures

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/base/ending"
	"github.com/troupe-go/troupe/internal/failure/contain"
	"github.com/troupe-go/troupe/internal/storage/retention"
	"github.com/troupe-go/troupe/internal/wire"
	"github.com/troupe-go/troupe/persistence"
)

const (
	// storeTimeout limits each operation on a store. For an append, it includes the retries.
	storeTimeout = 10 * time.Second
	// maxRecords is how many records one append or one sweep handles.
	maxRecords = 1000
)

// Kind describes one entity type and its stores. The type's persistence ids have the form Name +
// "/" + entity id.
type Kind struct {
	Name      string
	Journal   persistence.Journal
	Snapshots persistence.SnapshotStore // the entities' snapshot store; nil if they have none
	// Removed returns the tombstones of the cluster's former members.
	Removed func() []membership.Tombstone
}

// record is one postponed erasure: the events and snapshots of the persistence id are to be deleted
// up to the sequence number to.
type record struct {
	id string
	to uint64
}

func (r record) append(b []byte) []byte { return wire.AppendUvarint(wire.AppendString(b, r.id), r.to) }

func decodeRecord(payload []byte) (record, error) {
	r := wire.NewReader(payload)
	return record{r.String(), r.Uvarint()}, r.Err()
}

// batch collects the erasure records that are written in one append, and holds the result of that
// append.
type batch struct {
	events []persistence.Event
	done   actor.Latch
	err    error
}

// Ledger stores the postponed erasures of one entity type, and sees to their completion. It is safe
// for concurrent use.
type Ledger struct {
	kind Kind
	ref  func(id string) actor.PID
	sys  *actor.System
	gate *retention.Gate
	id   string // persistence id under which the erasures are recorded

	mu sync.Mutex
	// batches holds the records that wait to be appended. There is at most one record for each
	// entity that is erasing or recovering.
	batches []*batch
	writing bool
	// owed holds the incomplete erasures that the last sweep found: for each persistence id, the
	// sequence number up to which to delete.
	owed  map[string]uint64
	timer actor.Timer // starts the next check for incomplete erasures

	// cursor is the sequence number of the last erasure record that the current pass has checked,
	// and deletedTo that of the last record known to be deleted. Only sweeps use them, so they need
	// no lock.
	cursor, deletedTo uint64

	empty bool // the last check found no postponed erasures
	// removed lists the cluster's removed members as of the last check for incomplete erasures.
	removed []membership.Tombstone
}

// Open creates the ledger in which sys records the postponed erasures of one entity type. Call it
// before the entities can start. It doesn't block.
func Open(sys *actor.System, kind Kind) (*Ledger, error) {
	gate, err := retention.Of(sys)
	if err != nil {
		return nil, err
	}
	l := &Ledger{kind: kind, sys: sys, gate: gate, id: "troupe.erasures/" + kind.Name}
	gate.AddLedger(kind.Name, l)
	return l, nil
}

// Record durably notes that the data of the persistence id must be erased up to the sequence number
// to. Concurrent calls share one append. It implements retention.Ledger.
func (l *Ledger) Record(ctx context.Context, id string, to uint64) error {
	l.mu.Lock()
	if n := len(l.batches); n == 0 || len(l.batches[n-1].events) == maxRecords {
		l.batches = append(l.batches, &batch{})
	}
	b, idle := l.batches[len(l.batches)-1], !l.writing
	b.events = append(b.events, persistence.Event{Name: persistence.HandledName, Time: l.sys.Clock().Now(), Payload: record{id, to}.append(nil)})
	l.writing = true
	l.mu.Unlock()
	if idle {
		l.sys.Executor().Go(l.write)
	}
	err := l.sys.Wait(ctx, &b.done)
	if err == nil {
		err = b.err
	}
	if err != nil {
		return fmt.Errorf("record the postponed erasure in %q: %w", l.id, err)
	}
	return nil
}

// write appends the queued batches of postponed erasures to the journal, until none is left. After
// each batch, it wakes the callers that wait for it.
func (l *Ledger) write() {
	for {
		l.mu.Lock()
		l.writing = len(l.batches) > 0
		if !l.writing {
			l.batches = nil
			l.mu.Unlock()
			return
		}
		b := l.batches[0]
		l.batches = l.batches[1:]
		l.mu.Unlock()
		b.err = l.call(func(ctx context.Context) error { return l.append(ctx, b.events) })
		b.done.Open()
	}
}

// append adds events to the end of the ledger. All nodes write to the same persistence id, so it
// retries after a conflict, which means that another node has appended first.
func (l *Ledger) append(ctx context.Context, events []persistence.Event) error {
	for {
		highest, err := l.kind.Journal.HighestSeq(ctx, l.id)
		if err != nil {
			return err
		}
		for i := range events {
			events[i].Seq = highest + uint64(i) + 1
		}
		if err = l.kind.Journal.Append(ctx, l.id, actor.Epoch{}, events); !errors.Is(err, persistence.ErrConflict) || ctx.Err() != nil {
			return err
		}
	}
}

// call runs the store operation f with the timeout storeTimeout. It converts a panic into an error,
// because the store may be user code.
func (l *Ledger) call(f func(context.Context) error) (err error) {
	ctx := ending.New()
	defer l.sys.Clock().AfterFunc(storeTimeout, func() { ctx.End(actor.ErrTimeout) }).Stop()
	defer ctx.End(context.Canceled)
	defer contain.PanicAs(&err)
	return f(ctx)
}

// PendingErasure returns the sequence number up to which the data of the persistence id still has
// to be erased, or 0. The answer comes from the latest periodic check of the postponed erasures,
// not from a new read. It implements retention.Ledger.
func (l *Ledger) PendingErasure(id string) uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.owed[id]
}
