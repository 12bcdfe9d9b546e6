package postgres_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/testing/pgtest"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/persistencetest"
	"github.com/troupe-go/troupe/persistence/postgres"
	"github.com/troupe-go/troupe/persistence/repair"
)

func TestRepairer(t *testing.T) {
	next := schemas(t, pgtest.Database(t), postgres.Config{Repair: true})
	persistencetest.Repairer(t, func(t testing.TB) repair.Store { return next(t) })
}

func TestNobodyElseMayUseAJournalInRepair(t *testing.T) {
	url, head := pgtest.Database(t), persistence.Head{Highest: 1, DeletedTo: 1}
	s, err := postgres.Open(t.Context(), url, postgres.Config{Owner: "shop"})
	require.NoError(t, err)
	require.ErrorContains(t, s.SetHead(t.Context(), "x", head), "set Config.Repair")
	_, err = postgres.Open(t.Context(), url, postgres.Config{Repair: true})
	require.ErrorIs(t, err, persistence.ErrUnavailable)
	require.ErrorContains(t, err, "other processes use the journal")
	require.NoError(t, s.Close())
	s, err = postgres.Open(t.Context(), url, postgres.Config{Repair: true})
	require.NoError(t, err)
	require.NoError(t, s.SetHead(t.Context(), "x", head))
	_, err = s.Claim(t.Context(), "x", head.Fence)
	require.NoError(t, err, "it needn't know the owner")
	require.NoError(t, s.Close())
}

func TestAnImportIsAtomic(t *testing.T) {
	s, ctx := open(t, pgtest.Database(t), postgres.Config{}), t.Context()
	events := append(persistencetest.Events("a", owner, 1, 2), persistencetest.Events("b", owner, 2, 2)...)
	require.ErrorIs(t, s.Import(ctx, events), persistence.ErrConflict)
	require.NoError(t, s.Import(ctx, events[:2]), "the refused import has stored nothing")
	require.NoError(t, s.Append(ctx, "a", owner, persistencetest.Events("a", owner, 3, 3)))
}
