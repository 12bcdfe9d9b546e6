package warm

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/messaging/forward"
	"github.com/troupe-go/troupe/internal/stopping/transit"
)

// Outflow tracks the states of one entity type or singleton that leave this node. The states of one
// shard wait behind those of the others, for the processor and for the connection. So none of them
// may be given up while any of them moves. The zero value is ready for use, and safe for concurrent
// use.
type Outflow struct {
	progress atomic.Uint64
	still    atomic.Int64 // nanoseconds for which the process has run without progress

	mu         sync.Mutex
	deliveries []*Delivery // the deliveries in progress
	seen       forward.Progress
	tickedAt   time.Time
}

// Deliver begins to send states. It doesn't block.
func (o *Outflow) Deliver(sys *actor.System, s Shipment) *Delivery {
	parts, done := cut(s.States, partSizeFor(sys, s.To)), s.Done
	d := &Delivery{
		sys: sys, to: s.To, wrap: s.Wrap, reachable: s.Reachable,
		parcel: ParcelID{Node: sys.UID(), Number: nodeOf(sys).parcels.Add(1)}, states: len(s.States),
		sender: sender{parts: uint64(len(parts)), patience: s.Patience}, parts: parts, unconfirmed: len(s.States),
	}
	d.done = func(unconfirmed int, err error) {
		o.remove(d)
		done(unconfirmed, err)
	}
	o.mu.Lock()
	o.deliveries = append(o.deliveries, d)
	o.mu.Unlock()
	o.NoteProgress()
	d.step(begun{})
	return d
}

func (o *Outflow) remove(d *Delivery) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.deliveries = slices.DeleteFunc(o.deliveries, func(other *Delivery) bool { return other == d })
}

// Tick drives the timeouts. Call it at intervals of every. It returns for how long the process
// hasn't run since the previous call.
func (o *Outflow) Tick(now time.Time, every time.Duration) (suspended time.Duration) {
	o.mu.Lock()
	var ran time.Duration
	if !o.tickedAt.IsZero() {
		passed := now.Sub(o.tickedAt)
		suspended = transit.Overslept(passed, every)
		ran = passed - suspended
	}
	o.tickedAt = now
	deliveries := slices.Clone(o.deliveries)
	if len(deliveries) > 0 { // a delivery has its own timeout
		o.NoteProgress()
	}
	if o.seen.Changed(o.progress.Load()) {
		o.still.Store(0)
	} else {
		o.still.Add(int64(ran))
	}
	o.mu.Unlock()
	for _, d := range deliveries {
		d.tick(ran)
	}
	return suspended
}

// Cancel ends all deliveries in progress with an error.
func (o *Outflow) Cancel() {
	o.mu.Lock()
	deliveries := slices.Clone(o.deliveries)
	o.mu.Unlock()
	for _, d := range deliveries {
		d.Cancel()
	}
}

// NoteProgress records that a state has been saved, or is being sent without a [Delivery].
func (o *Outflow) NoteProgress() { o.progress.Add(1) }

// Progress returns a counter that keeps changing while states are saved or sent.
func (o *Outflow) Progress() uint64 { return o.progress.Load() }

// Waited returns how much of a wait that has lasted for passed counts towards its timeout: only the
// time since a state last moved, and of that only the time in which the process ran.
func (o *Outflow) Waited(passed time.Duration) time.Duration {
	return min(passed, time.Duration(o.still.Load()))
}
