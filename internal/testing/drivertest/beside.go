package drivertest

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/persistence/reminder"
)

// beside is the fixture of [BesideJournal]: a service that keeps its journal in a store without
// SQL, and uses a separate SQL database.
type beside struct {
	t        *testing.T
	drivers  []persistence.Driver
	settings troupe.Settings
	handled  atomic.Int64 // number of events handled by the non-transactional projection
	plain    actor.Ref[projection.Command]
}

func (b *beside) start(setup func(*troupe.Node) error, args ...string) (*troupe.Node, error) {
	o := troupe.Options{
		Drivers: b.drivers, Settings: new(b.settings),
		Args: append([]string{"-data", "memory://", "-listen", "127.0.0.1:0", "-management", "none", "-log", "fatal"}, args...),
	}
	n, err := troupe.Start(b.t.Context(), "test", o, setup)
	if err == nil {
		// The error is ignored here; checks that care about it call Stop themselves.
		b.t.Cleanup(func() { _ = n.Stop(context.Background()) })
	}
	return n, err
}

// run starts a node that uses the SQL database at url, calls check, and stops the node.
func (b *beside) run(url string, check func(n *node)) {
	n := &node{}
	_, err := b.start(func(node *troupe.Node) (err error) {
		if err := n.setup(node); err != nil {
			return err
		}
		b.plain, err = troupe.Projection(node, "plain", n.counters, func(_ context.Context, events []projection.Event) error {
			b.handled.Add(int64(len(events)))
			return nil
		})
		return err
	}, "-sql", url)
	require.NoError(b.t, err)
	check(n)
	require.NoError(b.t, n.Stop(b.t.Context()))
}

// add increments the counter "a", which must store event number seq. It then checks that both
// projections have handled each event exactly once.
func (b *beside) add(ctx context.Context, n *node, seq int) {
	sum, err := actor.Ask(ctx, n.counters.Ref("a"), add{By: 1})
	require.NoError(b.t, err)
	require.Equal(b.t, seq, sum)
	for _, p := range []actor.Ref[projection.Command]{n.table, b.plain} {
		_, err = actor.Ask(ctx, p, projection.WaitFor{At: persistence.Position{ID: "counter/a", Seq: uint64(seq)}})
		require.NoError(b.t, err)
	}
	var rows int
	require.NoError(b.t, n.Backend().DB.QueryRow("SELECT count(*) FROM added").Scan(&rows))
	require.Equal(b.t, seq, rows)
	require.EqualValues(b.t, seq, b.handled.Load())
}

// BesideJournal tests driver as the provider of the separate SQL database (the flag -sql) of a node
// whose journal has no SQL. url and other must name two databases that have never been used for
// -sql.
func BesideJournal(t *testing.T, driver persistence.Driver, url, other string) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	b := &beside{t: t, drivers: []persistence.Driver{MemoryDriver{Store: NewMemoryStore("beside")}, driver}}
	b.run(url, func(n *node) {
		b.add(ctx, n, 1)
		require.NoError(t, n.reminders.Set(ctx, reminder.Reminder{Entity: "a", Name: "later", At: time.Now().Add(time.Hour)}))
	})
	b.run(url, func(n *node) {
		b.add(ctx, n, 2)
		require.NoError(t, n.reminders.Set(ctx, reminder.Reminder{Entity: "a", Name: "now", At: time.Now()}))
		require.Eventually(t, func() bool {
			left, err := n.reminders.List(ctx, "a")
			return err == nil && len(left) == 1 && left[0].Name == "later"
		}, time.Minute, 10*time.Millisecond, "the due reminder is delivered, and the other one has outlasted the restart")
	})
	require.False(t, b.warnsOfNewDatabase(url))
	require.True(t, b.warnsOfNewDatabase(other))
	b.checkJoins(url, other)

	store := StoreWithOffsets{NewMemoryStore("with offsets"), &projection.Memory{}}
	b.drivers[0] = MemoryDriver{Store: store}
	n, err := b.start(nothing, "-sql", url)
	require.NoError(t, err)
	require.Same(t, store.Progress, n.Backend().Offsets, "adding -sql must restart no projection")
	require.IsType(t, &reminder.SQL{}, n.Backend().Reminders)

	n, err = b.start(nothing, "-data", troupe.None, "-sql", url)
	require.NoError(t, err)
	require.NoError(t, n.Backend().DB.QueryRow("SELECT count(*) FROM added").Scan(new(int)), "a node without a store reads the tables")
}

// warnsOfNewDatabase starts a node with -sql set to url. It reports whether the node warns that its
// journal has never been used with this database, which means that reminders may be stored in
// another one.
func (b *beside) warnsOfNewDatabase(url string) bool {
	path := filepath.Join(b.t.TempDir(), "log")
	log, err := os.Create(path)
	require.NoError(b.t, err)
	defer log.Close()
	b.settings.System.Logger = new(zerolog.New(log))
	defer func() { b.settings.System.Logger = nil }()
	n, err := b.start(nothing, "-sql", url, "-log", "warn")
	require.NoError(b.t, err)
	require.NoError(b.t, n.Stop(b.t.Context()))
	text, err := os.ReadFile(path)
	require.NoError(b.t, err)
	return strings.Contains(string(text), "never with this SQL database")
}

func nothing(*troupe.Node) error { return nil }

// checkJoins checks which nodes can join a cluster whose -sql database is url. Nodes with the same
// database or with none are accepted. A node that uses other is refused, or fails its readiness
// check if it joined through a member without a database.
func (b *beside) checkJoins(url, other string) {
	t := b.t
	join := func(args ...string) (*troupe.Node, error) {
		n, err := b.start(nothing, args...)
		require.NoError(t, err)
		up := make(chan struct{})
		n.Cluster().Up().Notify(func() { close(up) })
		select {
		case <-up:
			return n, nil
		case <-n.Context().Done():
			return nil, errors.Join(errors.New("the node has ended"), n.Stop(t.Context()))
		}
	}
	first, err := join("-sql", url)
	require.NoError(t, err)
	seed := first.Cluster().Self().Addr
	_, err = join("-sql", other, "-seeds", seed)
	require.ErrorIs(t, err, cluster.ErrIncompatible)
	require.ErrorContains(t, err, "troupe.sql")
	_, err = join("-sql", url, "-seeds", seed)
	require.NoError(t, err)
	without, err := join("-seeds", seed)
	require.NoError(t, err, "a rolling update can add -sql")

	stray, err := join("-sql", other, "-seeds", without.Cluster().Self().Addr)
	require.NoError(t, err)
	require.Eventually(t, func() bool {
		err := stray.Ready()
		return err != nil && strings.Contains(err.Error(), "-sql")
	}, time.Minute, 50*time.Millisecond, "a node with another database has joined through a member without one")
}
