package persistencetest

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
)

// Op is a store call that [Faulty] can make fail.
type Op string

// The calls that can fail.
const (
	OpClaim           Op = "claim"
	OpAppend          Op = "append"
	OpDeleteTo        Op = "delete"
	OpReplay          Op = "replay"
	OpHighestSeq      Op = "highest"
	OpSaveSnapshot    Op = "save snapshot"
	OpLoadSnapshot    Op = "load snapshot"
	OpDeleteSnapshots Op = "delete snapshots"
)

// Fault specifies how a store call fails. The zero Fault lets the call run normally.
type Fault struct {
	// Before, if not nil, is the error to return instead of calling the wrapped store.
	Before error
	// After, if not nil, is the error to return after the wrapped store's call has succeeded. For
	// example, fmt.Errorf("%w: …", persistence.ErrInDoubt) simulates a stored write whose
	// acknowledgement was lost.
	After error
	// Hold, if not nil, runs at the start of the store call, with that call's context. It can block
	// in order to delay the call.
	Hold func(ctx context.Context)
	// Yield is the number of events that a replay yields before it fails with the error in Before
	// or After.
	Yield int
}

// Refuse returns a Fault that fails a call with persistence.ErrUnavailable, without performing it.
func Refuse() Fault {
	return Fault{Before: fmt.Errorf("injected: %w", persistence.ErrUnavailable)}
}

// DoubtLost returns a Fault that fails a write with persistence.ErrInDoubt, without performing it.
func DoubtLost() Fault {
	return Fault{Before: fmt.Errorf("injected: %w", persistence.ErrInDoubt)}
}

// DoubtKept returns a Fault that performs a write, but then reports persistence.ErrInDoubt.
func DoubtKept() Fault {
	return Fault{After: fmt.Errorf("injected: %w", persistence.ErrInDoubt)}
}

// Slow returns a Fault that delays a call until d has passed on clock, or the call's context is
// done.
func Slow(clock actor.Clock, d time.Duration) Fault {
	return Fault{Hold: func(ctx context.Context) {
		over := make(chan struct{})
		timer := clock.AfterFunc(d, func() { close(over) })
		defer timer.Stop()
		select {
		case <-over:
		case <-ctx.Done():
		}
	}}
}

// Faulty is a store whose calls fail on demand. It is safe for concurrent use; make one
// with [NewFaulty].
type Faulty struct {
	persistence.Journal
	snapshots persistence.SnapshotStore

	mu     sync.Mutex
	decide func(op Op, id string, n int) Fault
	counts map[Op]int
	queued map[Op][]Fault
}

// NewFaulty wraps a store, such as [persistence.Memory]. decide chooses the Fault for each call,
// given the operation, the persistence id, and the number n of earlier calls of that operation. A
// nil decide injects no faults. decide runs with a lock held, and must not call the store.
func NewFaulty(store interface {
	persistence.Journal
	persistence.SnapshotStore
}, decide func(op Op, id string, n int) Fault) *Faulty {
	return &Faulty{Journal: store, snapshots: store, decide: decide, counts: make(map[Op]int), queued: make(map[Op][]Fault)}
}

// Decide replaces the function that chooses the faults; nil means no faults. It also resets the
// call counts, and discards the faults queued by [Faulty.FailNext].
func (f *Faulty) Decide(decide func(op Op, id string, n int) Fault) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.decide = decide
	clear(f.counts)
	clear(f.queued)
}

// FailNext queues fault for the next n calls of op, behind any faults that are already queued. The
// decide function isn't consulted for those calls.
func (f *Faulty) FailNext(n int, op Op, fault Fault) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.queued[op] = append(f.queued[op], slices.Repeat([]Fault{fault}, n)...)
}

// Count returns the number of calls of op, including failed ones, since f was created or
// [Faulty.Decide] was last called.
func (f *Faulty) Count(op Op) int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.counts[op]
}

