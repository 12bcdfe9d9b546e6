package core

import (
	"container/list"
	"time"

	"github.com/troupe-go/troupe/internal/local/outbox"
)

// Limits bound the work of a courier.
type Limits struct {
	// Window and WindowBytes are the size from which no further message is read. One lane may take a quarter.
	Window, WindowBytes int
	// Batch and BatchBytes limit one batch, and Write and WriteBytes one [Park].
	Batch, BatchBytes, Write, WriteBytes int
	// Batches limits the batches from memory that are in flight to one type of receivers. ParkedBatches is the same for the batches
	// from the journal, and again for those of failing lanes. Overdue batches don't count.
	Batches, ParkedBatches int
	// Writes limits the Parks that run at a time.
	Writes int
	// Listed limits the receivers with parked messages.
	Listed int
	// Busy is how many receivers may have a backlog of their own. If more have one, they probably wait
	// for something that they share, such as the database, so their backlogs count as lag.
	Busy int
	// SlowAfter is the time after which a batch without an answer is overdue, and its lane slow.
	SlowAfter time.Duration
	// ParkAfter is how long the messages of a lane that fails or is slow stay in memory.
	ParkAfter time.Duration
	// SaveEvery is the shortest time between two saves of the offset, and the pause after a failed write.
	SaveEvery time.Duration
}

// Start is what a courier finds in the journal.
type Start struct {
	Done   outbox.Offset
	Paused bool
	Listed []outbox.Address
}

// Core is the state of a courier. Make one with [New].
type Core struct {
	limits  Limits
	reached outbox.Offset
	paused  bool
	window  window
	lanes   map[outbox.Address]*lane
	listed  int // lanes that aren't unlisted
	saver   saver

	batches batches
	writes  queue

	attempts, decided, retries uint64
	effects                    []Effect
}

// New returns the state of a courier that continues at start. Its first step sends the parked messages.
func New(limits Limits, start Start) *Core {
	c := &Core{
		limits: limits, reached: start.Done, paused: start.Paused, listed: len(start.Listed),
		window: window{senders: map[string]*list.List{}}, lanes: map[outbox.Address]*lane{},
		saver: saver{saved: Save{Done: start.Done, Paused: start.Paused}},
	}
	for _, to := range start.Listed {
		c.lanes[to] = &lane{to: to, listing: listed, unknown: true}
		c.proceed(c.lanes[to])
	}
	return c
}

// Step applies an input, and returns what to do.
func (c *Core) Step(now time.Time, in Input) []Effect {
	switch in := in.(type) {
	case Read:
		c.read(now, in)
	case Sent:
		c.sent(now, c.lanes[in.To], in)
	case Parked:
		c.parked(now, c.lanes[in.To], in)
	case Saved:
		c.saved(in.Err)
	case Due:
		if l := c.lanes[in.To]; l != nil && l.delivery == pausing && l.attempt == in.Attempt {
			c.proceed(l)
		}
	case Retry:
		c.retry(in.To)
	case Tick:
		c.batches.expire(now.Add(-c.limits.SlowAfter))
		c.parkTroubled(now)
	}
	c.startParks()
	c.startBatches(now)
	c.saveIfDue(now)
	effects := c.effects
	c.effects = nil
	return effects
}

// HasRoom reports whether the driver may pass a [Read] with messages.
func (c *Core) HasRoom() bool { return !c.fills(c.window.entries.Len(), c.window.bytes, 1) }

// fills reports whether messages take at least one of so many parts of the window.
func (c *Core) fills(count, bytes, parts int) bool {
	return count*parts >= c.limits.Window || bytes*parts >= c.limits.WindowBytes
}

// NeedsTick reports whether the passing of time can cause an effect.
func (c *Core) NeedsTick() bool {
	return c.window.entries.Len() > 0 || c.batches.inFlight.Len() > 0 || c.wantsSave()
}

// Reached returns the last [Read] without its messages.
func (c *Core) Reached() Read { return Read{Reached: c.reached, Paused: c.paused} }

// Needs reports whether a message that a sender has stored up to one of its events is read, but neither decided nor parked.
func (c *Core) Needs(sender string, seq uint64) bool { return c.window.has(sender, seq) }

