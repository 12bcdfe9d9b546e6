package limittest

// These tests try the remedies that the guide to outside services recommends for a busy limit.

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/saga"
)

// booking is the state of a saga whose action records that it has succeeded.
type booking struct{ Booked bool }

func TestAKeyOfItsOwnLetsTheCompensationOfASuccessfulActionPassTheBacklog(t *testing.T) {
	const backlog = 10
	for name, c := range map[string]struct{ ownKey, interrupted, passes bool }{
		"with the tenant's key": {},
		"with a key of its own": {ownKey: true, passes: true},
		// The state lacks the changes of such an action, so LimitKey can't recognise its compensation.
		"after an interrupted action": {ownKey: true, interrupted: true},
	} {
		t.Run(name, func(t *testing.T) {
			o := &office{cfg: saga.LimitConfig{Total: 1}}
			var bookings *saga.Sagas[booking]
			o.also = func(n *troupe.Node) {
				do := func(ctx context.Context, call saga.Call, b *booking) error {
					b.Booked = true
					return o.call(ctx, call, &job{})
				}
				key := func(b booking) string {
					if b.Booked && c.ownKey {
						return "cancellations"
					}
					return "a"
				}
				bookings = troupe.Must(troupe.Saga(n, "booking", []saga.Step[booking]{
					{Name: "book", Do: do, Compensate: do, Limit: o.limit, LimitKey: key}, saga.Sleep[booking]("stay", time.Hour),
				}))
			}
			runOffice(t, o, func(t *testing.T) {
				if c.interrupted {
					o.block("1")
				}
				require.NoError(t, bookings.Begin(t.Context(), "1", booking{}))
				o.until("the action has begun", soon, func() bool { return len(o.called()) == 1 })
				o.begin(numbered("a", backlog)...)
				if c.interrupted {
					o.awaitUse(soon, 1, backlog)
				} else {
					o.awaitUse(soon, 1, backlog-1)
				}

				require.NoError(t, bookings.Cancel(t.Context(), "1", "no need"))
				_, err := bookings.Wait(t.Context(), "1")
				require.ErrorIs(t, err, saga.ErrCancelled)
				ahead := slices.Index(o.called(), "booking/1/book:compensate") - 1
				if c.passes {
					require.Contains(t, []int{1, 2}, ahead, "the running call, and at most one turn of the tenant")
				} else {
					require.Equal(t, backlog, ahead)
				}
			})
		})
	}
}

func TestAShorterPeriodKeepsOneKeyFromUsingAllStarts(t *testing.T) {
	for name, c := range map[string]struct {
		cfg         saga.LimitConfig
		least, most time.Duration // bounds of the other tenant's wait
	}{
		"12 in a minute": {saga.LimitConfig{Starts: 12, Period: time.Minute}, 50 * time.Second, 70 * time.Second},
		"2 in 10 s":      {saga.LimitConfig{Starts: 2, Period: 10 * time.Second}, 0, 15 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			o := &office{cfg: c.cfg}
			runOffice(t, o, func(t *testing.T) {
				o.begin(numbered("a", 15)...)
				o.awaitUse(soon, 0, 15-c.cfg.Starts)
				o.begin("b")
				o.awaitStatus(c.most, saga.Completed, "b")
				require.Greater(t, time.Since(o.info("b").Started), c.least)
			})
		})
	}
}
