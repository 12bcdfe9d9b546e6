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
	// QueueMax is the maximum number of messages in the shared queue. Default 0: no limit. A
	// message that finds the queue full becomes a dead letter with the reason MailboxFull.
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

// freeWorker is the default logic of troupe.Workers. In a pool it works like [Balancing], except
// that the key of a [Keyed] message selects the worker, and that broadcasts and keyed messages
// don't overtake queued jobs. In a group, a [dispatcher] passes the jobs to the pools.
type freeWorker struct{}

func (freeWorker) check(bool) error { return nil }

func (freeWorker) newPicker(routees []actor.PID, before Picker, random *rand.Rand) Picker {
	return &keyOrShortest{keys: Rendezvous{}.newPicker(routees, before, random), routees: routees}
}

// keyOrShortest is a Picker that routes a [Keyed] message by its key, and any other message to the
// routee with the fewest messages. Ties are broken round robin.
type keyOrShortest struct {
	keys    Picker
	routees []actor.PID
	counter atomic.Uint64
}

func (p *keyOrShortest) Pick(msg any) int {
	if hasKey(msg) {
		return p.keys.Pick(msg)
	}
	n := len(p.routees)
	first := int((p.counter.Add(1) - 1) % uint64(n))
	if !p.routees[first].IsLocal() { // a remote routee's load is unknown, so use plain round robin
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

// mayShapeMailbox reports whether the spawn option o might limit or reorder a routee's mailbox.
// Such an option works only if the backlog is in the mailbox, so it rules out a shared queue.
func mayShapeMailbox(o actor.SpawnOption) bool {
	switch o.(type) {
	case actor.Supervise, actor.ShedAsks, actor.StashMax, actor.Intercept, actor.Lifetime, actor.Dedicated, actor.Pinned:
		return false
	}
	return true
}
