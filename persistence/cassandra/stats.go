package cassandra

import (
	"sync/atomic"

	"github.com/troupe-go/troupe/persistence/storekit"
)

// counters holds the store's statistics on appends and trimming.
type counters struct {
	appendsWaiting, appendsRunning atomic.Int64
	trimmed, trims, trimFailures   atomic.Uint64
}

// StoreStats implements [storekit.StatsProvider]. It doesn't contact the servers.
func (s *Store) StoreStats() storekit.Stats {
	stats, c := s.db.Stats(), &s.counters
	stats.Database = "cassandra"
	stats.ConnectFailures, stats.WritersTimedOut = s.failures.count.Load(), s.register.sealed.Load()
	stats.AppendsWaiting, stats.AppendsRunning = int(c.appendsWaiting.Load()), int(c.appendsRunning.Load())
	stats.Trimmed, stats.Trims, stats.TrimFailures = c.trimmed.Load(), c.trims.Load(), c.trimFailures.Load()
	return stats
}
