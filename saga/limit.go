package saga

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/internal/sagas/permit"
	"github.com/troupe-go/troupe/persistence"
)

// Limit bounds the attempts of all steps that name it in [Step].Limit, in the whole cluster. Declare
// one with troupe.Limit. Its methods are safe for concurrent use.
//
// Before each attempt of its action or its compensation, such a step waits for a permit. The permit
// returns when the attempt's result is stored, so a saga holds none between retries. Keys take
// turns, and the sagas of one key are served in the order in which their requests arrived. A retry
// or a compensation makes a new request, so it waits behind its key's queue; see [Step].LimitKey.
//
// A saga that waits for a permit uses neither attempts nor the step's Timeout, and isn't kept in
// memory unless a caller waits for its result. The wait ends at [Step].LimitTimeout, at the saga's
// deadline, or with a cancellation. But if a crash or a move has interrupted a last step without a
// compensation, only a cancellation ends the wait for its repetition.
//
// Permits belong to sagas and never expire. After a crash or a move, the saga's next host repeats
// the attempt. If the former host was only frozen, its call may still be open, and the service then
// sees more calls than the limit allows. The same can happen if a move or a failed write interrupts
// an attempt, and the step takes more than a second to return after its context is cancelled.
//
// The repeated attempt uses the same permit, which the saga also keeps during a crash-loop delay.
// Under a limit with [LimitConfig].Starts, it asks for a new permit, ahead of its key's queue.
type Limit permit.Limit

// LimitConfig holds the bounds of a [Limit]. Set at least one of Total, PerKey and Starts. A change
// applies once the limit runs on a node with the new release. If a bound is lowered, running
// attempts continue, and no other begins until there is room.
type LimitConfig struct {
	// Total is how many attempts may run at once. Default 0: any number.
	Total int
	// PerKey is how many attempts with the same [Step].LimitKey may run at once. Default 0: as many
	// as Total allows. With a lower value, one key can't occupy all permits, but permits stay unused
	// while few keys have work.
	PerKey int
	// Starts is how many attempts may begin within any Period, for all keys together, at most
	// 1,000,000. Default 0: any number. It costs two more writes for each attempt.
	Starts int
	// Period is the time to which Starts applies. Default 1 minute. The time that a permit and its
	// receipt travel is added to each period, so periods of a few seconds are used less fully. One
	// key can use all Starts at once, and the other keys then wait for up to a Period.
	Period time.Duration
	// Role is the role of the nodes that may run the limit, which need a store. Default "": all
	// nodes.
	Role string
}

const startsMax = 1_000_000

// Validate returns an error for the first field that is missing or out of range. It wraps
// persistence.ErrInvalid.
func (c LimitConfig) Validate() error {
	var err error
	switch {
	case c.Total < 0 || c.PerKey < 0 || c.Period < 0:
		err = fmt.Errorf("Total is %d, PerKey is %d and Period is %v; none can be negative", c.Total, c.PerKey, c.Period)
	case c.Starts < 0 || c.Starts > startsMax:
		err = fmt.Errorf("Starts is %d; want 1 to %d, or 0 for any number", c.Starts, startsMax)
	case c.Period > 0 && c.Starts == 0:
		err = errors.New("there is a Period without Starts; set Starts to the number of attempts that may begin in each period")
	case c.Total == 0 && c.PerKey == 0 && c.Starts == 0:
		err = errors.New("it limits nothing; set Total, PerKey or Starts")
	default:
		return nil
	}
	return fmt.Errorf("%w: %w", persistence.ErrInvalid, err)
}

// LimitStatus describes the use of a [Limit] in the whole cluster.
type LimitStatus struct {
	// Total, PerKey, Starts and Period are the bounds that apply now; see [LimitConfig].
	Total, PerKey, Starts int
	Period                time.Duration
	// InUse is how many sagas hold a permit.
	InUse int
	// RecentStarts is how many attempts count towards Starts now. It is 0 without that bound.
	RecentStarts int
	// Waiting is how many sagas wait for a permit.
	Waiting int
	// LongestWait is how long the oldest of them has waited so far.
	LongestWait time.Duration
}

// Name returns the name of the limit.
func (l *Limit) Name() string { return (*permit.Limit)(l).Name() }

// Status asks the limit, on whichever node it runs, for its current use.
func (l *Limit) Status(ctx context.Context) (LimitStatus, error) {
	status, err := (*permit.Limit)(l).Status(ctx)
	if err != nil {
		return LimitStatus{}, fmt.Errorf("status of the limit %q: %w", l.Name(), err)
	}
	return LimitStatus(status), nil
}

func (l *Limit) boundsStarts() bool { return (*permit.Limit)(l).Rules().Starts > 0 }
