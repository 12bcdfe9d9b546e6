package cql

import (
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/persistence/storekit"
)

// counters holds the statistics of a session's calls.
type counters struct {
	calls, retries, failures atomic.Uint64
	microseconds             atomic.Int64
}

// Stats returns the statistics of the session's requests and servers.
func (s *Session) Stats() storekit.Stats {
	c := &s.counters
	stats := storekit.Stats{
		Requests: c.calls.Load(), Retries: c.retries.Load(), Failures: c.failures.Load(),
		RequestSeconds: float64(c.microseconds.Load()) * time.Microsecond.Seconds(),
	}
	for _, host := range s.driver.GetHosts() {
		if _, avoided := s.coordinators.avoided.Load(host.HostID()); avoided || !host.IsUp() {
			stats.ServersDown++
		} else {
			stats.ServersUp++
		}
	}
	return stats
}
