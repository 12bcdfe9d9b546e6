package actor

import (
	"iter"
	"sync"
	"time"
)

// backlogs estimates how long messages have been waiting in mailboxes, without a timestamp per
// message. Each scan records a mark for each actor with a backlog: the time, and the number of
// messages received so far. The oldest waiting message is at least as old as the oldest mark whose
// count the actor hasn't reached yet. The error is at most the interval between two scans.
type backlogs struct {
	mu sync.Mutex
	// marks holds timestamped counts of received messages for each actor that had a backlog at the
	// last scan. They are used to estimate how long messages have waited.
	marks map[*cell][]mark
	last  backlogScan
}

// backlogScan is the result of a visit to every actor.
type backlogScan struct {
	ended  time.Time
	actors int           // number of visited actors
	types  []typeBacklog // indexed by actor type number
}

// typeBacklog holds the values of TypeStats.Waiting and TypeStats.Oldest for one actor type.
type typeBacklog struct {
	waiting int
	oldest  time.Duration
}

// mark records the total number of messages that an actor had received at a given time.
type mark struct {
	at  time.Time
	got uint64
}

const (
	// maxMarks limits the marks (samples of the message count) kept per actor. At the limit, every
	// second mark is discarded.
	maxMarks = 8
	// maxMarked limits the number of actors whose backlog age is estimated. Further actors report
	// an age of zero.
	maxMarked = 10_000
	// maxAlwaysScanned is the number of actors up to which each call of TypeStats scans them. Such a
	// scan takes a few milliseconds.
	maxAlwaysScanned = 20_000
	// reusePerActor is how long a larger scan is reused for each actor that it visited. A visit takes
	// about 0.4 µs, so scans use about 4 % of one processor at most. The pause depends on a count
	// instead of a measured duration, so that a simulation repeats exactly.
	reusePerActor = 10 * time.Microsecond
)

// addTo adds the number and age of the waiting messages to all, which is indexed by actor type
// number.
//
// Finding the backlogs requires a visit to every actor, because keeping a list of them would slow
// down each message to an idle actor. So a large system reuses its last scan for a while.
func (b *backlogs) addTo(all []TypeStats, s *System) {
	b.mu.Lock()
	defer b.mu.Unlock()
	// If most actors have stopped since the last scan, a new one is cheap, and needn't wait as long.
	actors := min(b.last.actors, s.Actors())
	if actors <= maxAlwaysScanned || s.clock.Now().Sub(b.last.ended) >= time.Duration(actors)*reusePerActor {
		b.scan(s, len(all))
	}
	for n := range min(len(all), len(b.last.types)) {
		all[n].Waiting, all[n].Oldest = b.last.types[n].waiting, b.last.types[n].oldest
	}
}

// scan visits every actor, and stores the backlogs of the actor types with numbers below types in
// b.last. It doesn't lock idle mailboxes. The caller must hold b.mu.
func (b *backlogs) scan(s *System, types int) {
	found, marks, now := backlogScan{types: make([]typeBacklog, types)}, map[*cell][]mark{}, s.clock.Now()
	var visit func(c *cell)
	visit = func(c *cell) {
		found.actors++
		if waiting := c.mailbox.backlog() + c.sharedBacklog(); waiting > 0 {
			// Skip types that were registered after the caller counted them.
			if n := int(c.status.typeNumber()); n < types {
				t := &found.types[n]
				t.waiting, t.oldest = t.waiting+waiting, max(t.oldest, b.age(c, waiting, now, marks))
			}
		}
		for _, child := range c.children().all() {
			visit(child)
		}
	}
	visit(s.root)
	found.ended = s.clock.Now() // the pause begins now, so that even slow scans don't follow each other
	b.last, b.marks = found, marks
}

// age returns a lower bound for how long c's oldest message has been waiting. waiting is the length
// of c's backlog. The estimate uses timestamped counts of received messages from earlier scans; age
// stores the updated list in marks, for the next scan.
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

// oldest returns how long the oldest message has been waiting. exact is false if the mailbox
// records no arrival times, because Config.MessageAges isn't set.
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

// backlog returns the number of waiting messages, like length, but avoids the lock if the mailbox
// is idle.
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

// Backlogs is like [System.Tree], but yields only the actors that have least or more waiting
// messages. It also visits every actor, but is much cheaper than Tree.
func (s *System) Backlogs(least int) iter.Seq[ActorInfo] {
	return func(yield func(ActorInfo) bool) { s.root.visitBacklogs(0, least, yield) }
}

// visitBacklogs calls yield for each descendant of c that has enough waiting messages; the
// parameter least is the minimum. depth is the tree depth of c's children. It stops and returns
// false as soon as yield returns false.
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
