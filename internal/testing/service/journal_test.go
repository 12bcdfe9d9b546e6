package service_test

import (
	"context"
	"fmt"
	"iter"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/actor/breaker"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/persistence/reminder"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

// ledger is a service whose accounts may have a journal of their own, and a projection that counts their events.
type ledger struct {
	own func(node persistence.Store) persistence.Journal // if nil, the accounts use the node's store
	// readsNode makes the projection read the node's store, as every projection of release 0.4 did by default.
	readsNode bool
	guarded   bool // a circuit breaker is in front of own

	accounts, others *troupe.Entities[Command]
	totals           actor.Ref[projection.Command]
	handled          atomic.Int64
}

func (l *ledger) setup(n *troupe.Node) (err error) {
	var entities troupe.EntityConfig[Account, Command]
	var reading troupe.ProjectionConfig
	if l.own != nil {
		entities.Persistence.Journal = l.own(n.Backend().Store)
	}
	if l.guarded {
		entities.Persistence.Journal = behindBreaker(n, entities.Persistence.Journal)
	}
	if l.readsNode {
		reading.Projection.Journal = n.Backend().Store
	}
	if err := register(n); err != nil {
		return err
	}
	if l.others, err = troupe.EventSourced(n, "other", Accounts{}); err != nil {
		return err
	}
	if l.accounts, err = troupe.EventSourced(n, "account", Accounts{}, entities); err != nil {
		return err
	}
	l.totals, err = troupe.Projection(n, "totals", l.accounts, func(_ context.Context, events []projection.Event) error {
		l.handled.Add(int64(len(events)))
		return nil
	}, reading)
	return err
}

func behindBreaker(n *troupe.Node, journal persistence.Journal) persistence.Journal {
	return persistence.WithBreaker(journal, breaker.New(n.System(), breaker.Config{}))
}

// deposit stores events, and returns the status after the projection has had time to act.
func (l *ledger) deposit(t *testing.T, to *troupe.Entities[Command], times int) projection.Status {
	t.Helper()
	for range times {
		_, err := actor.Ask(t.Context(), to.Ref("ada"), Change{By: 1})
		require.NoError(t, err)
	}
	time.Sleep(5 * time.Second)
	status, err := actor.Ask(t.Context(), l.totals, projection.GetStatus{})
	require.NoError(t, err)
	return status
}

// anonymous is a journal that doesn't report its identity.
type anonymous struct{ persistence.Store }

func (a anonymous) Events(_ context.Context, f persistence.Filter, after persistence.Offset) iter.Seq2[persistence.Envelope, error] {
	return a.Store.Events(context.Background(), f, after)
}

// onSecondJournals runs a test once with a second journal that reports its identity, and once with one that
// doesn't.
func onSecondJournals(t *testing.T, test func(t *testing.T, second func(persistence.Store) persistence.Journal)) {
	for name, second := range map[string]persistence.Journal{"identified": persistence.NewMemory(), "anonymous": anonymous{persistence.NewMemory()}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { test(t, func(persistence.Store) persistence.Journal { return second }) })
		})
	}
}

func TestAProjectionThatHasMissedTheJournalOfItsEntitiesStartsOver(t *testing.T) {
	onSecondJournals(t, func(t *testing.T, second func(persistence.Store) persistence.Journal) {
		l := &ledger{own: second, readsNode: true}
		n := troupetest.Start(t, l.setup)
		l.deposit(t, l.accounts, 3)
		require.EqualValues(t, 4, l.deposit(t, l.others, 2).Offset.Commit, "the first two events record the stored fields and the projection's hold")
		require.Zero(t, l.handled.Load())

		l.readsNode = false
		for round := range 2 {
			n.Restart()
			require.Empty(t, l.deposit(t, l.accounts, 1).Trouble)
			require.EqualValues(t, 4+round, l.handled.Load(), "each event once")
		}
	})
}

func TestAProjectionThatHasHandledTheNodesStoreWaitsForAnOperator(t *testing.T) {
	onSecondJournals(t, func(t *testing.T, second func(persistence.Store) persistence.Journal) {
		l := &ledger{}
		n := troupetest.Start(t, l.setup)
		l.deposit(t, l.others, 1)
		l.deposit(t, l.accounts, 1)

		l.own = second
		n.Restart()
		status := l.deposit(t, l.accounts, 3)
		require.True(t, status.Stopped)
		require.Contains(t, status.Trouble, "belongs to the node's store")
		require.EqualValues(t, 1, l.handled.Load())

		_, err := actor.Ask(t.Context(), l.totals, projection.Rewind{})
		require.NoError(t, err)
		n.Restart()
		require.False(t, l.deposit(t, l.accounts, 0).Stopped)
		require.GreaterOrEqual(t, l.handled.Load(), int64(4))
	})
}

