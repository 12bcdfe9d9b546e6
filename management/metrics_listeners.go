package management

import (
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/ops/connserver"
	"github.com/troupe-go/troupe/internal/ops/httpserver"
)

// ofListeners adds the metrics of the listeners that the program has passed to ServeConns.
func (m *metrics) ofListeners(sys *actor.System) {
	var open, limit, refused, failures []Sample
	for _, server := range connserver.All(sys) {
		s := server.Stats()
		labels := []string{"listener", s.Name}
		open = append(open, Sample{float64(s.Open), labels})
		if s.Limit != httpserver.Unlimited {
			limit = append(limit, Sample{float64(s.Limit), labels})
		}
		refused = append(refused, Sample{float64(s.Refused), labels})
		failures = append(failures, Sample{float64(s.AcceptFailures), labels})
	}
	m.gauge("listener_connections", "Open connections of a listener of ServeConns, by its address.", open...)
	m.gauge("listener_connections_limit", "Limit on the open connections of a listener.", limit...)
	m.counter("listener_refused_connections_total", "Connections that a listener closed at once because it was at its limit.", refused...)
	m.counter("listener_accept_failures_total", "Failed attempts to accept a connection, for example for lack of file descriptors.", failures...)
}
