package service_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/testing/short"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/persistence/reminder"
	"github.com/troupe-go/troupe/saga"
	"github.com/troupe-go/troupe/testkit/simtest"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

func TestAServiceAnswersAndRemembers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := troupetest.Start(t, setup)
		require.Equal(t, `{"Balance":5}`, n.Request("POST", "/accounts/ada", "by=5").Body)
		refused := n.Request("POST", "/accounts/ada", "by=-6")
		require.Equal(t, http.StatusConflict, refused.Status)
		require.Equal(t, "overdrawn", refused.Body)
		require.Equal(t, http.StatusBadRequest, n.Request("GET", "/accounts/"+strings.Repeat("x", 200), "").Status)
		require.Equal(t, http.StatusOK, n.Request("GET", "accounts/ada?note=not escaped", "").Status)

		n.Restart()
		require.Equal(t, `{"Balance":5}`, n.Request("GET", "/accounts/ada", "").Body)
		for event, err := range n.Backend().Store.Replay(t.Context(), "account/ada", 1, 1) {
			require.NoError(t, err)
			require.False(t, event.Epoch.IsZero(), "entities write with their epoch")
			return
		}
		t.Fatal("no event has the persistence id account/ada")
	})
}

type (
	// Where asks for the address of the node on which an actor runs.
	Where   struct{ actor.Returns[string] }
	locator struct{}

	// balances keeps only the latest balance.
	balances struct {
		persistence.StateEffects[Account]
	}

	// alarm confirms reminders.
	alarm struct{ rang func(name string) }
)

func namedWhere() codec.Registration { return troupe.Named[Where]("bank.Where.v1") }

func newLocator() actor.Receiver[Where] { return locator{} }

func (locator) Receive(ctx *actor.Context, m Where) { actor.Reply(ctx, m, ctx.System().Addr()) }

func (b balances) Decide(s Account, c Command) persistence.Effect[Account, Account] {
	next := Account{s.Balance + c.(Change).By}
	return persistence.Reply(b.Persist(next), c, next)
}

func (a alarm) Receive(ctx *actor.Context, d reminder.Delivery) {
	a.rang(d.Name)
	actor.Reply(ctx, d, reminder.Done{})
}

// everything is a service that uses every component. It records what the components have seen on all
// nodes.
type everything struct {
	mu        sync.Mutex        // guards rang while a node runs
	projected map[string]uint64 // the last projected event, keyed by persistence id
	rang      map[string]bool   // names of reminders and ids of sagas
	nodes     map[*troupe.Node]*handles
}

type handles struct {
	balances       *troupe.Entities[Command]
	reminders      *reminder.Service[reminder.Delivery]
	clerk, workers actor.Ref[Where]
	totals         actor.Ref[projection.Command]
	bonuses        *saga.Sagas[Account]
	news           *troupe.TopicRef[Account]
}

func newEverything() *everything {
	return &everything{projected: map[string]uint64{}, rang: map[string]bool{}, nodes: map[*troupe.Node]*handles{}}
}

func (e *everything) ring(name string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.rang[name] = true
}

func (e *everything) setup(n *troupe.Node) (err error) {
	h := &handles{}
	e.nodes[n] = h
	if err := n.Register(namedWhere()); err != nil {
		return err
	}
	if err := register(n); err != nil {
		return err
	}
	accounts, err := troupe.EventSourcedFunc(n, "account", func(*troupe.Entity) Accounts { return Accounts{} })
	if err != nil {
		return err
	}
	if h.balances, err = troupe.DurableState(n, "balance", balances{}); err != nil {
		return err
	}
	if h.reminders, err = troupe.Reminders[reminder.Delivery](n, "alarm", nil); err != nil {
		return err
	}
	if _, err = troupe.Sharded(n, "alarm", func(*troupe.Entity) actor.Receiver[reminder.Delivery] {
		return alarm{e.ring}
	}); err != nil {
		return err
	}
	if h.clerk, err = troupe.Singleton(n, "clerk", newLocator); err != nil {
		return err
	}
	if h.workers, err = troupe.Workers(n, "worker", "work", newLocator); err != nil {
		return err
	}
	if h.totals, err = troupe.Projection(n, "totals", accounts, e.project); err != nil {
		return err
	}
	if h.bonuses, err = troupe.Saga(n, "bonus", []saga.Step[Account]{
		saga.Sleep[Account]("wait", 20*time.Second),
		{Name: "pay", Do: func(_ context.Context, call saga.Call, _ *Account) error { e.ring(call.ID); return nil }},
	}); err != nil {
		return err
	}
	if h.news, err = troupe.Topic[Account](n, "news"); err != nil {
		return err
	}
	return n.Serve(routes(accounts))
}