func TestAProjectionContinuesIfTheJournalOfItsEntitiesWrapsTheNodesStore(t *testing.T) {
	for name, wrap := range map[string]func(persistence.Store) persistence.Journal{
		"itself":     func(s persistence.Store) persistence.Journal { return s },
		"identified": func(s persistence.Store) persistence.Journal { return struct{ persistence.Store }{s} },
		"anonymous":  func(s persistence.Store) persistence.Journal { return anonymous{s} },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := &ledger{own: wrap, readsNode: true}
				n := troupetest.Start(t, l.setup)
				l.deposit(t, l.accounts, 2)
				l.readsNode = false
				n.Restart()
				require.Empty(t, l.deposit(t, l.accounts, 1).Trouble)
				require.EqualValues(t, 3, l.handled.Load())
			})
		})
	}
}

func TestAProjectionMustNameItsJournalIfThatOfItsEntitiesCannotBeRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		unreadable := func(s persistence.Store) persistence.Journal { return struct{ persistence.Journal }{s} }
		troupetest.Start(t, func(n *troupe.Node) error {
			require.ErrorContains(t, (&ledger{own: unreadable}).setup(n), "set ProjectionConfig.Projection.Journal")
			return nil
		})
		l := &ledger{own: unreadable, readsNode: true}
		troupetest.Start(t, l.setup)
		l.deposit(t, l.accounts, 2)
		require.EqualValues(t, 2, l.handled.Load())
	})
}

func TestAProjectionReadsTheJournalBehindABreaker(t *testing.T) {
	second := persistence.NewMemory()
	for name, own := range map[string]func(persistence.Store) persistence.Journal{
		"the node's store": func(s persistence.Store) persistence.Journal { return s },
		"a second journal": func(persistence.Store) persistence.Journal { return second },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := &ledger{own: own, guarded: true, readsNode: true}
				n := troupetest.Start(t, l.setup)
				l.deposit(t, l.accounts, 2)
				l.readsNode = false
				n.Restart()
				require.Empty(t, l.deposit(t, l.accounts, 1).Trouble)
				require.EqualValues(t, 3, l.handled.Load())
			})
		})
	}
}

// database is a durable store with a chosen id.
type database struct {
	persistence.Store
	id string
}

func (d database) ID() string                          { return d.id }
func (database) Stamp(context.Context) (uint64, error) { return 0, nil }
func (database) Err() error                            { return nil }
func (database) Close() error                          { return nil }

func TestANodeWithAnotherJournalForATypeCannotJoin(t *testing.T) {
	with := func(journal persistence.Journal) func(*troupe.Node) error {
		return func(n *troupe.Node) error {
			if err := register(n); err != nil {
				return err
			}
			var cfg troupe.EntityConfig[Account, Command]
			cfg.Persistence.Journal = journal
			_, err := troupe.EventSourced(n, "account", Accounts{}, cfg)
			return err
		}
	}
	store := persistence.NewMemory()
	first, stop, ended := launch(t, troupe.Options{Args: anywhere()}, with(database{store, "east"}))
	defer func() { stop(); require.NoError(t, <-ended) }()
	joining := troupe.Options{Args: anywhere("-seeds", first.Cluster().Self().Addr)}

	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	west := database{store, "west"}
	guarded := func(n *troupe.Node) error { return with(behindBreaker(n, west))(n) }
	for _, setup := range []func(*troupe.Node) error{with(west), guarded} {
		err := troupe.Run(ctx, "bank", joining, setup)
		require.ErrorIs(t, err, cluster.ErrIncompatible)
		require.ErrorContains(t, err, "troupe.journal.account is east in the cluster, west on the joining node")
	}

	for _, fitting := range []persistence.Journal{database{store, "east"}, store} {
		_, stop, ended := launch(t, joining, with(fitting))
		stop()
		require.NoError(t, <-ended)
	}
}

func TestRemindersForOtherMessagesAreRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		troupetest.Start(t, func(n *troupe.Node) error {
			_, err := troupe.Reminders[reminder.Delivery](n, "alarm", nil)
			require.NoError(t, err)
			_, err = troupe.Sharded(n, "alarm", func(*troupe.Entity) actor.Receiver[Where] { return locator{} })
			require.ErrorContains(t, err, fmt.Sprintf("their reminders are a %T, not a %T:", &reminder.Service[reminder.Delivery]{}, &reminder.Service[Where]{}))
			_, err = troupe.Sharded(n, "alarm", func(*troupe.Entity) actor.Receiver[reminder.Delivery] { return alarm{} })
			return err
		})
	})
}
