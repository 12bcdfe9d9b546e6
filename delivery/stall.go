package delivery

import (
	"errors"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/delivery/internal/core"
	"github.com/troupe-go/troupe/internal/actors/component"
)

// A producer checks its oldest outstanding message every stallCheckEvery. If that has been the same
// message for stalledAfter, it reports a stall to the doctor.
const (
	stallCheckEvery = 15 * time.Second
	stalledAfter    = time.Minute
)

// namedStops is how many consumers must have stopped at a message before the log, the doctor and the
// errors of waiting callers name it.
const namedStops = 5

type stallCheck struct{}

// obstacle identifies a producer's oldest outstanding work: an unconfirmed message, an unfinished
// write or a blocked sender. The zero value means that nothing is outstanding.
type obstacle struct {
	what   string
	id     uint64
	sender *waiter
}

// stall records a producer's oldest outstanding work, and since when that has been unchanged. Only
// the producer's actor uses it.
type stall struct {
	obstacle obstacle
	since    time.Time
}

// oldestObstacle returns the producer's oldest outstanding work, or the zero value if there is
// none. The caller must hold mu.
func (c *controller) oldestObstacle() obstacle {
	switch open := c.core.Unconfirmed(); {
	case len(open) > 0 && open[0].Entity != "":
		return obstacle{what: fmt.Sprintf("entity %q hasn't confirmed a message", open[0].Entity), id: open[0].ID}
	case len(open) > 0:
		return obstacle{what: "no consumer has confirmed the oldest message", id: open[0].ID}
	case c.queue != nil && len(c.queue.unstored) > 0:
		return obstacle{what: "messages haven't been stored", id: c.queue.last}
	case c.senders.count > 0:
		return obstacle{what: "a sender has waited for demand", sender: c.senders.all()[0]}
	}
	return obstacle{}
}

func (c controllerActor) checkStall(ctx *actor.Context) {
	c.mu.Lock()
	oldest, failing := c.oldestObstacle(), c.core.Failing(namedStops)
	c.mu.Unlock()
	if oldest != c.stall.obstacle {
		c.stall = stall{oldest, ctx.Now()}
	}
	var fault error
	if waited := ctx.Now().Sub(c.stall.since); oldest != (obstacle{}) && waited >= stalledAfter {
		fault = fmt.Errorf("%s for %v", oldest.what, waited.Round(time.Second))
	}
	if failing.Messages > 0 {
		fault = errors.New(describeFailing(failing))
		ctx.Log().Warn().Uint64("id", failing.ID).Str("type", c.typ.goName()).Err(fault).
			Msg("consumers keep stopping at a message; fix the cause, or let them log and confirm what they can't handle")
	}
	reportStall(ctx, fault)
}

func describeFailing(f core.Failing) string {
	text := fmt.Sprintf("%d consumers have stopped at message %d", f.Stops, f.ID)
	if f.Messages > 1 {
		text += fmt.Sprintf(", and %d more messages keep failing", f.Messages-1)
	}
	return text
}

func reportStall(ctx *actor.Context, fault error) {
	component.FaultsOf(ctx.System()).Set(component.DeliveryStalled, ctx.Self().Path(), fault)
}
