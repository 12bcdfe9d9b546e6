package management_test

import (
	"context"
	"errors"
	"net/url"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/ops/adminapi"
	"github.com/troupe-go/troupe/management"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/reminder"
	"github.com/troupe-go/troupe/saga"
	"github.com/troupe-go/troupe/sharding"
)

// purchase is the state of a saga. Without a card the saga fails at its last step.
type purchase struct{ Card string }

// checkouts are sagas whose compensations fail until the bank is repaired.
type checkouts struct {
	*saga.Sagas[purchase]
	repaired atomic.Bool
	release  chan struct{} // the last step of the card "stuck" ignores its context, and waits for this
}

func startCheckouts(t *testing.T, nodes ...*node) *checkouts {
	c, journal, reminders := &checkouts{release: make(chan struct{})}, persistence.NewMemory(), &reminder.Memory{}
	nothing := func(context.Context, saga.Call, *purchase) error { return nil }
	undo := func(context.Context, saga.Call, *purchase) error {
		if c.repaired.Load() {
			return nil
		}
		return saga.Permanent(errors.New("the bank is closed"))
	}
	ship := func(_ context.Context, _ saga.Call, p *purchase) error {
		switch p.Card {
		case "":
			return saga.Permanent(errors.New("no card"))
		case "stuck":
			<-c.release
		}
		return nil
	}
	for _, n := range nodes {
		var err error
		c.Sagas, err = saga.Start(n.cl, saga.Config[purchase]{
			Name: "checkout", Journal: journal, Reminders: reminders, Sharding: sharding.Config[any]{Shards: 4},
			Steps: []saga.Step[purchase]{
				{Name: "reserve", Do: nothing, Compensate: undo}, {Name: "charge", Do: nothing, Compensate: undo},
				{Name: "ship", Do: ship, Timeout: time.Second}, saga.Sleep[purchase]("returns", 24*time.Hour),
			},
		})
		require.NoError(t, err)
	}
	return c
}

func (c *checkouts) park(t *testing.T, id string) {
	_, err := c.Run(t.Context(), id, purchase{})
	require.ErrorIs(t, err, saga.ErrParked)
}

// afterCount is the time after which each node has counted the parked sagas again.
const afterCount = 11 * time.Second

func (n *node) findings() map[string]string {
	problems := map[string]string{}
	for _, f := range get[adminapi.Findings](n, "/api/v1/doctor").Findings {
		problems[f.Rule] = f.Problem
	}
	return problems
}

func TestSagasInTroubleAreReportedUntilTheyRecover(t *testing.T) {
	inClusterWith(t, withWrites, func(t *testing.T, nodes []*node) {
		c := startCheckouts(t, nodes...)
		c.park(t, "17")
		require.NoError(t, c.Begin(t.Context(), "18", purchase{Card: "stuck"}))
		time.Sleep(2 * afterCount)
		require.Equal(t, []adminapi.SagaType{{Name: "checkout", Nodes: []string{"a:1", "b:1"}, Parked: 1, InMemory: 1, Overdue: 1, Started: 2, FailedAttempts: 2}},
			get[adminapi.SagaTypes](nodes[0], "/api/v1/sagas").Types)
		overdue := ""
		for _, n := range nodes {
			require.Equal(t, "sagas are parked: checkout (1)", n.findings()["sagas-parked"])
			require.Contains(t, n.answer("GET", "/metrics", nil).Body.String(), `troupe_sagas_parked{saga="checkout"} 1`)
			require.Equal(t, 200, n.answer("GET", "/ready", nil).Code, "a parked saga takes no node out of service")
			overdue += n.findings()["saga-steps-overdue"]
		}
		require.Equal(t, "steps of sagas ignore their timeout: checkout (1)", overdue)

		c.repaired.Store(true)
		close(c.release)
		put[adminapi.Saga](nodes[0], "/api/v1/sagas/checkout/17?operation=retry")
		time.Sleep(afterCount)
		for _, n := range nodes {
			require.NotContains(t, n.findings(), "sagas-parked")
			require.NotContains(t, n.findings(), "saga-steps-overdue")
			require.Contains(t, n.answer("GET", "/metrics", nil).Body.String(), `troupe_sagas_parked{saga="checkout"} 0`)
		}
		require.Empty(t, get[adminapi.Sagas](nodes[0], "/api/v1/sagas/checkout?status=parked").Sagas)
		require.Equal(t, "compensated", get[adminapi.SagaDetails](nodes[0], "/api/v1/sagas/checkout/17").Status)
	})
}

