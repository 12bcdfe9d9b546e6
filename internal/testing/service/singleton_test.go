package service_test

import (
	"context"
	"errors"
	"log/slog"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/internal/readers/reading"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/singleton"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

type (
	reserveConfig = troupe.SingletonConfig[Account, Command]
	// startReserve is one way to start the account called "reserve".
	startReserve func(*troupe.Node) (actor.Ref[Command], error)
)

func eventSourcedReserve(cfg ...reserveConfig) startReserve {
	return func(n *troupe.Node) (actor.Ref[Command], error) {
		return troupe.EventSourcedSingleton(n, "reserve", Accounts{}, cfg...)
	}
}

func durableReserve(cfg ...reserveConfig) startReserve {
	return func(n *troupe.Node) (actor.Ref[Command], error) {
		return troupe.DurableStateSingleton(n, "reserve", balances{}, cfg...)
	}
}

func storedAs(id string) reserveConfig {
	return reserveConfig{Persistence: persistence.Config[Account]{ID: id}}
}

func newAccount(n *troupe.Node, id string, epoch actor.Epoch) actor.Receiver[Command] {
	return persistence.New(Accounts{}, persistence.Config[Account]{ID: id, Journal: n.Backend().Store, Epoch: epoch})
}

func unfencedReserve(n *troupe.Node) (actor.Ref[Command], error) {
	return troupe.Singleton(n, "reserve", func() actor.Receiver[Command] { return newAccount(n, "reserve", actor.Epoch{}) })
}

func handWrittenReserve(id string) startReserve {
	return func(n *troupe.Node) (actor.Ref[Command], error) {
		return troupe.Singleton(n, "reserve", nil, singleton.Config[Command]{NewWithEpoch: func(epoch actor.Epoch) actor.Receiver[Command] {
			return persistence.NewState(balances{}, persistence.Config[Account]{ID: id, Journal: n.Backend().Store, Epoch: epoch})
		}})
	}
}

func shardedReserve(epochOf func(*troupe.Entity) actor.Epoch) startReserve {
	return func(n *troupe.Node) (actor.Ref[Command], error) {
		accounts, err := troupe.Sharded(n, "account", func(e *troupe.Entity) actor.Receiver[Command] { return newAccount(n, e.ID(), epochOf(e)) })
		if err != nil {
			return actor.Ref[Command]{}, err
		}
		accounts.Ref("eu/other").Tell(Change{})
		return accounts.Ref("eu/reserve"), nil
	}
}

type reserveNode struct {
	*troupe.Node
	ref actor.Ref[Command]
	log logLines
}

// join starts a node at addr that joins the cluster of seed.
func (start startReserve) join(t *testing.T, w *clustertest.World, store persistence.Store, addr, seed string, roles ...string) *reserveNode {
	r := &reserveNode{}
	cl := w.Open(addr, func(c *clustertest.Config) {
		c.JoinLater, c.Seeds, c.Roles, c.System.Logger = true, nil, roles, slog.New(slog.NewTextHandler(&r.log, nil))
	})
	var err error
	r.Node, err = troupe.Attach(cl, troupe.Backend{Store: store}, troupe.Settings{}, func(n *troupe.Node) (err error) {
		require.NoError(t, register(n))
		r.ref, err = start(n)
		return err
	})
	require.NoError(t, err)
	require.NoError(t, cl.Join(seed))
	time.Sleep(10 * time.Second)
	return r
}

func (r *reserveNode) deposit(t *testing.T, want int) {
	t.Helper()
	account, err := actor.Ask(t.Context(), r.ref, Change{By: 1})
	require.NoError(t, err)
	require.Equal(t, want, account.Balance)
}

func TestAReplacedInstanceIsFencedOrWarnedOf(t *testing.T) {
	for name, c := range map[string]struct {
		start startReserve
		fix   string // empty if the instance is fenced
	}{
		"event-sourced":           {start: eventSourcedReserve()},
		"durable state":           {start: durableReserve()},
		"hand-written":            {start: handWrittenReserve("reserve")},
		"entity":                  {start: shardedReserve((*troupe.Entity).Epoch)},
		"singleton without epoch": {unfencedReserve, "troupe.EventSourcedSingleton"},
		"entity without epoch":    {shardedReserve(func(*troupe.Entity) actor.Epoch { return actor.Epoch{} }), "Entity.Epoch()"},
	} {
		t.Run(name, func(t *testing.T) {
			clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
				// A second cluster on the same store replaces the instance without its knowledge.
				store := persistence.NewMemory()
				old := c.start.join(t, w, store, "a:1", "a:1")
				old.deposit(t, 1)
				successor := c.start.join(t, w, store, "b:1", "b:1")
				require.NoError(t, errOf(actor.Ask(t.Context(), successor.ref, Change{})))

				_, err := actor.Ask(t.Context(), old.ref, Change{By: 1})
				if c.fix == "" {
					require.ErrorIs(t, err, persistence.ErrFenced)
					require.NotContains(t, old.log.String(), "mistake=")
					return
				}
				require.NoError(t, err)
				require.ErrorIs(t, errOf(actor.Ask(t.Context(), successor.ref, Change{By: 1})), persistence.ErrConflict)
				successor.deposit(t, 3)
				require.Equal(t, 1, strings.Count(successor.log.String(), "mistake=unfenced"))
				require.Contains(t, successor.log.String(), c.fix)
			})
		})
	}
}

