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
	"github.com/troupe-go/troupe/internal/local/contain"
	"github.com/troupe-go/troupe/internal/local/retention"
	"github.com/troupe-go/troupe/internal/wire"
	"github.com/troupe-go/troupe/persistence"
)

const (
	// storeTimeout limits an append with its retries, and each other call of a store.
	storeTimeout = 10 * time.Second
	// maxRecords is how many records one append or one sweep handles.
	maxRecords = 1000
)

// Kind describes the entities whose persistence ids are Name, "/" and their id.
type Kind struct {
	Name      string
	Journal   persistence.Journal
	Snapshots persistence.SnapshotStore // may be nil
	// Removed returns the tombstones of the cluster's former members.
	Removed func() []membership.Tombstone
}

// record says that the events and snapshots of a persistence id are to be deleted up to a sequence number.
type record struct {
	id string
	to uint64
}

func (r record) append(b []byte) []byte { return wire.AppendUvarint(wire.AppendString(b, r.id), r.to) }

func decodeRecord(payload []byte) (record, error) {
	r := wire.NewReader(payload)
	return record{r.String(), r.Uvarint()}, r.Err()
}

// batch is the records of one append.
type batch struct {
	events []persistence.Event
	done   actor.Latch
	err    error
}

// Ledger has the postponed erasures of one kind of entities. It is safe for concurrent use.
type Ledger struct {
	kind Kind
	ref  func(id string) actor.PID
	sys  *actor.System
	gate *retention.Gate
	id   string // of the records

	mu      sync.Mutex
	batches []*batch // wait for their append; at most one record for each entity that is erasing or recovering
	writing bool
	owed    map[string]uint64 // found by the last sweep
	timer   actor.Timer       // of the next sweep

	cursor, deletedTo uint64 // the last record that was swept, and the last that is known to be deleted; only sweeps use them

	empty   bool                   // the last sweep has found no record
	removed []membership.Tombstone // before the last sweep
}

// Open makes a system record the postponed erasures of a kind. Call it before the entities can start. It doesn't block.
func Open(sys *actor.System, kind Kind) (*Ledger, error) {
	gate, err := retention.Of(sys)
	if err != nil {
		return nil, err
	}
	l := &Ledger{kind: kind, sys: sys, gate: gate, id: "troupe.erasures/" + kind.Name}
	gate.AddLedger(kind.Name, l)
	return l, nil
}

// Record implements retention.Ledger. Concurrent calls share an append.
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

// write appends batches until none is left.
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

// append appends events after those of all nodes. A conflict means that another node has made progress.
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

// call runs f, which calls a store, with a time limit. A store may be user code, so a panic is an error.
func (l *Ledger) call(f func(context.Context) error) (err error) {
	ctx := ending.New()
	defer l.sys.Clock().AfterFunc(storeTimeout, func() { ctx.End(actor.ErrTimeout) }).Stop()
	defer ctx.End(context.Canceled)
	defer contain.PanicAs(&err)
	return f(ctx)
}

// Owed implements retention.Ledger.
func (l *Ledger) Owed(id string) uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.owed[id]
}
