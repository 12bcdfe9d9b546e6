package postgres_test

import (
	"fmt"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/testing/pgtest"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/persistencetest"
	"github.com/troupe-go/troupe/persistence/postgres"
)

// Behind a proxy, each transaction may run on a different server connection.
func TestTheJournalConformsThroughAProxyThatPoolsTransactions(t *testing.T) {
	t.Parallel()
	next := schemas(t, pgtest.Proxy(t, pgtest.Database(t)), postgres.Config{})
	persistencetest.Journal(t, func(t testing.TB) persistence.Journal { return next(t) })
}

// The number of writers that take over ids at the same time exceeds the pooler's connections.
func TestTakeoversNeedOneConnectionOfAPooler(t *testing.T) {
	t.Parallel()
	url := pgtest.Proxy(t, pgtest.Database(t))
	for epoch, node := owner, 0; node < 3; epoch, node = epoch.Next(), node+1 {
		s := open(t, url, postgres.Config{Writers: 8})
		var claims sync.WaitGroup
		for i := range 64 {
			claims.Go(func() {
				_, err := s.Claim(t.Context(), fmt.Sprint("cart/", i), epoch)
				assert.NoError(t, err)
			})
		}
		claims.Wait()
	}
}

func TestRepairSeesNodesAcrossAPooler(t *testing.T) {
	t.Parallel()
	direct := pgtest.Database(t)
	pooled := pgtest.Proxy(t, direct)
	for _, url := range []string{direct, pooled} {
		node := open(t, url, postgres.Config{})
		_, err := postgres.Open(t.Context(), pooled, postgres.Config{Repair: true})
		require.ErrorContains(t, err, "other processes use the journal")
		require.NoError(t, node.Close())
		until(t, "the pooler's idle connections don't count", func() bool {
			s, err := postgres.Open(t.Context(), pooled, postgres.Config{Repair: true})
			return err == nil && s.Close() == nil
		})
	}
}
