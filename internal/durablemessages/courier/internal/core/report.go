package core

import (
	"cmp"
	"slices"
	"time"

	"github.com/troupe-go/troupe/internal/durablemessages/outbox"
)

// Report describes the backlog of a courier.
type Report struct {
	// Moving counts the in-memory messages whose receivers aren't stuck. MovingSince is when the
	// oldest of them was stored, ignoring messages that are delayed only by their own receiver's
	// backlog.
	Moving      int
	MovingSince time.Time
	// Stuck describes the receivers that fail, are slow or have parked messages. The receiver with
	// the oldest message is first.
	Stuck []LaneReport
	// Decided counts the messages that receivers have accepted or refused since the courier
	// started, and Retries counts the failed batches.
	Decided, Retries uint64
	// Full reports that the limit on receivers with parked messages is reached, so no further
	// receiver's messages can be parked.
	Full bool
	// SaveErr is the error of the latest attempt to save the progress, or nil if it succeeded.
	SaveErr error
}

// LaneReport describes the pending messages of one receiver.
type LaneReport struct {
	To outbox.Address
	// Waiting counts the messages in memory, and Parked those in the journal.
	Waiting, Parked uint64
	// Since is when the receiver's oldest pending message was stored, or zero if that is unknown.
	Since    time.Time
	Failures int
	Cause    error
}

// Report returns the courier's current statistics. Its cost grows with the number of receivers that
// have pending messages.
func (c *Core) Report() Report {
	r := Report{Decided: c.decided, Retries: c.retries, Full: c.listed >= c.limits.Listed, SaveErr: c.saver.cause}
	overloaded := c.isOverloaded()
	for _, l := range c.lanes { //det:ok sums, a minimum, and a list that is sorted
		one := l.report()
		if c.isStuck(l, overloaded) {
			r.Stuck = append(r.Stuck, one)
			continue
		}
		r.Moving += len(l.entries)
		hasOwnBacklog := c.isBusy(l) && !overloaded
		if len(l.entries) > 0 && !hasOwnBacklog && (r.MovingSince.IsZero() || one.Since.Before(r.MovingSince)) {
			r.MovingSince = one.Since
		}
	}
	slices.SortFunc(r.Stuck, func(a, b LaneReport) int {
		return cmp.Or(a.Since.Compare(b.Since), cmp.Compare(a.To.Type, b.To.Type), cmp.Compare(a.To.ID, b.To.ID))
	})
	return r
}

func (l *lane) report() LaneReport {
	r := LaneReport{To: l.to, Waiting: uint64(len(l.entries)), Parked: l.parked.Last - l.parked.Done, Failures: l.failures, Cause: l.cause}
	switch {
	case r.Parked > 0:
		r.Since = l.parked.Oldest
	case r.Waiting > 0:
		r.Since = l.entries[0].message.Time
	}
	return r
}

// Waiting returns up to most of the oldest in-memory messages for the receiver to, and reports
// whether that receiver may also have parked messages.
func (c *Core) Waiting(to outbox.Address, most int) (messages []*outbox.Posted, hasParked bool) {
	l := c.lanes[to]
	if l == nil {
		return nil, false
	}
	return l.first(most, c.limits.WindowBytes), l.hasParked()
}