func TestLocalActorsAndViewsNeedNoEpoch(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		store := persistence.NewMemory()
		local := startReserve(func(n *troupe.Node) (actor.Ref[Command], error) {
			return actor.SpawnTyped(n.System(), "reserve", func() actor.Receiver[Command] { return newAccount(n, "reserve", actor.Epoch{}) })
		}).join(t, w, store, "a:1", "a:1")
		local.deposit(t, 1)
		view := startReserve(func(n *troupe.Node) (actor.Ref[Command], error) {
			return troupe.Singleton(n, "view", func() actor.Receiver[Command] {
				return persistence.New(Accounts{}, persistence.Config[Account]{ID: "reserve", Journal: store, RecoverTo: 1})
			})
		}).join(t, w, store, "b:1", "b:1")
		require.NoError(t, errOf(actor.Ask(t.Context(), view.ref, Change{})))
		require.NotContains(t, local.log.String()+view.log.String(), "mistake=")
	})
}

func TestAHandWrittenSingletonKeepsItsDataInARollingUpdate(t *testing.T) {
	for name, releases := range map[string][2]startReserve{
		"stored under its name": {handWrittenReserve("reserve"), durableReserve()},
		"under another id":      {handWrittenReserve("bank/main"), durableReserve(storedAs("bank/main"))},
		"without an epoch":      {unfencedReserve, eventSourcedReserve()},
		"rollback":              {durableReserve(), handWrittenReserve("reserve")},
	} {
		t.Run(name, func(t *testing.T) {
			clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
				store := database{persistence.NewMemory(), "main"}
				old := releases[0].join(t, w, store, "a:1", "a:1")
				updated := releases[1].join(t, w, store, "b:1", "a:1")
				updated.deposit(t, 1)
				require.NoError(t, updated.Ready())
				w.Stop(old.Cluster())
				updated.deposit(t, 2)
			})
		})
	}
}

func TestOnlyTheHostsOfASingletonNeedItsJournal(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		plain := reserveConfig{Singleton: singleton.Config[Command]{Role: "ledger"}}
		own := plain
		own.Persistence.Journal = database{persistence.NewMemory(), "second"}
		eventSourcedReserve(own).join(t, w, nil, "a:1", "a:1", "ledger")
		gateway := eventSourcedReserve(plain).join(t, w, nil, "b:1", "a:1")
		gateway.deposit(t, 1)
		require.NoError(t, gateway.Ready())

		wrong := eventSourcedReserve(plain).join(t, w, database{persistence.NewMemory(), "main"}, "c:1", "a:1", "ledger")
		require.ErrorIs(t, wrong.Cluster().Err(), cluster.ErrIncompatible)
		require.ErrorContains(t, wrong.Ready(), "troupe.journal.singleton.reserve")
	})
}