func TestThePathOfABranchingSagaIsShown(t *testing.T) {
	inClusterWith(t, withWrites, func(t *testing.T, nodes []*node) {
		poll := saga.Step[int]{Name: "poll", Do: func(_ context.Context, _ saga.Call, n *int) error { *n++; return nil }}
		poll.Choose = func(n int) string { return []string{"poll", "typo"}[n-1] }
		var polls *saga.Sagas[int]
		cfg := saga.Config[int]{Name: "polls", Journal: persistence.NewMemory(), Reminders: &reminder.Memory{}, Steps: []saga.Step[int]{poll}}
		for _, n := range nodes {
			var err error
			polls, err = saga.Start(n.cl, cfg)
			require.NoError(t, err)
		}
		_, err := polls.Run(t.Context(), "1", 0)
		require.ErrorIs(t, err, saga.ErrParked)
		d := get[adminapi.SagaDetails](nodes[0], "/api/v1/sagas/polls/1")
		require.Equal(t, [][]string{{"poll"}, {"poll", "poll:2"}}, [][]string{d.Steps, d.Path})
		nodes[0].refusesPut(409, "there is no step to skip", "/api/v1/sagas/polls/1?operation=Skip&step=poll")
	})
}

func TestASagaWhoseLastStepIsInDoubtIsCompensatedButNotCancelled(t *testing.T) {
	inClusterWith(t, withWrites, func(t *testing.T, nodes []*node) {
		const path = "/api/v1/sagas/charges/1"
		charge := saga.Step[int]{Name: "charge", Do: func(context.Context, saga.Call, *int) error { return errors.New("no answer") }}
		charge.Retry.Attempts = 1
		charges, err := saga.Start(nodes[0].cl, saga.Config[int]{
			Name: "charges", Journal: persistence.NewMemory(), Reminders: &reminder.Memory{}, Steps: []saga.Step[int]{charge},
		})
		require.NoError(t, err)
		_, err = charges.Run(t.Context(), "1", 0)
		require.ErrorIs(t, err, saga.ErrParked)

		n := nodes[1]
		require.True(t, get[adminapi.SagaDetails](n, path).InDoubt)
		n.refusesPut(409, "the last step may have taken effect", path+"?operation=Cancel")
		after := put[adminapi.Saga](n, path+"?operation=Compensate")
		require.Equal(t, "compensated", after.Status)
		require.False(t, after.InDoubt)
		n.refusesPut(409, "the saga is compensated", path+"?operation=Compensate")
	})
}

func TestSagasAreOperatedThroughANodeThatDoesNotRunThem(t *testing.T) {
	inClusterWith(t, withWrites, func(t *testing.T, nodes []*node) {
		const id = "shop/17 ü?%2F/"
		n, c, path := nodes[1], startCheckouts(t, nodes[0]), "/api/v1/sagas/checkout/"+url.PathEscape(id)
		c.park(t, id)
		require.NoError(t, c.Begin(t.Context(), "18", purchase{Card: "4242"}))
		time.Sleep(time.Second)

		first := get[adminapi.Sagas](n, "/api/v1/sagas/checkout?limit=1")
		require.Equal(t, "waiting", first.Sagas[0].Status)
		require.Equal(t, id, get[adminapi.Sagas](n, "/api/v1/sagas/checkout?after="+first.Next).Sagas[0].ID)
		require.Equal(t, `compensation of "charge": the bank is closed`, get[adminapi.SagaDetails](n, path).Error)
		require.NotContains(t, n.answer("GET", "/api/v1/sagas/checkout/18", nil).Body.String(), "4242", "states need Config.Journal")

		put[adminapi.Saga](n, path+"?operation=Skip&step=charge")
		time.Sleep(time.Second)
		n.refusesPut(409, `parked at the step \"reserve\"`, path+"?operation=Skip&step=charge")
		n.refusesPut(400, "with step=", path+"?operation=Skip")
		n.refusesPut(400, "choose Retry, Skip, Compensate, Cancel or Delete", path+"?operation=Stop")
		n.refusesPut(409, "the saga is parked", path+"?operation=Delete")
		n.refusesPut(409, "the saga is waiting", "/api/v1/sagas/checkout/18?operation=Retry")
		n.refusesPut(404, "no such saga", "/api/v1/sagas/checkout/19?operation=Cancel")
		n.refusesPut(400, "name the saga", "/api/v1/sagas/checkout?operation=Cancel")
		n.refusesPut(404, "the types are: checkout", "/api/v1/sagas/chekout/18?operation=Cancel")
		n.refusesPut(404, "b:1 hasn't started", path+"?operation=Retry&node=b:1")
		require.Equal(t, 400, n.answer("GET", "/api/v1/sagas/checkout?status=stuck", nil).Code)
		require.Equal(t, 400, n.answer("GET", "/api/v1/sagas/checkout?limit=0", nil).Code)
		n.withThird(management.Config{Token: token}, func() {
			n.refusesPut(403, "c:1 was started without writes", path+"?operation=Retry&node=c:1")
		})

		c.repaired.Store(true)
		require.Equal(t, "cancelled: fraud", put[adminapi.Saga](n, "/api/v1/sagas/checkout/18?operation=Cancel&reason=fraud").Cause)
		require.Contains(t, n.answer("GET", "/api/v1/log", nil).Body.String(), "operation=Cancel\\u0026reason=fraud", "the audit has the change")
		time.Sleep(time.Second)
		require.Equal(t, "deleted", put[adminapi.Saga](n, "/api/v1/sagas/checkout/18?operation=Delete").Status)
		require.Equal(t, 404, n.answer("GET", "/api/v1/sagas/checkout/18", nil).Code)
	})
}
