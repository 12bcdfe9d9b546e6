package delivery

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/stopping/transit"
)

const (
	// maxStall is the minimum time that a stopping system waits for producers that make no
	// progress. It allows for a lost confirmation, which a consumer repeats after two ticks at the
	// latest.
	maxStall = 2500 * time.Millisecond
	// unstatedDrain is how long after its beginning a stop without a time limit waits for producers.
	// The rest of the stop then still fits into the 30 s that Kubernetes allows by default.
	unstatedDrain = 10 * time.Second
	// progressEvery is how often a stopping system counts the producers' outstanding messages.
	progressEvery = 10 * time.Millisecond
	// drainName names the wait in the error of actor.System.Stop, until a count of lost messages
	// replaces it.
	drainName = "the messages of producers"
)

// drain is the wait of a stopping system until the messages that its producers have accepted are
// confirmed or stored. It has two shutdown tasks. The first runs while this node's entities can still
// consume. The second runs beside the hand-over of shards, so that it takes none of that time.
//
// The tasks never run at the same time, so a drain needs no lock. They return no error: each producer
// reports what remains when it stops.
type drain struct {
	sys       *actor.System
	producers *producers

	backlogs []backlog
	stalled  bool // whether the first task saw no progress
}

// backlog holds the messages that a producer had accepted when the drain began. Later messages don't
// prolong the wait.
type backlog struct {
	producer *controller
	lastID   uint64
}

// begin is the first task. It waits while there is progress, until its phase times out.
func (d *drain) begin(ctx context.Context) error {
	for _, c := range d.producers.all() {
		c.mu.Lock()
		d.backlogs = append(d.backlogs, backlog{c, c.core.LastID()})
		if !c.ended {
			c.core.Hurry()
			c.wake()
		}
		c.mu.Unlock()
	}
	d.stalled = d.await(ctx, func() bool { return false }, func() bool { return false }) == transit.Stalled
	if d.lacksSuccessor() {
		return d.extend(ctx)
	}
	return nil
}

// lacksSuccessor reports whether the next phase would stop entities that no other node can take over.
// They may be the consumers or the owners of the backlogs, so the whole wait must come before that.
func (d *drain) lacksSuccessor() bool {
	return !component.HasOtherMember(d.sys, "") || slices.ContainsFunc(d.backlogs, func(b backlog) bool {
		n, _ := b.count()
		return n > 0 && b.producer.entities != nil && !b.producer.entities.hasOtherHost()
	})
}

// extend is the second task. It waits until half of the stop's time limit has passed, or unstatedDrain
// if there is none.
func (d *drain) extend(context.Context) error {
	clock, budget := d.sys.Clock(), access.System(d.sys).Budget
	isOver := func() bool {
		// Stop may be called with a deadline during the stop. A downed node has no time to spare,
		// because other nodes are about to start its work.
		began, limit := budget.Span(clock.Now())
		return clock.Now().Sub(began) >= cmp.Or(limit/2, unstatedDrain) || component.IsOutsideCluster(d.sys)
	}
	// A long job and a consumer that hangs look alike. Only a program that has stated how much time it
	// has is willing to wait for both.
	awaitsHeld := func() bool {
		_, limit := budget.Span(clock.Now())
		return limit > 0
	}
	if _, held := d.count(); !d.stalled || held && awaitsHeld() {
		d.await(context.Background(), isOver, awaitsHeld)
	}
	d.backlogs = nil // the wait is over, even if the first task has called this one
	return nil
}

// await waits until no message remains, isOver returns true, or there is no progress. While awaitsHeld
// returns true, it counts as progress that a consumer holds a message.
func (d *drain) await(ctx context.Context, isOver, awaitsHeld func() bool) transit.Outcome {
	var steps uint64
	left, _ := d.count()
	return transit.Await(ctx, d.sys, transit.Transfer{
		What: drainName, Stall: maxStall, CheckEvery: progressEvery, Finite: true,
		IsDone: func() bool { return left == 0 || isOver() },
		Progress: func() uint64 {
			n, held := d.count()
			if n < left || held && awaitsHeld() {
				steps++
			}
			left = n
			return steps
		},
	})
}

// count returns how many messages of the backlogs would be lost if the producers stopped now, and
// whether a consumer holds one of them.
func (d *drain) count() (total int, anyHeld bool) {
	for _, b := range d.backlogs {
		n, held := b.count()
		total, anyHeld = total+n, anyHeld || held
	}
	return total, anyHeld
}

func (b backlog) count() (n int, held bool) {
	c := b.producer
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.ended:
		return 0, false
	case c.queue != nil:
		return c.core.UnconfirmedBetween(c.queue.last+1, b.lastID)
	}
	return c.core.UnconfirmedBetween(0, b.lastID)
}
