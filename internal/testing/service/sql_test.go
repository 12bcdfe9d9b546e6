package service_test

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/testing/drivertest"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/persistence/reminder"
	"github.com/troupe-go/troupe/saga"
)

const memoryURL = "memory://user:hunter2@host1,host2:9042/keyspace?password=hunter2"

// logLines is a log that tests can read.
type logLines struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *logLines) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(line)
}

func (l *logLines) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

func withDriver(d persistence.Driver, args ...string) troupe.Options {
	return troupe.Options{Drivers: []persistence.Driver{d}, Args: anywhere(append([]string{"-data", memoryURL}, args...)...)}
}

func storeWithOffsets() drivertest.StoreWithOffsets {
	return drivertest.StoreWithOffsets{MemoryStore: drivertest.NewMemoryStore("a"), Progress: &projection.Memory{}}
}

type openPool func() (*sql.DB, error)

// poolDriver lets a test choose the results of OpenDB and OpenRuntimeDB.
type poolDriver struct {
	drivertest.MemoryDriver
	application, runtime openPool
}

func (d poolDriver) OpenDB(persistence.Location) (*sql.DB, error)        { return d.application() }
func (d poolDriver) OpenRuntimeDB(persistence.Location) (*sql.DB, error) { return d.runtime() }

func noPool(err error) openPool { return func() (*sql.DB, error) { return nil, err } }

// neverDialled is a database that no test connects to.
type neverDialled struct{ driver.Connector }

func idlePool() (*sql.DB, error) { return sql.OpenDB(neverDialled{}), nil }

func TestAServiceRunsOnADriverWithoutSQL(t *testing.T) {
	unsupported := noPool(fmt.Errorf("no: %w", errors.ErrUnsupported))
	for name, driverOf := range map[string]func(drivertest.MemoryDriver) persistence.Driver{
		"WithoutSQL":          func(d drivertest.MemoryDriver) persistence.Driver { return d },
		"no pools":            func(d drivertest.MemoryDriver) persistence.Driver { return poolDriver{d, noPool(nil), noPool(nil)} },
		"ErrUnsupported":      func(d drivertest.MemoryDriver) persistence.Driver { return poolDriver{d, unsupported, unsupported} },
		"only a runtime pool": func(d drivertest.MemoryDriver) persistence.Driver { return poolDriver{d, unsupported, idlePool} },
	} {
		t.Run(name, func(t *testing.T) {
			store, log := storeWithOffsets(), &logLines{}
			var seqs, balances []int
			for run := 1; run <= 2; run++ {
				logger := zerolog.New(log)
				settings := &troupe.Settings{}
				settings.System.Logger = &logger
				o := withDriver(driverOf(drivertest.MemoryDriver{Store: store}), "-log", "info")
				o.Settings = settings
				var accounts *troupe.Entities[Command]
				var events, states actor.Ref[projection.Command]
				n, stop, ended := launch(t, o, func(n *troupe.Node) (err error) {
					require.NoError(t, register(n))
					accounts, err = troupe.EventSourced(n, "account", Accounts{})
					require.NoError(t, err)
					events, err = troupe.Projection(n, "events", accounts, func(_ context.Context, events []projection.Event) error {
						seqs = append(seqs, int(events[0].Seq))
						return nil
					})
					require.NoError(t, err)
					states, err = troupe.StateProjection(n, "states", accounts, func(_ context.Context, s troupe.State[Account], _ projection.Event) error {
						balances = append(balances, s.Value.Balance)
						return nil
					})
					return errors.Join(err, errOf(troupe.Outbox[Command](n, "account", "account")))
				})
				require.NoError(t, errOf(actor.Ask(t.Context(), accounts.Ref("ada"), Change{By: 5})))
				for _, p := range []actor.Ref[projection.Command]{events, states} {
					require.NoError(t, errOf(actor.Ask(t.Context(), p, projection.WaitFor{At: persistence.Position{ID: "account/ada", Seq: uint64(run)}})))
				}
				require.True(t, n.Backend().Reminders == nil && n.Backend().DB == nil, "%#v", n.Backend())
				stop()
				require.NoError(t, <-ended)
				require.EqualValues(t, run, store.Closes.Load())
			}
			require.Equal(t, []int{1, 2}, seqs)
			require.Equal(t, []int{5, 10}, balances)
			require.Contains(t, log.String(), `"memory://host1,host2:9042/keyspace"`)
			require.NotContains(t, log.String(), "hunter2")
		})
	}
}

