package core

import (
	"cmp"
	"slices"
	"time"

	"github.com/troupe-go/troupe/internal/local/outbox"
)

// Report describes the backlog of a courier.
type Report struct {
	// Moving counts the messages in memory for receivers that aren't stuck. MovingSince is the time
	// of the oldest, except for messages that wait behind the backlog of their own receiver.
	Moving      int
	MovingSince time.Time
	// Stuck has the lanes that fail, are slow or have parked messages, by the age of their oldest message.
	Stuck []LaneReport
	// Decided and Retries count messages and failed batches since the start.
	Decided, Retries uint64
	// Full says that no further lane can be parked.
	Full bool
	// SaveErr is why the last save has failed.
	SaveErr error
}

// LaneReport describes one lane.
type LaneReport struct {
	To outbox.Address
	// Waiting counts the messages in memory, and Parked those in the journal.
	Waiting, Parked uint64
	// Since is the time of the oldest message; zero if it is unknown.
	Since    time.Time
	Failures int
	Cause    error
}

// Report returns the current figures. Its cost grows with the number of lanes.
func (c *Core) Report() Report {
	r := Report{Decided: c.decided, Retries: c.retries, Full: c.listed >= c.limits.Listed, SaveErr: c.saver.cause}
	overloaded := c.isOverloaded()
	for _, l := range c.lanes { //det:ok sums, a minimum, and a list that is sorted
		one := l.report()
		if l.isTroubled() {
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

// Waiting returns the first messages that a receiver has in memory, and whether the receiver may have parked messages.
func (c *Core) Waiting(to outbox.Address, most int) (messages []*outbox.Posted, hasParked bool) {
	l := c.lanes[to]
	if l == nil {
		return nil, false
	}
	return l.first(most, c.limits.WindowBytes), l.hasParked()
}
