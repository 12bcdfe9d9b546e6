package records

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/testkit"
)

// Database is the place in which the service stores its data. Other services may share it.
type Database struct {
	Driver     persistence.Driver
	URL, Owner string
}

// Write stores the records that [Check] expects.
func Write(t *testing.T, db Database) {
	t.Run("fields", func(t *testing.T) { writeFields(t, db) })
	t.Run("feed", func(t *testing.T) { writeFeed(t, db) })
	t.Run("tags", func(t *testing.T) { writeTags(t, db) })
}

// Check requires that the records that [Write] has stored take effect. It changes them, so it can run only
// once on the same data.
func Check(t *testing.T, db Database) {
	t.Run("fields of an entity type", func(t *testing.T) { checkFields(t, db, asEntity) })
	t.Run("fields of a singleton", func(t *testing.T) { checkFields(t, db, asSingleton) })
	t.Run("history of a feed", func(t *testing.T) { checkHistory(t, db) })
	t.Run("positions under two names", func(t *testing.T) { checkPositions(t, db) })
	t.Run("tags of deleted events", func(t *testing.T) { checkDeletedTags(t, db) })
	t.Run("tag of a hold", func(t *testing.T) { checkHoldTag(t, db) })
	t.Run("tag of a projection without a hold", func(t *testing.T) { checkWaivedTag(t, db) })
}

const (
	serviceName = "kiosk"
	// patience limits each wait. It passes only if something hangs.
	patience = 2 * time.Minute
)

// run starts the service as a cluster of one node, calls use, and stops the node. It returns the error of
// the start, or that of use.
func (db Database) run(t *testing.T, setup func(*troupe.Node) error, use func(context.Context, persistence.Store) error) error {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	settings := troupe.Settings{Store: troupe.StoreSettings{URL: db.URL, Owner: db.Owner}}
	settings.Cluster.Listen, settings.Management.Listen = "127.0.0.1:0", troupe.None
	settings.System.Logger = slog.New(slog.DiscardHandler)
	settings.Sharding.Shards = 2
	n, err := troupe.Start(ctx, serviceName, troupe.Options{Settings: &settings, Loaded: true, Drivers: []persistence.Driver{db.Driver}},
		func(n *troupe.Node) error {
			return errors.Join(n.Register(troupe.Named[add]("kiosk.Add.v1")), setup(n))
		})
	if err != nil {
		return err
	}
	defer func() { require.NoError(t, n.Stop(ctx)) }()
	return use(ctx, n.Backend().Store)
}

// add is the command of all entities. It is answered with the entity's total after the change.
type add struct {
	actor.Returns[int]
	Amount int // zero only reads the total
	Tags   []string
	Erases bool
}

// tally is the state of all entities.
type tally struct{ Total int }

// counter is a durable state.
type counter struct {
	persistence.StateEffects[tally]
}

func (b counter) Decide(s tally, c add) persistence.Effect[tally, tally] {
	switch {
	case c.Erases:
		return persistence.Reply(b.Delete(), c, 0)
	case c.Amount == 0:
		return persistence.Reply(b.None(), c, s.Total)
	}
	return persistence.Reply(b.Persist(tally{s.Total + c.Amount}).Tag(c.Tags...), c, s.Total+c.Amount)
}

// startCounters declares an entity type whose entities are counters.
func startCounters(n *troupe.Node, name string) (*troupe.Entities[add], error) {
	if err := n.Register(troupe.Named[tally]("kiosk.Tally.v1")); err != nil {
		return nil, err
	}
	return troupe.DurableState(n, name, counter{})
}

func ask(ctx context.Context, t *testing.T, ref actor.Ref[add], c add) int {
	t.Helper()
	total, err := actor.Ask(ctx, ref, c)
	require.NoError(t, err)
	return total
}

// await waits until holds returns true.
func await(t *testing.T, failure string, holds func() bool) {
	t.Helper()
	testkit.Eventually(t, patience, func() error {
		if !holds() {
			return errors.New(failure)
		}
		return nil
	})
}