func TestAComponentThatLacksSQLFailsTheStartWithAdvice(t *testing.T) {
	type entities = *troupe.Entities[Command]
	for name, component := range map[string]func(*troupe.Node, entities) error{
		"DB":        func(n *troupe.Node, _ entities) error { return errOf(n.DB()) },
		"Reminders": func(n *troupe.Node, _ entities) error { return errOf(troupe.Reminders[any](n, "timer", nil)) },
		"Saga": func(n *troupe.Node, _ entities) error {
			return errOf(troupe.Saga(n, "bonus", []saga.Step[Account]{saga.Sleep[Account]("wait", patience)}))
		},
		"SQLProjection": func(n *troupe.Node, of entities) error {
			return errOf(troupe.SQLProjection(n, "p", of, func(context.Context, *sql.Tx, []projection.Event) error { return nil }))
		},
		"SQLStateProjection": func(n *troupe.Node, of entities) error {
			return errOf(troupe.SQLStateProjection(n, "p", of, func(context.Context, *sql.Tx, troupe.State[Account], projection.Event) error { return nil }))
		},
		"Projection without offsets": func(n *troupe.Node, of entities) error {
			return errOf(troupe.Projection(n, "p", of, func(context.Context, []projection.Event) error { return nil }))
		},
	} {
		t.Run(name, func(t *testing.T) {
			bare := drivertest.NewMemoryStore("a")
			nilPointers := storeWithReminders{StoreWithOffsets: drivertest.StoreWithOffsets{MemoryStore: bare}}
			for _, store := range []persistence.DurableStore{bare, nilPointers} {
				_, err := troupe.Start(t.Context(), "bank", withDriver(drivertest.MemoryDriver{Store: store}), func(n *troupe.Node) error {
					require.NoError(t, register(n))
					accounts, err := troupe.EventSourced(n, "account", Accounts{})
					require.NoError(t, err)
					return component(n, accounts)
				})
				require.ErrorContains(t, err, "name one with -sql")
			}
			require.EqualValues(t, 2, bare.Closes.Load())
		})
	}
}

type storeWithReminders struct {
	drivertest.StoreWithOffsets
	reminders *reminder.Memory
}

func (s storeWithReminders) Reminders() reminder.Store { return s.reminders }

func backendOf(t *testing.T, d persistence.Driver) troupe.Backend {
	n, err := troupe.Start(t.Context(), "bank", withDriver(d), setup)
	require.NoError(t, err)
	require.NoError(t, n.Stop(t.Context()))
	return n.Backend()
}

func TestOnlyAStoreWithoutSQLSuppliesOffsetsAndReminders(t *testing.T) {
	store := storeWithReminders{storeWithOffsets(), &reminder.Memory{}}
	memory := drivertest.MemoryDriver{Store: store}
	b := backendOf(t, memory)
	require.Same(t, store.Progress, b.Offsets)
	require.Same(t, store.reminders, b.Reminders)

	b = backendOf(t, poolDriver{memory, idlePool, noPool(errors.ErrUnsupported)})
	require.Same(t, b.DB, b.Offsets.(*projection.SQLOffsets).DB)
	require.Same(t, b.DB, b.Reminders.(*reminder.SQL).DB)
}

