package router

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
)

// Balancing lets all routees of a pool share one queue. A message goes to the next free
// routee, so it never waits behind a slow one while another is idle. Among idle routees, the
// routee with the fewest stashed messages and calls of actor.Go is preferred. [Broadcast] bypasses
// the queue. Balancing works only with pools, and not with a [Resizer].
type Balancing struct {
	// QueueMax is how many messages may wait. Default 0: no limit. A message that finds the
	// queue full becomes a dead letter with the reason MailboxFull.
	QueueMax int
}

func (b Balancing) check(pool bool) error {
	if !pool {
		return fmt.Errorf("Balancing is for pools: a group can't see when its routees are free; use SmallestMailbox")
	}
	if b.QueueMax < 0 {
		return fmt.Errorf("Balancing.QueueMax is %d: must not be negative", b.QueueMax)
	}
	return nil
}

func (Balancing) newPicker([]actor.PID, Picker, *rand.Rand) Picker { return nil }

// freeWorker is the default logic of troupe.Workers. It is [Balancing], except that keys choose the worker, and that
// broadcasts and keyed messages keep their place among the jobs. A group passes jobs to its pools with a dispatcher.
type freeWorker struct{}

func (freeWorker) check(bool) error { return nil }

func (freeWorker) newPicker(routees []actor.PID, before Picker, random *rand.Rand) Picker {
	return &keyOrShortest{keys: Rendezvous{}.newPicker(routees, before, random), routees: routees}
}

// keyOrShortest picks by the key of a [Keyed], and otherwise the routee with the fewest messages. Equal routees take turns.
type keyOrShortest struct {
	keys    Picker
	routees []actor.PID
	turns   atomic.Uint64
}

func (p *keyOrShortest) Pick(msg any) int {
	if hasKey(msg) {
		return p.keys.Pick(msg)
	}
	n := len(p.routees)
	first := int((p.turns.Add(1) - 1) % uint64(n))
	if !p.routees[first].IsLocal() { // its mailbox can't be seen, so it keeps its turn
		return first
	}
	shortest, _ := leastLoaded(n, func(i int) Load { return loadOf(p.routees[(first+i)%n]) })
	return (first + shortest) % n
}

func hasKey(msg any) bool {
	k, keyed := msg.(Keyed)
	return keyed && k.Key != ""
}

// sharesQueue reports whether the routees of a pool take their messages from one queue.
func (c *config) sharesQueue() bool {
	switch c.logic.(type) {
	case Balancing:
		return true
	case freeWorker:
		return c.source == nil && c.resizer == nil && !slices.ContainsFunc(c.routeeOptions, mayShapeMailbox)
	}
	return false
}

// mayShapeMailbox reports whether an option may bound or order a mailbox, which then has to hold the backlog.
func mayShapeMailbox(o actor.SpawnOption) bool {
	switch o.(type) {
	case actor.Supervise, actor.ShedAsks, actor.StashMax, actor.Intercept, actor.Lifetime, actor.UniqueName, actor.Dedicated, actor.Pinned:
		return false
	}
	return true
}
