package actor

import (
	"iter"
	"sync"
	"time"
)

// backlogs finds the actors whose messages wait, and for how long. Messages have no time of
// arrival. Instead, each look notes how many messages an actor had got by then. The messages of a
// later look are as old as the oldest note that the actor hasn't caught up with. The result is wrong by
// the time between two looks at most.
type backlogs struct {
	mu    sync.Mutex
	marks map[*cell][]mark // of actors that had messages at the last look
}

// mark says how many messages an actor had got by some time, since it was created.
type mark struct {
	at  time.Time
	got uint64
}

const (
	// maxMarks limits the marks of an actor. When it has more, every second one goes.
	maxMarks = 8
	// maxMarked limits the actors with marks. Further ones count as if their messages had just come.
	maxMarked = 10_000
)

// addTo adds what waits to the figures of the types. It visits all actors, which takes a few
// milliseconds for 100,000, but idle ones cost only a glance.
func (b *backlogs) addTo(all []TypeStats, root *cell, now time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	marks := map[*cell][]mark{}
	var visit func(c *cell)
	visit = func(c *cell) {
		if waiting := c.mailbox.backlog() + c.sharedBacklog(); waiting > 0 {
			if n := int(c.status.typeNumber()); n < len(all) { // otherwise, the type is newer than all
				all[n].Waiting += waiting
				all[n].Oldest = max(all[n].Oldest, b.age(c, waiting, now, marks))
			}
		}
		for _, child := range c.children().all() {
			visit(child)
		}
	}
	visit(root)
	b.marks = marks
}

// age returns how long the oldest message of an actor has been waiting, at least, and adds the
// marks for the next look.
func (b *backlogs) age(c *cell, waiting int, now time.Time, marks map[*cell][]mark) time.Duration {
	if age, exact := c.oldest(now); exact {
		return age
	}
	if len(marks) == maxMarked {
		return 0
	}
	begun, busy := c.mailbox.handled(), c.mailbox.busy()
	if busy {
		begun++ // the one that it is handling, or about to
	}
	left := b.marks[c]
	for len(left) > 0 && left[0].got <= begun {
		left = left[1:]
	}
	if len(left) == maxMarks {
		for i := range maxMarks / 2 {
			left[i] = left[2*i]
		}
		left = left[:maxMarks/2]
	}
	left = append(left, mark{now, begun + uint64(waiting)})
	marks[c] = left
	c.requestCount()
	return now.Sub(left[0].at)
}

// oldest returns how long the oldest message has been waiting. exact is false if the mailbox doesn't
// know.
func (c *cell) oldest(now time.Time) (age time.Duration, exact bool) {
	d := c.mailbox.special
	if d == nil || d.clock == nil {
		return 0, false
	}
	if since := d.oldest(); !since.IsZero() {
		age = now.Sub(since)
	}
	return age, true
}

// backlog is length for the many mailboxes that are idle: then it takes no lock.
func (m *mailbox) backlog() int {
	if m.state.Load()&(due|filled|held) == 0 {
		return 0
	}
	return m.length()
}

// requestCount makes a running turn publish its count of messages when the current one is handled.
// Otherwise the count changes only at the end of the turn, which may take thousands of messages.
func (c *cell) requestCount() {
	if c.mailbox.busy() && !c.signals.waiting() {
		c.signal(signal{kind: signalCount})
	}
}

// Backlogs yields those actors of [System.Tree] for which at least the given number of messages wait.
// It is much cheaper than Tree, and takes a few milliseconds for 100,000 actors.
func (s *System) Backlogs(least int) iter.Seq[ActorInfo] {
	return func(yield func(ActorInfo) bool) { s.root.visitBacklogs(0, least, yield) }
}

// visitBacklogs visits the descendants of c. Its children have the given depth.
func (c *cell) visitBacklogs(depth, least int, yield func(ActorInfo) bool) bool {
	for _, child := range c.children().all() {
		if child.mailbox.backlog()+child.sharedBacklog() >= least {
			child.requestCount()
			if !yield(child.info(depth)) {
				return false
			}
		}
		if !child.visitBacklogs(depth+1, least, yield) {
			return false
		}
	}
	return true
}
