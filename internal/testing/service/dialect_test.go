package service_test

import (
	"context"
	"database/sql"
	"errors"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/testing/drivertest"
	"github.com/troupe-go/troupe/internal/testing/fakesql"
	"github.com/troupe-go/troupe/internal/testing/short"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/persistence/reminder"
	"github.com/troupe-go/troupe/saga"
)

// sqlServer is a SQL server that a test can switch between a dialect and an outage.
type sqlServer struct {
	answer atomic.Pointer[fakesql.Server]
}

func newSQLServer(s fakesql.Server) *sqlServer {
	d := &sqlServer{}
	d.become(s)
	return d
}

func (d *sqlServer) become(s fakesql.Server) { d.answer.Store(&s) }

func (d *sqlServer) open() (*sql.DB, error) {
	return fakesql.Open(func(query string) (any, error) { return (*d.answer.Load())(query) }), nil
}

func (d *sqlServer) options(store persistence.DurableStore) troupe.Options {
	return withDriver(poolDriver{drivertest.MemoryDriver{Store: store}, d.open, noPool(nil)})
}

func storeWithBoth() storeWithReminders {
	return storeWithReminders{storeWithOffsets(), &reminder.Memory{}}
}

// sqlUsers declares each component that may keep something in the driver's pool.
var sqlUsers = map[string]func(*troupe.Node) error{
	"Reminders": func(n *troupe.Node) error {
		return errors.Join(errOf(troupe.Reminders(n, "timer", func(reminder.Delivery) Command { return Change{} })),
			errOf(troupe.EventSourced(n, "timer", Accounts{})))
	},
	"Saga": func(n *troupe.Node) error {
		return errOf(troupe.Saga(n, "bonus", []saga.Step[Account]{saga.Sleep[Account]("wait", patience)}))
	},
	"Projection": func(n *troupe.Node) error {
		return errOf(troupe.Projection(n, "p", nil, func(context.Context, []projection.Event) error { return nil }))
	},
	"SQLProjection": func(n *troupe.Node) error {
		return errOf(troupe.SQLProjection(n, "p", nil, func(context.Context, *sql.Tx, []projection.Event) error { return nil }))
	},
}

func startWith(t *testing.T, o troupe.Options, declare func(*troupe.Node) error) (*troupe.Node, error) {
	n, err := troupe.Start(t.Context(), "bank", o, func(n *troupe.Node) error {
		require.NoError(t, register(n))
		return declare(n)
	})
	if err == nil {
		t.Cleanup(func() { _ = n.Stop(context.Background()) })
	}
	return n, err
}

const otherDialect = "neither PostgreSQL nor SQLite"

func TestAnotherDialectRefusesOnlyWhatNeedsTroupesOwnSQL(t *testing.T) {
	for name, declare := range sqlUsers {
		t.Run(name, func(t *testing.T) {
			_, err := startWith(t, newSQLServer(fakesql.MySQL).options(drivertest.NewMemoryStore("a")), declare)
			require.ErrorContains(t, err, otherDialect)

			_, err = startWith(t, newSQLServer(fakesql.MySQL).options(storeWithBoth()), declare)
			if name == "SQLProjection" {
				require.ErrorContains(t, err, otherDialect)
			} else {
				require.NoError(t, err)
			}
		})
	}
}

func TestAProgramThatUsesOnlyItsOwnTablesNeverAsksForTheDialect(t *testing.T) {
	db := newSQLServer(func(query string) (any, error) {
		t.Errorf("the node has sent %q", query)
		return fakesql.MySQL(query)
	})
	n, err := startWith(t, db.options(storeWithBoth()), func(n *troupe.Node) error { return errOf(n.DB()) })
	require.NoError(t, err)
	require.NoError(t, n.Stop(t.Context()))
}

