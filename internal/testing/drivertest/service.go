package drivertest

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/persistence/reminder"
)

// add serves both as the command that increments a counter and as the resulting event.
type add struct {
	actor.Returns[int]
	By int
}

type counter struct{ persistence.Effects[int, add] }

func (c counter) Decide(sum int, command any) persistence.Effect[int, add] {
	if a, ok := command.(add); ok {
		return persistence.Reply(c.Persist(a), a, sum+a.By)
	}
	return persistence.Reply(c.None(), reminder.Delivery{}, reminder.Done{})
}

func (counter) Evolve(sum int, a add) int { return sum + a.By }

// node is a running node of a service with counters, their reminders, and a table of their events.
type node struct {
	*troupe.Node
	counters  *troupe.Entities[any]
	reminders *reminder.Service[any]
	table     actor.Ref[projection.Command]

	stop  func()
	ended chan error
}

func (n *node) setup(node *troupe.Node) (err error) {
	n.Node = node
	if err := n.Register(troupe.Named[add]("test.Add.v1")); err != nil {
		return err
	}
	if n.reminders, err = troupe.Reminders[any](node, "counter", nil, reminder.Config[any]{Workers: 1}); err != nil {
		return err
	}
	if n.counters, err = troupe.EventSourced(node, "counter", counter{}); err != nil {
		return err
	}
	if _, err := n.Backend().DB.Exec("CREATE TABLE IF NOT EXISTS added (seq BIGINT)"); err != nil {
		return err
	}
	n.table, err = troupe.SQLProjection(node, "added", n.counters, func(ctx context.Context, tx *sql.Tx, events []projection.Event) error {
		for _, e := range events {
			if _, err := tx.ExecContext(ctx, "INSERT INTO added VALUES ($1)", int64(e.Seq)); err != nil {
				return err
			}
		}
		return nil
	})
	return err
}

// start starts a node with the store at url and waits until it is Up. If the node stops first,
// start returns the cause as an error.
func start(t *testing.T, driver persistence.Driver, url, owner string, args ...string) (*node, error) {
	ctx, cancel := context.WithCancel(t.Context())
	n, up, done := &node{ended: make(chan error, 1)}, make(chan struct{}), make(chan struct{})
	n.stop = func() { cancel(); <-done }
	t.Cleanup(n.stop)
	o := troupe.Options{
		Drivers: []persistence.Driver{driver}, Settings: &troupe.Settings{Store: troupe.StoreSettings{Owner: owner}},
		Args: append([]string{"-data", url, "-listen", "127.0.0.1:0", "-management", "none", "-log", "fatal"}, args...),
	}
	go func() {
		defer close(done)
		n.ended <- troupe.Run(ctx, "test", o, func(node *troupe.Node) error {
			return errors.Join(n.setup(node), node.OnUp(func(context.Context) error { close(up); return nil }))
		})
	}()
	select {
	case <-up:
		return n, nil
	case err := <-n.ended:
		return nil, fmt.Errorf("the node has ended: %w", err)
	case <-time.After(2 * time.Minute):
		return nil, errors.New("the node is in no cluster after two minutes")
	}
}

// Service tests driver with a complete service: the data must survive a change of cluster, and
// other clusters must not be able to damage it. url and other must name two empty stores.
func Service(t *testing.T, driver persistence.Driver, url, other string) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	increment := func(n *node, id string) (int, error) { return actor.Ask(ctx, n.counters.Ref(id), add{By: 1}) }
	require.True(t, driver.Accepts(url))
	first, err := start(t, driver, url, "")
	require.NoError(t, err)
	_, err = increment(first, "a")
	require.NoError(t, err)
	require.NoError(t, first.reminders.Set(ctx, reminder.Reminder{Entity: "a", Name: "later", At: time.Now().Add(time.Hour)}))
	seed := first.Cluster().Self().Addr

	_, err = start(t, driver, url, "", "-seeds", seed)
	require.ErrorContains(t, err, "-take-over-from test@127.0.0.1:0", "a node with other seeds")
	_, err = start(t, driver, other, "", "-seeds", seed)
	require.ErrorIs(t, err, cluster.ErrIncompatible, "a node with another store")

	// A second cluster with the same owner name doesn't notice the first, and fences it. The first
	// must stop instead of running on with failing writes.
	second, err := start(t, WithoutLeases{driver}, url, "")
	require.NoError(t, err)
	_, err = increment(second, "a")
	require.NoError(t, err)
	_, err = increment(first, "a")
	require.Error(t, err)
	require.ErrorContains(t, <-first.ended, "newer than this one")

	third, err := start(t, driver, url, "successor", "-take-over-from", "test@127.0.0.1:0")
	require.NoError(t, err)
	_, err = increment(second, "a")
	require.Error(t, err)
	require.True(t, persistence.IsOwned(<-second.ended))

	sum, err := increment(third, "a")
	require.NoError(t, err)
	require.Equal(t, 3, sum)
	_, err = actor.Ask(ctx, third.table, projection.WaitFor{At: persistence.Position{ID: "counter/a", Seq: 3}})
	require.NoError(t, err)
	var rows int
	require.NoError(t, third.Backend().DB.QueryRow("SELECT count(*) FROM added").Scan(&rows))
	require.Equal(t, 3, rows)
	reminders, err := third.reminders.List(ctx, "a")
	require.NoError(t, err)
	require.Len(t, reminders, 1)
	third.stop()
	require.NoError(t, <-third.ended)
}