func (f *Faulty) next(op Op, id string) Fault {
	f.mu.Lock()
	defer f.mu.Unlock()
	n := f.counts[op]
	f.counts[op]++
	if queue := f.queued[op]; len(queue) > 0 {
		f.queued[op] = queue[1:]
		return queue[0]
	}
	if f.decide == nil {
		return Fault{}
	}
	return f.decide(op, id, n)
}

// call applies the next fault for op to carryOut, which calls the wrapped store.
func (f *Faulty) call(ctx context.Context, op Op, id string, carryOut func() error) error {
	fault := f.next(op, id)
	if fault.Hold != nil {
		fault.Hold(ctx)
	}
	if fault.Before != nil {
		return fault.Before
	}
	if err := carryOut(); err != nil {
		return err
	}
	return fault.After
}

// Claim implements [persistence.Journal].
func (f *Faulty) Claim(ctx context.Context, id string, e actor.Epoch) (highest uint64, err error) {
	err = f.call(ctx, OpClaim, id, func() (err error) {
		highest, err = f.Journal.Claim(ctx, id, e)
		return err
	})
	return highest, err
}

// Append implements [persistence.Journal].
func (f *Faulty) Append(ctx context.Context, id string, e actor.Epoch, events []persistence.Event) error {
	return f.call(ctx, OpAppend, id, func() error { return f.Journal.Append(ctx, id, e, events) })
}

// DeleteTo implements [persistence.Journal].
func (f *Faulty) DeleteTo(ctx context.Context, id string, e actor.Epoch, seq uint64) error {
	return f.call(ctx, OpDeleteTo, id, func() error { return f.Journal.DeleteTo(ctx, id, e, seq) })
}

// HighestSeq implements [persistence.EventReader].
func (f *Faulty) HighestSeq(ctx context.Context, id string) (highest uint64, err error) {
	err = f.call(ctx, OpHighestSeq, id, func() (err error) {
		highest, err = f.Journal.HighestSeq(ctx, id)
		return err
	})
	return highest, err
}

// Replay implements [persistence.EventReader].
func (f *Faulty) Replay(ctx context.Context, id string, fromSeq, toSeq uint64) iter.Seq2[persistence.Event, error] {
	return func(yield func(persistence.Event, error) bool) {
		fault := f.next(OpReplay, id)
		if fault.Hold != nil {
			fault.Hold(ctx)
		}
		failure := fault.Before
		if failure == nil {
			failure = fault.After
		}
		yielded := 0
		for e, err := range f.Journal.Replay(ctx, id, fromSeq, toSeq) {
			if failure != nil && yielded == fault.Yield {
				break
			}
			if !yield(e, err) {
				return
			}
			yielded++
		}
		if failure != nil {
			yield(persistence.Event{}, failure)
		}
	}
}

// SaveSnapshot implements [persistence.SnapshotStore].
func (f *Faulty) SaveSnapshot(ctx context.Context, s persistence.Snapshot) error {
	return f.call(ctx, OpSaveSnapshot, s.PersistenceID, func() error { return f.snapshots.SaveSnapshot(ctx, s) })
}

// LoadSnapshot implements [persistence.SnapshotStore].
func (f *Faulty) LoadSnapshot(ctx context.Context, id string, toSeq uint64) (s persistence.Snapshot, err error) {
	err = f.call(ctx, OpLoadSnapshot, id, func() (err error) {
		s, err = f.snapshots.LoadSnapshot(ctx, id, toSeq)
		return err
	})
	return s, err
}

// DeleteSnapshots implements [persistence.SnapshotStore].
func (f *Faulty) DeleteSnapshots(ctx context.Context, id string, fromSeq, toSeq uint64) error {
	return f.call(ctx, OpDeleteSnapshots, id, func() error { return f.snapshots.DeleteSnapshots(ctx, id, fromSeq, toSeq) })
}