func TestTheDialectDecidesWhereOffsetsAndRemindersAre(t *testing.T) {
	store := storeWithBoth()
	backend := func(s fakesql.Server) troupe.Backend {
		n, err := startWith(t, newSQLServer(s).options(store), func(*troupe.Node) error { return nil })
		require.NoError(t, err)
		return n.Backend()
	}
	b := backend(fakesql.MySQL)
	require.NotNil(t, b.DB)
	require.Same(t, store.Progress, b.Offsets)
	require.Same(t, store.reminders, b.Reminders)
	for _, known := range []fakesql.Server{fakesql.PostgreSQL, fakesql.SQLite} {
		b = backend(known)
		require.IsType(t, &projection.SQLOffsets{}, b.Offsets)
		require.IsType(t, &reminder.SQL{}, b.Reminders)
	}
}

func TestEachPoolHasADialectOfItsOwn(t *testing.T) {
	o := withDriver(poolDriver{drivertest.MemoryDriver{Store: storeWithBoth()}, newSQLServer(fakesql.MySQL).open, newSQLServer(fakesql.SQLite).open})
	n, err := startWith(t, o, sqlUsers["Projection"])
	require.NoError(t, err)
	require.IsType(t, &projection.SQLOffsets{}, n.Backend().Offsets)
	_, err = startWith(t, o, sqlUsers["SQLProjection"])
	require.ErrorContains(t, err, otherDialect)
}

func TestAnOutageAtTheStartPostponesTheChoiceOfThePlace(t *testing.T) {
	for name, c := range map[string]struct {
		after   fakesql.Server
		inStore bool
	}{"MySQL": {fakesql.MySQL, true}, "SQLite": {fakesql.SQLite, false}} {
		t.Run(name, func(t *testing.T) {
			ctx, db, store := t.Context(), newSQLServer(fakesql.Down), storeWithBoth()
			n, err := startWith(t, db.options(store), sqlUsers["Saga"])
			require.NoError(t, err)
			b, moved := n.Backend(), projection.Progress{Paused: true}
			record := reminder.Record{Key: reminder.Key{Entity: "ada", Name: "call"}}
			write := func() (offsets, reminders error) {
				_, err := b.Offsets.Claim(ctx, "p", actor.Epoch{})
				return errors.Join(err, b.Offsets.Save(ctx, "p", actor.Epoch{}, projection.Progress{}, moved)), b.Reminders.Set(ctx, "k", record)
			}
			wantInStore := func(want bool) {
				progress, err := store.Progress.Claim(ctx, "p", actor.Epoch{})
				require.NoError(t, err)
				require.Equal(t, want, progress == moved)
				records, err := store.reminders.List(ctx, "k", "ada")
				require.NoError(t, err)
				require.Equal(t, want, len(records) == 1)
			}
			offsetsErr, remindersErr := write()
			require.ErrorIs(t, offsetsErr, fakesql.ErrDown)
			require.ErrorIs(t, remindersErr, fakesql.ErrDown)
			wantInStore(false)

			db.become(c.after)
			offsetsErr, remindersErr = write()
			wantInStore(c.inStore)
			if !c.inStore { // the statements reach the pool, whose fake server has no tables
				require.ErrorContains(t, offsetsErr, "troupe_projection")
				require.ErrorContains(t, remindersErr, "troupe_reminder")
			}
		})
	}
}

func TestADatabaseThatHangsDoesNotKeepANodeFromStarting(t *testing.T) {
	short.Skip(t, "the node waits two seconds for the database")
	t.Parallel()
	release := make(chan struct{})
	defer close(release)
	db := newSQLServer(func(query string) (any, error) {
		<-release
		return fakesql.Down(query)
	})
	_, err := startWith(t, db.options(storeWithBoth()), sqlUsers["Saga"])
	require.NoError(t, err)
}

func TestANodeStopsWhenItsDatabaseTurnsOutToHaveAnotherDialect(t *testing.T) {
	t.Parallel()
	db := newSQLServer(fakesql.Down)
	n, err := startWith(t, db.options(drivertest.NewMemoryStore("a")), sqlUsers["Projection"])
	require.NoError(t, err)
	db.become(fakesql.MySQL)
	ctx, cancel := context.WithTimeout(n.Context(), patience)
	defer cancel()
	<-ctx.Done()
	require.ErrorContains(t, n.Err(), otherDialect)
}