func (e *everything) project(_ context.Context, events []projection.Event) error {
	for _, event := range events {
		e.projected[event.PersistenceID] = max(e.projected[event.PersistenceID], event.Seq)
	}
	return nil
}

func TestEveryComponentRunsOnOneNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, ctx := newEverything(), t.Context()
		cfg := troupetest.Config{Roles: []string{"work"}}
		cfg.Settings.Sharding.PassivateAfter = time.Hour // sagas would refuse this setting, so it must not reach them
		n := troupetest.Start(t, e.setup, cfg)
		h := e.nodes[n.Node]
		for _, ref := range []actor.Ref[Where]{h.clerk, h.workers} {
			where, err := actor.Ask(ctx, ref, Where{})
			require.NoError(t, err)
			require.Equal(t, n.Cluster().Self().Addr, where)
		}
		_, err := actor.Ask(ctx, h.balances.Ref("ada"), Change{By: 2})
		require.NoError(t, err)
		require.Equal(t, http.StatusOK, n.Request("POST", "/accounts/ada", "by=5").Status)
		require.NoError(t, h.reminders.Set(ctx, reminder.Reminder{Entity: "ada", Name: "wake", At: time.Now().Add(time.Minute)}))
		require.NoError(t, h.bonuses.Begin(ctx, "bonus", Account{}))
		require.Equal(t, time.Hour, h.balances.Config().PassivateAfter)

		n.Restart()
		h = e.nodes[n.Node]
		balance, err := actor.Ask(ctx, h.balances.Ref("ada"), Change{By: 1})
		require.NoError(t, err)
		require.Equal(t, Account{3}, balance)
		_, err = actor.Ask(ctx, h.totals, projection.CatchUp{})
		require.NoError(t, err)
		require.Equal(t, map[string]uint64{"account/ada": 1}, e.projected, "only the events of its entities")
		time.Sleep(2 * time.Minute)
		synctest.Wait()
		require.Equal(t, map[string]bool{"wake": true, "bonus": true}, e.rang)
	})
}

// Expired is the reminder of a voucher.
type Expired struct{ reminder.Delivery }

// vouchers are accounts that expire a minute after they were filled.
type vouchers struct{ Accounts }

func (v vouchers) Decide(s Account, command any) persistence.Effect[Account, Changed] {
	if expired, ok := command.(Expired); ok {
		return persistence.Reply(v.Persist(Changed{-s.Balance}), expired, reminder.Done{})
	}
	effect := v.Accounts.Decide(s, command.(Change))
	if len(effect.Events()) > 0 {
		return effect.Remind(persistence.Reminder{Name: "expiry", After: time.Minute})
	}
	return effect
}

func TestAnEffectSetsAReminder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var entities *troupe.Entities[any]
		n := troupetest.Start(t, func(n *troupe.Node) (err error) {
			if err := errors.Join(register(n), n.Register(troupe.Named[Expired]("bank.Expired.v1"))); err != nil {
				return err
			}
			if _, err := troupe.Reminders(n, "voucher", func(d reminder.Delivery) any { return Expired{d} }); err != nil {
				return err
			}
			entities, err = troupe.EventSourced(n, "voucher", vouchers{})
			return err
		})
		change := func(by int) int {
			account, err := actor.Ask(t.Context(), entities.Ref("ada"), Change{By: by})
			require.NoError(t, err)
			return account.Balance
		}
		change(5)
		n.Restart()
		require.Equal(t, 5, change(0))
		time.Sleep(90 * time.Second)
		require.Zero(t, change(0))
	})
}

