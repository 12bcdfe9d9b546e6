package dashboardtest

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/internal/testing/outboxtest"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/reminder"
	"github.com/troupe-go/troupe/saga"
	"github.com/troupe-go/troupe/sharding"
)

type purchase struct {
	Item  string
	Price int
}

// startCheckouts starts sagas on the first node: two are parked until refunds work, and one sleeps.
func (s *shop) startCheckouts() (refundsWork *atomic.Bool) {
	refundsWork = new(atomic.Bool)
	nothing := func(context.Context, saga.Call, *purchase) error { return nil }
	refund := func(context.Context, saga.Call, *purchase) error {
		if refundsWork.Load() {
			return nil
		}
		return saga.Permanent(errors.New("the bank is closed"))
	}
	ship := func(_ context.Context, _ saga.Call, p *purchase) error {
		if p.Item == "piano" {
			return saga.Permanent(errors.New("too heavy"))
		}
		return nil
	}
	checkouts, err := saga.Start(s.nodes["10.0.0.1"], saga.Config[purchase]{
		Name: "checkout", Journal: persistence.NewMemory(), Reminders: &reminder.Memory{}, Sharding: sharding.Config[any]{Role: "checkout", Shards: 2},
		Steps: []saga.Step[purchase]{{Name: "charge", Do: nothing, Compensate: refund}, {Name: "ship", Do: ship}, saga.Sleep[purchase]("returns", 24*time.Hour)},
	})
	require.NoError(s.t, err)
	require.NoError(s.t, checkouts.Begin(s.t.Context(), "order/19", purchase{"pen", 2}))
	for _, id := range []string{"order/17", "order/18"} {
		_, err = checkouts.Run(s.t.Context(), id, purchase{"piano", 900})
		require.ErrorIs(s.t, err, saga.ErrParked)
	}
	return refundsWork
}

func TestSagasAreRetriedSkippedAndCancelled(t *testing.T) {
	t.Parallel()
	s := newShop(t, "10.0.0.1")
	refundsWork, b := s.startCheckouts(), newBrowser(t)
	b.size(1400, 800)
	b.signIn(s.url + "/dashboard/#sagas?status=parked&id=order/17")
	b.sees(soon, "order/18", "piano", "Skip step")
	b.picture("sagas")
	result(b, chromedp.Evaluate[bool]("Boolean(window.confirm = () => true)"))
	b.run(press("button[name=Skip]"))
	b.sees(soon, "skipped")

	refundsWork.Store(true)
	b.run(chromedp.SendKeys(chromedp.CSS("input[name=saga]"), "order/18\r"))
	b.sees(soon, "Skip step")
	b.run(press("button[name=Retry]"))
	b.sees(soon, "resumed")

	b.run(chromedp.Navigate(s.url + "/dashboard/#sagas?status=parked&id=order/19"))
	b.sees(soon, "Cancel saga")
	b.run(press("button[name=Cancel]"))
	b.sees(soon, "cancelled: by an operator", "No saga is parked.")
	b.quiet()
}

func TestASagaWhoseLastStepIsInDoubtIsCompensated(t *testing.T) {
	t.Parallel()
	s := newShop(t, "10.0.0.1")
	nothing := func(context.Context, saga.Call, *purchase) error { return nil }
	charge := func(context.Context, saga.Call, *purchase) error { return errors.New("the bank doesn't answer") }
	checkouts, err := saga.Start(s.nodes["10.0.0.1"], saga.Config[purchase]{
		Name: "checkout", Journal: persistence.NewMemory(), Reminders: &reminder.Memory{}, Sharding: sharding.Config[any]{Role: "checkout", Shards: 2},
		Steps: []saga.Step[purchase]{{Name: "reserve", Do: nothing, Compensate: nothing}, {Name: "charge", Do: charge, Retry: saga.Retry{Attempts: 1}}},
	})
	require.NoError(t, err)
	_, err = checkouts.Run(t.Context(), "17", purchase{"piano", 900})
	require.ErrorIs(t, err, saga.ErrParked)

	b := newBrowser(t)
	b.size(1400, 800)
	b.signIn(s.url + "/dashboard/#sagas?status=parked&id=17")
	b.sees(soon, "may have taken effect", "Skip step", "Compensate")
	b.picture("sagas-in-doubt")
	require.False(t, result(b, chromedp.Evaluate[bool](`Boolean(document.querySelector("button[name=Cancel]"))`)), "a cancellation would be refused")
	result(b, chromedp.Evaluate[bool]("Boolean(window.confirm = () => true)"))
	b.run(press("button[name=Compensate]"))
	b.sees(soon, "an operator has compensated the parked saga", "No saga is parked.")
	b.quiet()
}

func TestLimitsAreShownWithTheSagasThatWaitForThem(t *testing.T) {
	t.Parallel()
	s, desk := newShop(t, "10.0.0.1"), outboxtest.NewDesk()
	defer desk.Answer()
	_, err := outboxtest.Open(s.join("10.0.0.2", outboxtest.Role), desk.Setup, func(n *troupe.Node) error {
		_, err := troupe.Limit(n, "mail", saga.LimitConfig{Total: 1, Role: "absent"})
		return err
	})
	require.NoError(t, err)
	require.NoError(t, desk.Begin(t.Context(), "acme-1", "acme-2"))
	b := newBrowser(t)
	b.size(1400, 800)
	b.signIn(s.url + "/dashboard/#sagas?status=waiting")
	b.sees(soon, "2 at once, 1 per key, 600 per 60.0 s", "waiting (limit model)", `status of the limit "mail"`)
	b.picture("limits")
	b.quiet()
}
