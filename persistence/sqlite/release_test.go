package sqlite_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/internal/purge/purgetest"
	"github.com/troupe-go/troupe/persistence/sqlite"
)

// reopening returns an empty store, and a function that closes it and opens its file again.
func reopening(t *testing.T) (*sqlite.Store, func() *sqlite.Store) {
	path := file(t)
	s := open(t, path, sqlite.Config{})
	return s, func() *sqlite.Store {
		require.NoError(t, s.Close())
		return open(t, path, sqlite.Config{})
	}
}

func TestOnlyUnusedHeadsAreRemoved(t *testing.T) {
	s, reopen := reopening(t)
	purgetest.Releases(t, s, func() purgetest.Store { return reopen() })
}

func TestTheStampOutlivesRemovedHeads(t *testing.T) {
	s, reopen := reopening(t)
	purgetest.Stamp(t, s, func() persistence.DurableStore { return reopen() })
}
