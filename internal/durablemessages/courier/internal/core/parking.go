package core

import (
	"time"

	"github.com/troupe-go/troupe/internal/durablemessages/outbox"
)

// parkTroubled parks the messages that have waited in memory for too long because their receiver
// fails, is slow or has a backlog.
func (c *Core) parkTroubled(now time.Time) {
	// Park sooner once half of the in-memory capacity is used, because at the limit the courier
	// stops reading messages for all receivers.
	parkAfter := c.limits.ParkAfter
	if c.fills(c.window.entries.Len(), c.window.bytes, 2) {
		parkAfter = c.limits.SlowAfter
	}
	overloaded := c.isOverloaded()
	for e := range c.window.all() {
		waited := now.Sub(e.readAt)
		if waited < c.limits.SlowAfter {
			break
		}
		l := c.lanes[laneAddress(e.message)]
		// In a general overload, parking would add load, and would hide the lag that slows the senders.
		if waited >= parkAfter && c.isStuck(l, overloaded) || !overloaded && l.ownDelay() >= c.limits.ParkAfter {
			c.park(now, l)
		}
		c.parkIfLarge(now, l)
	}
}

// isStuck reports whether the in-memory messages of l are unlikely to be delivered soon, because
// the receiver fails, is slow, or has parked messages ahead of them. Such messages don't count as
// lag. overloaded is the result of [Core.isOverloaded].
func (c *Core) isStuck(l *lane, overloaded bool) bool {
	sharesOverload := c.limits.SlowIsBusy && overloaded && c.isBusy(l)
	return l.failures > 0 || l.hasParked() || l.isOverdue() && !sharesOverload
}

// isBusy reports whether the receiver of l is processing messages without failures, but too slowly
// to keep up.
func (c *Core) isBusy(l *lane) bool { return l.failures == 0 && l.ownDelay() >= c.limits.SlowAfter }

// isOverloaded reports whether more than [Limits].Busy receivers are working but can't keep up with
// their messages, which suggests a shared cause such as a slow database.
func (c *Core) isOverloaded() bool {
	busy := 0
	for _, l := range c.lanes { //det:ok a count
		if c.isBusy(l) {
			busy++
		}
	}
	return busy > c.limits.Busy
}

// parkIfLarge parks the messages of l if they use a quarter of the in-memory capacity, even if the
// receiver is healthy and merely slower than its senders.
func (c *Core) parkIfLarge(now time.Time, l *lane) {
	if c.fills(len(l.entries), l.bytes, 4) {
		c.park(now, l)
	}
}

// park begins to move the durable messages in l, the queue of one stuck receiver, from memory to
// the journal. It does nothing if a move is already under way, if one has just failed, or if too
// many other receivers have parked messages.
func (c *Core) park(now time.Time, l *lane) {
	if l.parking != notParking || now.Before(l.noParkingBefore) || l.listing == unlisted && c.listed >= c.limits.Listed {
		return
	}
	l.parking = wanted
	if l.listing == listed {
		c.writes.add(l)
		return
	}
	// Save the listing before any message is parked. Otherwise a new courier wouldn't know that it
	// has to look for this receiver's parked messages.
	l.listing = enlisting
	c.listed++
	c.saver.listings = append(c.saver.listings, outbox.Listing{Receiver: l.to, Listed: true})
	if l.cause != nil {
		c.effects = append(c.effects, Stuck{l.to, l.cause})
	}
}

// enlisted queues the write that parks the messages of l. It is called once the receiver is on the
// stored list, through which a new courier finds parked messages.
func (c *Core) enlisted(l *lane) {
	l.listing = listed
	c.writes.add(l)
}

func (c *Core) startParks() {
	for l := c.writes.next(c.limits.Writes); l != nil; l = c.writes.next(c.limits.Writes) {
		if len(l.entries) == 0 { // the receiver has caught up
			l.parking = notParking
			c.tidy(l)
			continue
		}
		l.parking = writing
		c.writes.running++
		c.effects = append(c.effects, Park{l.to, l.first(c.limits.Write, c.limits.WriteBytes)})
	}
}

func (c *Core) parked(now time.Time, l *lane, p Parked) {
	c.writes.running--
	l.parking = notParking
	if p.Err == nil {
		l.learn(p.Extent)
		c.release(l, p.Through)
	} else { // the write may be stored nevertheless
		l.unknown, l.noParkingBefore = true, now.Add(c.limits.SaveEvery)
	}
	c.parkIfLarge(now, l)
	if l.delivery == idle {
		c.proceed(l)
	}
}