func TestEveryComponentSurvivesChaos(t *testing.T) {
	short.Skip(t, "it is a campaign with random faults")
	simtest.Run(t, 2, func(w *simtest.World) {
		e, t := newEverything(), w.T()
		w.SetSwarm(w.Swarm().WithOverload(w.Rand("overload")))
		service := troupetest.Simulate(w, e.setup)
		a, b, c := service.Add("a"), service.Add("b"), service.Add("c", "work")
		w.Until("all are up", time.Minute, w.AllUp(a, b, c))
		for i := range 6 {
			require.Equal(t, http.StatusOK, service.Request(b, "POST", fmt.Sprint("/accounts/", i), "by=5").Status)
			require.Equal(t, http.StatusConflict, service.Request(c, "POST", fmt.Sprint("/accounts/", i), "by=-6").Status)
		}
		a.Do(func() {
			h := e.nodes[service.Node(a)]
			where, err := actor.Ask(context.Background(), h.workers, Where{})
			require.NoError(t, err)
			require.Equal(t, c.Addr(), where)
			require.NoError(t, h.reminders.Set(context.Background(), reminder.Reminder{Entity: "ada", Name: "wake", At: w.Now().Add(10 * time.Second)}))
			require.NoError(t, h.bonuses.Begin(context.Background(), "bonus", Account{}))

			stream, err := h.news.Stream(context.Background())
			require.NoError(t, err)
			defer stream.Close()
			b.Go(func() { require.NoError(t, e.nodes[service.Node(b)].news.Publish(Account{7})) })
			news, err := stream.Next(context.Background())
			require.NoError(t, err)
			require.Equal(t, Account{7}, news)
		})
		w.Crash(a)
		require.Zero(t, service.Request(a, "GET", "/accounts/0", "").Status)
		w.Restart(a)
		w.SetSwarm(simtest.DrawSwarm(w.Rand("swarm")).WithOverload(w.Rand("overload")))
		w.Chaos(30*time.Second, a, b, c)
		w.Until("all are up again", 5*time.Minute, w.AllUp(a, b, c))
		w.Until("the reminder, the saga and the projection are done", 5*time.Minute, simtest.That(func() bool { return len(e.rang) == 2 && len(e.projected) == 6 }))
		w.Run(30 * time.Second)
		for i := range 6 {
			require.Equal(t, `{"Balance":5}`, service.Request(a, "GET", fmt.Sprint("/accounts/", i), "").Body)
		}
	})
}

// Deposits have no idempotency key, so a client that repeats a request deposits twice.
func TestTheSimulatorExplainsARepeatedDeposit(t *testing.T) {
	err := simtest.Measure(1, func(w *simtest.World) {
		service := troupetest.Simulate(w, newEverything().setup)
		nodes := service.Fleet(2, "work")
		w.Until("all are up", time.Minute, w.AllUp(nodes...))
		w.SetSwarm(simtest.Swarm{AnswerLost: 0.3})
		done := w.Load(simtest.Load{For: 2 * time.Second}, func(c *simtest.Client) {
			account := fmt.Sprint("account-", c.Number())
			if r, err := service.Call(c, "POST", "/accounts/"+account, "by=5"); err == nil {
				require.Equal(w.T(), `{"Balance":5}`, r.Body, account)
			}
		})
		w.Until("the clients have finished", time.Minute, done)
	})
	require.Error(t, err)
	require.Regexp(t, `(?s)the story of account-\d+:.*by=5 = 200 \{"Balance":5\}  !! the answer was lost.*stores #1.*attempt 2.*stores #2`, err.Error())
	t.Log(err)
}
