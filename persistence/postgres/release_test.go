package postgres_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/testing/pgtest"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/internal/purge/purgetest"
	"github.com/troupe-go/troupe/persistence/postgres"
)

// reopening returns an empty store, and a function that closes it and opens its database again.
func reopening(t *testing.T) (*postgres.Store, func() *postgres.Store) {
	url := pgtest.Database(t)
	s := open(t, url, postgres.Config{})
	return s, func() *postgres.Store {
		require.NoError(t, s.Close())
		return open(t, url, postgres.Config{})
	}
}

func TestOnlyUnusedHeadsAreRemoved(t *testing.T) {
	t.Parallel()
	s, reopen := reopening(t)
	purgetest.Releases(t, s, func() purgetest.Store { return reopen() })
}

func TestTheStampOutlivesRemovedHeads(t *testing.T) {
	t.Parallel()
	s, reopen := reopening(t)
	purgetest.Stamp(t, s, func() persistence.DurableStore { return reopen() })
}
