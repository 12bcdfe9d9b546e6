package actor

import (
	"cmp"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// TypeStats says how many actors of a type there are, what they do, and how long that takes.
type TypeStats struct {
	// Type is the type of the actors in Go. It is unique: if two types have the same short name, the
	// one that started later has its import path, and perhaps a number.
	Type string
	// Created counts the actors that have started, Stopped those that have ended. A restarted actor
	// is still the same.
	Created, Stopped uint64
	// Waiting is how many messages are in their mailboxes.
	Waiting int
	// Oldest is how long the oldest of these messages has been waiting. Only Config.MessageAges
	// makes it exact. Otherwise the age counts from the call of TypeStats that first found the
	// message, so it is right if the calls are regular, and 0 in the first.
	Oldest time.Duration
	// Messages is how many messages they have handled, and Busy the time that this took.
	Messages uint64
	Busy     time.Duration
	// Times counts the messages by the time that they took, the shortest first.
	Times []HandlingTime
	// Waits counts messages by the time that they waited in the mailbox, and Waited is the sum
	// of these times. Unlike Messages, they don't stand for others: at most one message is timed
	// for each turn that is measured.
	Waits  []HandlingTime
	Waited time.Duration
}

// HandlingTime counts messages that took at most Within, and longer than the one before it in
// TypeStats.Times or TypeStats.Waits. The last one has the rest; its Within is 0.
type HandlingTime struct {
	Within   time.Duration
	Messages uint64
}

// handlingTimes returns counts of nothing, from 1 µs to 5 s.
func handlingTimes() (all []HandlingTime) {
	for unit := time.Microsecond; unit <= time.Second; unit *= 10 {
		all = append(all, HandlingTime{Within: unit}, HandlingTime{Within: unit * 5 / 2}, HandlingTime{Within: unit * 5})
	}
	return append(all, HandlingTime{})
}

const (
	// meterEvery is how many turns of a worker pass for each one that is measured. With 128,
	// measuring costs a turn about a nanosecond.
	meterEvery = 128
	// neverMeasured is a turn that never comes.
	neverMeasured = math.MaxUint64
)

// meter measures turns once somebody has asked for the result.
type meter struct {
	on atomic.Bool

	mu    sync.Mutex
	types [maxTypes + 1]*TypeStats // by number
}

// TypeStats returns the figures of each type of actors, sorted by type. It visits every actor, which
// takes a few milliseconds for 100,000.
//
// Messages and times are what the actors have done since the first call, which begins the
// measurement. One turn in 128 is measured and counts for all, so these are estimates, and types that
// do little may have none. Nor are there any if Config.Executor is set.
func (s *System) TypeStats() []TypeStats {
	all := s.types.stats()
	s.backlogs.addTo(all, s.root, s.clock.Now())
	if s.own != nil {
		s.own.meter.addTo(all)
	}
	all = all[1:] // actors that haven't started have no type yet
	slices.SortFunc(all, func(a, b TypeStats) int { return cmp.Compare(a.Type, b.Type) })
	return all
}

// addTo adds what was measured to the figures of the types, and begins to measure.
func (m *meter) addTo(all []TypeStats) {
	m.on.Store(true)
	m.mu.Lock()
	defer m.mu.Unlock()
	for n := range all {
		if t := m.types[n]; t != nil {
			all[n].Messages, all[n].Busy, all[n].Waited = t.Messages, t.Busy, t.Waited
			all[n].Times, all[n].Waits = slices.Clone(t.Times), slices.Clone(t.Waits)
		}
	}
}

// jittered returns a number from 1 to 127 that looks random. Without it, actors that take turns in a
// fixed order would always have the same one measured.
func jittered(turn uint64) uint64 { return max(1, turn*0x9E3779B97F4A7C15>>57) }

// measured runs a turn, and notes how long it took.
func (w *worker) measured(c *cell) {
	w.measure = neverMeasured
	if c.actor == nil { // it is starting
		c.Run()
		return
	}
	before, clock := c.mailbox.handled(), c.sys.clock
	if c.sys.observer == nil {
		c.mailbox.state.Or(timed)
	}
	began := clock.Now()
	c.Run()
	took := clock.Now().Sub(began)
	// Another turn may have begun, but hardly ever ended.
	n := c.mailbox.handled() - before
	if n > 1 && c.sys.observer == nil && c.mailbox.state.Load()&timed == 0 {
		n-- // the stopwatch
	}
	if n > 0 {
		w.p.meter.add(c.status.typeNumber(), took, n)
	}
}

// add notes a turn that handled n messages.
func (m *meter) add(of uint32, took time.Duration, n uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	t := m.ofType(of)
	count(t.Times, took/time.Duration(n), n*meterEvery)
	t.Messages += n * meterEvery
	t.Busy += took * meterEvery
}

// ofType returns the figures of a type. The caller holds the lock.
func (m *meter) ofType(of uint32) *TypeStats {
	if m.types[of] == nil {
		m.types[of] = &TypeStats{Times: handlingTimes(), Waits: handlingTimes()}
	}
	return m.types[of]
}

// count adds n messages that took so long each.
func count(times []HandlingTime, took time.Duration, n uint64) {
	last := len(times) - 1
	at, _ := slices.BinarySearchFunc(times[:last], took, func(x HandlingTime, d time.Duration) int { return cmp.Compare(x.Within, d) })
	times[at].Messages += n
}

// stopwatch measures how long a message waits in a mailbox. It enters just before the message, as
// the sender of an [Identify], which every actor answers without seeing it. So no message needs a
// time of its own, and no turn has to look for one.
type stopwatch struct {
	process
	of    *cell
	began time.Time
}

func (c *cell) timeArrival() {
	if c.mailbox.state.Load()&timed != 0 {
		c.startStopwatch()
	}
}

func (c *cell) startStopwatch() {
	if c.mailbox.state.And(^uint64(timed))&timed == 0 {
		return // another sender was first
	}
	s := &stopwatch{of: c, began: c.sys.clock.Now()}
	s.process = process{sys: c.sys, t: s}
	_ = c.mailbox.pushOwn(envelope{msg: Identify{}, from: &s.process}) // fails if the actor has stopped
}

// deliver takes the answer, on the actor's turn.
func (s *stopwatch) deliver(envelope) error {
	s.of.mailbox.ownGone()
	took := s.sys.clock.Now().Sub(s.began)
	m := &s.sys.own.meter
	m.mu.Lock()
	defer m.mu.Unlock()
	t := m.ofType(s.of.status.typeNumber())
	count(t.Waits, took, 1)
	t.Waited += took
	return nil
}

func (s *stopwatch) signal(signal) {}

func (s *stopwatch) location() Location { return Location{} }

// Actors returns how many actors the system has, with those of the runtime.
func (s *System) Actors() int { return int(s.nextID.Load() - s.ended.Load()) }
