package main

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/testing/outboxtest"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/reminder"
	"github.com/troupe-go/troupe/saga"
	"github.com/troupe-go/troupe/sharding"
)

type purchase struct{ Item string }

// startCheckouts starts three sagas: two are parked because refunds fail, and one sleeps.
func (s *shop) startCheckouts() {
	s.t.Helper()
	nothing := func(context.Context, saga.Call, *purchase) error { return nil }
	refund := func(context.Context, saga.Call, *purchase) error { return saga.Permanent(errors.New("account closed")) }
	ship := func(_ context.Context, _ saga.Call, p *purchase) error {
		if p.Item == "piano" {
			return saga.Permanent(errors.New("too heavy"))
		}
		return nil
	}
	cfg := saga.Config[purchase]{
		Name: "checkout", Journal: persistence.NewMemory(), Reminders: &reminder.Memory{}, Sharding: sharding.Config[any]{Shards: 1},
		Steps: []saga.Step[purchase]{{Name: "charge", Do: nothing, Compensate: refund}, {Name: "ship", Do: ship}, saga.Sleep[purchase]("returns", 14*24*time.Hour)},
	}
	checkouts, err := saga.Start(s.nodes[0], cfg)
	require.NoError(s.t, err)
	time.Sleep(time.Until(time.Now().Truncate(time.Minute).Add(time.Minute))) // the page shows times
	for id, item := range map[string]string{"17": "piano", "18": "piano", "19": "pen"} {
		require.NoError(s.t, checkouts.Begin(s.t.Context(), id, purchase{item}))
	}
	time.Sleep(11 * time.Second) // until the parked sagas are counted
}

// startOrders starts a saga that is parked because its last step gets no answer.
func (s *shop) startOrders() {
	s.t.Helper()
	nothing := func(context.Context, saga.Call, *purchase) error { return nil }
	charge := func(context.Context, saga.Call, *purchase) error { return errors.New("no answer") }
	orders, err := saga.Start(s.nodes[0], saga.Config[purchase]{
		Name: "order", Journal: persistence.NewMemory(), Reminders: &reminder.Memory{}, Sharding: sharding.Config[any]{Shards: 1},
		Steps: []saga.Step[purchase]{{Name: "reserve", Do: nothing, Compensate: nothing}, {Name: "charge", Do: charge, Retry: saga.Retry{Attempts: 1}}},
	})
	require.NoError(s.t, err)
	_, err = orders.Run(s.t.Context(), "7", purchase{"pen"})
	require.ErrorIs(s.t, err, saga.ErrParked)
}

func TestASagaWhoseLastStepIsInDoubtIsCompensatedButNotCancelled(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		s.startOrders()
		require.Contains(t, enter(s.managements, "troupe saga cancel order 7 -yes"), "compensate the saga if it hasn't")
		require.Contains(t, enter(s.managements, "troupe saga compensate order 7"), "any effect of its last step would remain. If you mean it, add -yes")
		require.Contains(t, enter(s.managements, "troupe saga show order 7"), "status  parked")
		require.Contains(t, enter(s.managements, "troupe saga compensate order 7 -yes"), "an operator has compensated the parked saga")
		synctest.Wait()
		require.Contains(t, enter(s.managements, "troupe saga compensate order 7 -yes"), "the saga is compensated")
	})
}

// openDesk adds a node with a limit. Two sagas hold its permits, and two have waited for 40 s.
func (s *shop) openDesk() {
	s.t.Helper()
	desk := outboxtest.NewDesk()
	_, err := outboxtest.Open(s.join("10.0.0.4", 4004, outboxtest.Role), desk.Setup)
	require.NoError(s.t, err)
	time.Sleep(time.Until(time.Now().Truncate(time.Minute).Add(time.Minute))) // the page shows times
	require.NoError(s.t, desk.Begin(s.t.Context(), "acme-1", "zeta-1"))
	time.Sleep(10 * time.Second)
	require.NoError(s.t, desk.Begin(s.t.Context(), "acme-2", "acme-3"))
	time.Sleep(40 * time.Second)
}
