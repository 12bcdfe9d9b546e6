package actor

import (
	"cmp"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// TypeStats holds the statistics of all actors of one Go type: their number, their backlog and
// their handling times.
type TypeStats struct {
	// Type is the name of the actors' Go type. It is unique: if two types have the same short name,
	// the type that started later is named with its import path, and if necessary with a numeric
	// suffix.
	Type string
	// Created and Stopped count the actors of this type that have started and stopped. A restart
	// changes neither.
	Created, Stopped uint64
	// Waiting is the total number of messages in the mailboxes of the actors of this type.
	Waiting int
	// Oldest is how long the oldest message for an actor of this type has been waiting. It is exact
	// only with Config.MessageAges. Otherwise it is measured from the call of [System.TypeStats]
	// that first saw the message, so it is 0 in the first call, and accurate only if the calls are
	// regular.
	Oldest time.Duration
	// Messages is the estimated number of messages that the actors of this type have handled, and
	// Busy is the estimated total time spent on them.
	Messages uint64
	Busy     time.Duration
	// Times is a histogram of the handling time per message, with the shortest bucket first.
	Times []HandlingTime
	// Waits is a histogram of the time that sampled messages waited in the mailbox, and Waited is
	// the sum of those times. At most one message is timed per sampled turn. Unlike Messages, these
	// figures aren't scaled up to estimate a total.
	Waits  []HandlingTime
	Waited time.Duration
}

// HandlingTime is one bucket of the histograms TypeStats.Times and TypeStats.Waits. It counts the
// messages that took at most Within, but longer than the previous bucket's Within. The last bucket
// has no upper bound, and its Within is 0.
type HandlingTime struct {
	Within   time.Duration
	Messages uint64
}

// handlingTimes returns an empty histogram with bucket bounds from 1 µs to 5 s.
func handlingTimes() (all []HandlingTime) {
	for unit := time.Microsecond; unit <= time.Second; unit *= 10 {
		all = append(all, HandlingTime{Within: unit}, HandlingTime{Within: unit * 5 / 2}, HandlingTime{Within: unit * 5})
	}
	return append(all, HandlingTime{})
}

const (
	// meterEvery is the sampling interval: each worker measures one in this many turns. At 128,
	// measuring costs about a nanosecond per turn on average.
	meterEvery = 128
	// neverMeasured is the value of worker.measure while no turn is selected for measurement.
	neverMeasured = math.MaxUint64
)

// meter collects sampled handling times for each actor type. It is off until the first call of
// [System.TypeStats].
type meter struct {
	on atomic.Bool

	mu    sync.Mutex
	types [maxTypes + 1]*TypeStats // measurements, indexed by actor type number
}

// TypeStats returns the statistics of each actor type, sorted by type name.
//
// Waiting and Oldest require a visit to every actor. In a system with more than 20,000 actors,
// frequent calls therefore repeat these two figures, for one second per 100,000 actors. All other
// figures are always current.
//
// The first call starts the measurement of message counts and times. One turn in 128 is measured
// and the results are scaled up, so they are estimates, and may be zero for types with little
// traffic. They are always zero if Config.Executor is set.
func (s *System) TypeStats() []TypeStats {
	all := s.types.stats()
	s.backlogs.addTo(all, s)
	if s.own != nil {
		s.own.meter.addTo(all)
	}
	all = all[1:] // actors that haven't started have no type yet
	slices.SortFunc(all, func(a, b TypeStats) int { return cmp.Compare(a.Type, b.Type) })
	return all
}

// addTo copies the measurements into all, which is indexed by actor type number. The first call
// turns measuring on.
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

// jittered returns a pseudo-random offset from 1 to 127 for the next sampled turn. Without it, if
// actors ran in a fixed order, the same actor could be sampled every time.
func jittered(turn uint64) uint64 { return max(1, turn*0x9E3779B97F4A7C15>>57) }

// measured runs a turn of c, and adds its duration and message count to the statistics of the
// actor's type. It also requests a sample of the time that a message waits in c's mailbox.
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
	// The actor's next turn may have begun on another worker, but has very rarely added to the
	// count yet.
	n := c.mailbox.handled() - before
	if n > 1 && c.sys.observer == nil && c.mailbox.state.Load()&timed == 0 {
		n-- // don't count the stopwatch's Identify message
	}
	if n > 0 {
		w.p.meter.add(c.status.typeNumber(), took, n)
	}
}

// add records a sampled turn in the statistics of an actor type. Its parameters are the type's
// number, the duration of the turn, and the number of messages handled. The figures are multiplied
// by the sampling interval, to estimate the totals for all turns.
func (m *meter) add(of uint32, took time.Duration, n uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	t := m.ofType(of)
	count(t.Times, took/time.Duration(n), n*meterEvery)
	t.Messages += n * meterEvery
	t.Busy += took * meterEvery
}

// ofType returns the measurements for an actor type number, and creates them if necessary. The
// caller must hold m.mu.
func (m *meter) ofType(of uint32) *TypeStats {
	if m.types[of] == nil {
		m.types[of] = &TypeStats{Times: handlingTimes(), Waits: handlingTimes()}
	}
	return m.types[of]
}

// count adds n observations of the duration took to the histogram times.
func count(times []HandlingTime, took time.Duration, n uint64) {
	last := len(times) - 1
	at, _ := slices.BinarySearchFunc(times[:last], took, func(x HandlingTime, d time.Duration) int { return cmp.Compare(x.Within, d) })
	times[at].Messages += n
}

// stopwatch measures how long one message waits in a mailbox. It queues an [Identify] just ahead of
// that message, with itself as the sender, and stops when the runtime answers. Ordinary messages
// therefore need no timestamp, and turns needn't check for one.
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

// deliver receives the answer to the stopwatch's [Identify], and records the elapsed time. It runs
// on the measured actor's turn.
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

// Actors returns the number of live actors in the system, including the runtime's own.
func (s *System) Actors() int { return int(s.nextID.Load() - s.ended.Load()) }
