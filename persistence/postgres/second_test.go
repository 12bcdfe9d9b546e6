package postgres_test

import (
	"context"
	"database/sql"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/testing/pgtest"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
)

// beside is the journal that package troupe gives a projection whose entities have a journal of their own.
type beside struct {
	persistence.ReadJournal
	node persistence.ReadJournal
}

func (b beside) EntityAndNodeJournal() (entities, node persistence.ReadJournal) {
	return b.ReadJournal, b.node
}

func TestProgressOfASecondJournalStaysWhereItIs(t *testing.T) {
	t.Parallel()
	url := pgtest.Database(t)
	node, own := newCounter(t, url, "shop"), newCounter(t, url, "carts")
	own.add(3)
	// catchUp runs a projection until it has caught up, and returns how many events it has handled.
	catchUp := func(name string, journal persistence.ReadJournal) uint64 {
		target := projection.InTransaction(node.db, func(context.Context, *sql.Tx, []projection.Event) error { return nil })
		p, err := actor.SpawnTyped(node.sys, "", func() actor.Receiver[projection.Command] {
			return projection.New(projection.Config{Name: name, Journal: journal, Filter: persistence.Filter{Kind: "cart"}, Target: target})
		})
		require.NoError(t, err)
		status := node.ask(p, projection.CatchUp{})
		require.NoError(t, actor.GracefulStop(t.Context(), p))
		return status.Handled
	}
	require.Zero(t, catchUp("missed", node.store))
	require.EqualValues(t, 3, catchUp("named", own.store))

	own.add(1)
	for name, want := range map[string]uint64{"missed": 4, "named": 1, "new": 4} {
		require.Equal(t, want, catchUp(name, beside{own.store, node.store}), name)
		require.Zero(t, catchUp(name, beside{own.store, node.store}), name)
	}
	const names = "SELECT string_agg(name, ' ' ORDER BY name) FROM "
	require.Equal(t, "missed new", scalar[string](t, node.db, names+"shop.projection"))
	require.Equal(t, "named", scalar[string](t, node.db, names+"carts.projection"))
}