func TestMistakesWithSQLAreExplained(t *testing.T) {
	store := drivertest.NewMemoryStore("a")
	memory := drivertest.MemoryDriver{Store: store}
	chmod := &os.PathError{Op: "chmod", Path: "x", Err: syscall.ENOTSUP}
	for want, c := range map[string]struct {
		o      troupe.Options
		closes int
	}{
		"leave -sql out":                           {withDriver(poolDriver{memory, idlePool, idlePool}, "-sql", memoryURL), 1},
		"has no SQL; name a SQL":                   {withDriver(memory, "-sql", memoryURL), 1},
		`scheme "postgres": correct -sql`:          {withDriver(memory, "-sql", "postgres://user:hunter2@db/shop"), 0},
		`"cassandra": correct -data`:               {withDriver(memory, "-data", "cassandra://user:hunter2@host1,host2:9042/keyspace?x=y"), 0},
		`unexpected argument "postgres://db/shop"`: {withDriver(memory, "-data", "-sql", "postgres://user:hunter2@db/shop"), 0},
		"name the database with -data":             {troupe.Options{Drivers: []persistence.Driver{memory}, Args: []string{}}, 0},
		"chmod x":                                  {withDriver(poolDriver{memory, noPool(chmod), idlePool}), 1},
		"makes no backups":                         {withDriver(memory, "-backup", filepath.Join(t.TempDir(), "copy")), 0},
		"doesn't copy the database of -sql":        {withDriver(copyingDriver{memory}, "-sql", "postgres://user:hunter2@db/shop", "-backup", "copy"), 0},
	} {
		store.Closes.Store(0)
		err := troupe.Run(t.Context(), "bank", c.o, func(*troupe.Node) error { return errors.New("the node has started") })
		require.ErrorContains(t, err, want)
		require.NotContains(t, err.Error(), "hunter2")
		require.EqualValues(t, c.closes, store.Closes.Load(), want)
	}
}

type copyingDriver struct{ drivertest.MemoryDriver }

func (copyingDriver) Backup(context.Context, persistence.Location, string) error { return nil }

func TestTheSQLDatabaseComesFromAFileAVariableOrAFlag(t *testing.T) {
	file := filepath.Join(t.TempDir(), "bank.yaml")
	require.NoError(t, os.WriteFile(file, []byte("store: {sql: file.db}"), 0o600))
	read := func(args ...string) string {
		var s troupe.Settings
		require.ErrorIs(t, load(t, troupe.Options{Settings: &s, Args: append(args, "-config", file)}), errSeen)
		return s.Store.SQL
	}
	require.Equal(t, "file.db", read())
	t.Setenv("TROUPE_STORE_SQL", "variable.db")
	require.Equal(t, "variable.db", read("-sql", ""))
	require.Equal(t, "flag.db", read("-sql", " flag.db "))

	var own struct {
		troupe.Settings
		StoreSQL string
	}
	require.ErrorIs(t, load(t, troupe.Options{Settings: &own}), errSeen)
	require.Equal(t, "variable.db", own.StoreSQL, "a program's own setting keeps its variable")
	require.Empty(t, own.Store.SQL)

	_, err := troupe.Check("bank", troupe.Options{Args: []string{"-data", memoryURL, "-sql", "postgres://db/shop", "-data-connections", "3"}})
	require.ErrorContains(t, err, "PostgreSQL needs at least 4")
}

func TestHelpShowsNoPassword(t *testing.T) {
	help, err := os.Create(filepath.Join(t.TempDir(), "help"))
	require.NoError(t, err)
	defer help.Close()
	stderr := os.Stderr
	os.Stderr = help
	settings := &troupe.Settings{Store: troupe.StoreSettings{URL: memoryURL, SQL: "postgres://user:hunter2@db/shop"}}
	err = troupe.Run(t.Context(), "bank", troupe.Options{Settings: settings, Args: []string{"-help"}}, setup)
	os.Stderr = stderr
	require.ErrorIs(t, err, flag.ErrHelp)
	text, err := os.ReadFile(help.Name())
	require.NoError(t, err)
	require.Contains(t, string(text), "(default memory://host1,host2:9042/keyspace)")
	require.NotContains(t, string(text), "hunter2")
}
