package core

import (
	"container/list"
	"time"

	"github.com/troupe-go/troupe/internal/durablemessages/outbox"
)

// Limits bound the work of a courier.
type Limits struct {
	// Window and WindowBytes limit the number and total size of the messages in memory. At either
	// limit, the courier stops reading. One receiver's messages are parked when they reach a
	// quarter of a limit.
	Window, WindowBytes int
	// Batch and BatchBytes limit the number and total size of the messages in one [Send]. Write and
	// WriteBytes do the same for one [Park].
	Batch, BatchBytes, Write, WriteBytes int
	// Batches limits the batches of in-memory messages that are in flight to receivers of one
	// entity type. ParkedBatches is the corresponding limit for batches of parked messages and,
	// counted separately, for batches to failing receivers. A batch stops counting once it has been
	// unanswered for SlowAfter.
	Batches, ParkedBatches int
	// Writes is the maximum number of [Park] effects in progress at a time.
	Writes int
	// Listed is the maximum number of receivers that may have parked messages.
	Listed int
	// Busy is the number of receivers that may have a backlog before the courier assumes a general
	// overload. Beyond it, the receivers are probably waiting for a shared resource, such as the
	// database, so their backlogs count as the courier's lag.
	Busy int
	// SlowIsBusy keeps a busy receiver from counting as stuck because of an overdue batch, as long
	// as there is a general overload. Otherwise one slow write parks all backlogs, and they don't
	// count as lag again until their receivers have caught up.
	SlowIsBusy bool
	// SlowAfter is the time after which an unanswered batch counts as overdue, and its receiver as
	// slow.
	SlowAfter time.Duration
	// ParkAfter is how long the messages for a failing or slow receiver stay in memory before they
	// are parked in the journal.
	ParkAfter time.Duration
	// SaveEvery is the shortest time between two saves of the offset, and the pause after a failed
	// write.
	SaveEvery time.Duration
}

// Start is the saved state from which a courier resumes: its offset, whether it is paused, and the
// receivers that may have parked messages.
type Start struct {
	Done   outbox.Offset
	Paused bool
	Listed []outbox.Address
}

// Core is the state machine of a courier. Create one with [New].
type Core struct {
	limits  Limits
	reached outbox.Offset
	paused  bool
	window  window
	lanes   map[outbox.Address]*lane
	// listed counts the receivers that are recorded, or about to be recorded, as having parked
	// messages.
	listed int
	saver  saver

	batches batches
	writes  queue

	attempts, decided, retries uint64
	effects                    []Effect
}

// New returns a Core that resumes from start. The first call of [Core.Step] begins to send the
// parked messages.
func New(limits Limits, start Start) *Core {
	c := &Core{
		limits: limits, reached: start.Done, paused: start.Paused, listed: len(start.Listed),
		window: window{senders: map[string]*list.List{}}, lanes: map[outbox.Address]*lane{},
		saver: saver{saved: Save{Done: start.Done, Paused: start.Paused}, triedPaused: start.Paused},
	}
	for _, to := range start.Listed {
		c.lanes[to] = &lane{to: to, listing: listed, unknown: true}
		c.proceed(c.lanes[to])
	}
	return c
}

// Step applies an input, and returns the effects that the caller must perform.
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

// HasCapacity reports whether the messages in memory are below Limits.Window and
// Limits.WindowBytes. If not, the caller must not pass a [Read] that contains messages.
func (c *Core) HasCapacity() bool { return !c.fills(c.window.entries.Len(), c.window.bytes, 1) }

// fills reports whether count messages with a total size of bytes use at least 1/parts of the
// in-memory capacity, by number or by size.
func (c *Core) fills(count, bytes, parts int) bool {
	return count*parts >= c.limits.Window || bytes*parts >= c.limits.WindowBytes
}

// NeedsTick reports whether the passing of time can cause an effect.
func (c *Core) NeedsTick() bool {
	return c.window.entries.Len() > 0 || c.batches.inFlight.Len() > 0 || c.wantsSave()
}

// Reached returns how far the journal has been read and whether reading is paused, as a [Read]
// without messages.
func (c *Core) Reached() Read { return Read{Reached: c.reached, Paused: c.paused} }

// Needs reports whether the core still holds a message that the entity sender stored at or before
// event seq. Such a message is neither decided nor parked, so its event must not be deleted.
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

// proceed schedules the next batch from l, the queue of messages for one receiver, or marks l idle
// if it is empty. l must have no batch in flight.
func (c *Core) proceed(l *lane) {
	l.delivery = idle
	if l.hasParked() || len(l.entries) > 0 {
		c.batches.add(l, l.class())
	}
	c.tidy(l)
}

// tidy cleans up l, the queue of messages for one receiver, once none of its messages are parked or
// being parked. It removes the receiver from the list of receivers with parked messages. If nothing
// is left to deliver, it also deletes l and emits [Ended].
func (c *Core) tidy(l *lane) {
	if l.hasParked() || l.parking != notParking || l.delivery == sendingParked {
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

// batchSize returns the maximum number of messages in the next batch from l, the queue for one
// receiver. After a failure it is 1, because the batch's size or one of its later messages may have
// caused the failure.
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
	c.effects = append(c.effects, Pause{Due{l.to, l.attempt}, l.failures, l.cause})
}

// release frees the messages in l, the queue for one receiver, up to and including the given
// offset. It is called once they are decided or parked.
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