func (c *Core) read(now time.Time, r Read) {
	c.saver.noteRead(c.reached, r.Reached)
	before := c.reached
	for _, m := range r.Messages {
		to := laneAddress(m)
		l := c.lanes[to]
		if l == nil {
			l = &lane{to: to}
			c.lanes[to] = l
		}
		e := &entry{message: m, before: before, readAt: now, busyAtRead: l.busyUntil(now)}
		c.window.add(e)
		l.entries, l.bytes, before = append(l.entries, e), l.bytes+m.Size(), m.Offset
		if l.delivery == idle {
			c.proceed(l)
		}
		c.parkIfLarge(now, l)
	}
	c.reached, c.paused = r.Reached, r.Paused
}

// proceed queues a lane without a batch in flight for its next batch, or lets the lane rest.
func (c *Core) proceed(l *lane) {
	l.delivery = idle
	if l.hasParked() || len(l.entries) > 0 {
		c.batches.add(l, l.class())
	}
	c.tidy(l)
}

// tidy removes the listing of a lane without parked messages, and then the lane if it is empty.
func (c *Core) tidy(l *lane) {
	if l.hasParked() || l.parking != resting || l.delivery == sendingParked {
		return
	}
	if l.listing == listed {
		l.listing = unlisted
		c.listed--
		c.saver.listings = append(c.saver.listings, outbox.Listing{Receiver: l.to})
	}
	if l.delivery == idle {
		delete(c.lanes, l.to)
		c.effects = append(c.effects, Ended{l.to})
	}
}

func (c *Core) startBatches(now time.Time) {
	for l := c.batches.next(&c.limits); l != nil; l = c.batches.next(&c.limits) {
		send := Send{To: l.to, Most: c.batchSize(l)}
		switch {
		case l.queue.class != l.class() || !l.hasParked() && len(l.entries) == 0: // its messages were parked meanwhile
			c.proceed(l)
			continue
		case !l.hasParked():
			l.delivery, send.Messages = sending, l.first(send.Most, c.limits.BatchBytes)
		case l.unknown:
			l.delivery = sendingParked
		default:
			l.delivery, send.Parked = sendingParked, new(l.parked)
		}
		l.hurried = false
		c.batches.begin(now, l)
		c.effects = append(c.effects, send)
	}
}

// batchSize is 1 after a failure, because the size or a later message of the batch may have caused the failure.
func (c *Core) batchSize(l *lane) int {
	if l.failures > 0 {
		return 1
	}
	return c.limits.Batch
}

func (c *Core) sent(now time.Time, l *lane, s Sent) {
	l.busy = l.busyUntil(now)
	c.batches.end(l)
	if s.Parked != nil {
		l.learn(*s.Parked)
		l.unknown = false
	}
	c.decided += uint64(s.Decided)
	c.release(l, s.Through)
	if s.Decided > 0 || s.Err == nil {
		l.failures, l.cause = 0, nil
	}
	if s.Err != nil {
		l.failures, l.cause = l.failures+1, s.Err
		c.retries++
	}
	if s.Err == nil || l.hurried {
		c.proceed(l)
		return
	}
	c.attempts++
	l.delivery, l.attempt = pausing, c.attempts
	c.effects = append(c.effects, Pause{Due{l.to, l.attempt}, l.failures})
}

// release removes the first entries of a lane, up to an offset.
func (c *Core) release(l *lane, through outbox.Offset) {
	for len(l.entries) > 0 && !l.entries[0].message.Offset.After(through) {
		c.window.remove(l.entries[0])
		l.bytes -= l.entries[0].message.Size()
		l.entries[0], l.entries = nil, l.entries[1:]
		c.saver.passed = true
	}
	if len(l.entries) == 0 {
		l.entries = nil
	}
}

func (c *Core) retry(to outbox.Address) {
	l := c.lanes[to]
	if l == nil {
		c.effects = append(c.effects, Ended{to})
		return
	}
	l.hurried = true
	if l.delivery == pausing || l.delivery == ready {
		c.proceed(l)
	}
}