func TestMistakesInAPersistentSingletonFailTheSetup(t *testing.T) {
	type stored = persistence.Config[Account]
	after := func(name string) startReserve {
		return func(n *troupe.Node) (actor.Ref[Command], error) {
			require.NoError(t, errOf(troupe.EventSourcedSingleton(n, name, Accounts{}, storedAs("reserve"))))
			return durableReserve()(n)
		}
	}
	for want, start := range map[string]startReserve{
		"pass at most one":      durableReserve(reserveConfig{}, reserveConfig{}),
		`has the name "other"`:  durableReserve(reserveConfig{Singleton: singleton.Config[Command]{Name: "other"}}),
		"has a factory":         durableReserve(reserveConfig{Singleton: singleton.Config[Command]{New: func() actor.Receiver[Command] { return nil }}}),
		"StopTimeout":           durableReserve(reserveConfig{Singleton: singleton.Config[Command]{StopTimeout: -1}}),
		"its own Epoch":         durableReserve(reserveConfig{Persistence: stored{Epoch: actor.Epoch{Count: 1}}}),
		"takes no snapshots":    durableReserve(reserveConfig{Persistence: stored{SnapshotEvery: 5}}),
		"needs SnapshotEvery":   eventSourcedReserve(reserveConfig{Persistence: stored{DeleteEvents: true}}),
		"not valid UTF-8":       durableReserve(storedAs("\xff")),
		"the node has no store": durableReserve(),
		"started already":       after("reserve"),
		"is also stored under":  after("other"),
		"the behaviour is nil": func(n *troupe.Node) (actor.Ref[Command], error) {
			return troupe.DurableStateSingleton[Account, Command](n, "reserve", nil)
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			var b troupe.Backend
			if want != "the node has no store" {
				b.Store = persistence.NewMemory()
			}
			_, err := attach(t, b, troupe.Settings{}, func(n *troupe.Node) error { return errOf(start(n)) })
			require.ErrorContains(t, err, `singleton "reserve"`, want)
			require.ErrorContains(t, err, want)
		})
	}
}

// payingOut sends each withdrawal to an entity.
type payingOut struct{ Accounts }

func (p payingOut) Decide(s Account, c Command) persistence.Effect[Account, Changed] {
	if by := c.(Change).By; by < 0 {
		return p.Accounts.Decide(s, c).Send(persistence.Outbox[Command]{Type: "account"}.To("ada", Change{By: -by}))
	}
	return p.Accounts.Decide(s, c)
}

func TestASingletonIsKeptApartFromEntitiesOfItsName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var single, entity actor.Ref[Command]
		projected := make(chan string, 10)
		handle := func(_ context.Context, events []projection.Event) error {
			for _, e := range events {
				projected <- e.EntityID()
			}
			return nil
		}
		node := troupetest.Start(t, func(n *troupe.Node) error {
			require.NoError(t, errors.Join(register(n), errOf(troupe.Outbox[Command](n, "account", "account")), errOf(durableReserve(storedAs("bank/main"))(n))))
			accounts, err := troupe.DurableState(n, "account", balances{})
			require.NoError(t, err)
			entity = accounts.Ref("eu/a|b c")
			single, err = troupe.EventSourcedSingleton(n, "account", payingOut{})
			var byID troupe.ProjectionConfig
			byID.Projection.Filter.ID = "account"
			return errors.Join(err, errOf(troupe.Projection(n, "one", nil, handle, byID)), errOf(troupe.Projection(n, "many", accounts, handle)))
		})
		require.NoError(t, errOf(actor.Ask(t.Context(), single, Change{By: 1})))
		require.Equal(t, "account", <-projected)
		require.NoError(t, errOf(actor.Ask(t.Context(), entity, Change{By: 1})))
		require.Equal(t, "eu/a|b c", <-projected)
		require.ErrorContains(t, errOf(actor.Ask(t.Context(), single, Change{By: -1})), "only entities can send")

		state := reflect.TypeFor[Account]()
		for id, want := range map[string]reflect.Type{"account": nil, "account/ada": state, "bank/main": state, "bank/other": nil} {
			redactor, err := reading.RedactorOf(node.System(), id)
			require.NoError(t, err)
			require.Equal(t, want, redactor.State, id)
		}
	})
}
