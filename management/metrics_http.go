package management

import (
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/ops/httpserver"
)

func (m *metrics) ofHTTP(sys *actor.System) {
	var connections, connectionsMax, requests, requestsMax, streams, evicted, refused []Sample
	for _, port := range component.All[*httpserver.Port](sys) {
		s := port.Stats()
		add := func(to *[]Sample, n int) {
			if n != httpserver.Unlimited {
				*to = append(*to, Sample{float64(n), []string{"port", s.Name}})
			}
		}
		add(&connections, s.Connections)
		add(&connectionsMax, s.Limits.Connections)
		add(&requests, s.Requests)
		add(&requestsMax, s.Limits.Requests)
		add(&streams, s.Streams)
		evicted = append(evicted, Sample{float64(s.Evicted), []string{"port", s.Name}})
		for why, n := range s.Refused {
			refused = append(refused, Sample{float64(n), []string{"port", s.Name, "reason", httpserver.Refusal(why).String()}})
		}
	}
	m.gauge("http_connections", "Open connections of an HTTP port: service or management.", connections...)
	m.gauge("http_connections_limit", "Limit on open HTTP connections.", connectionsMax...)
	m.gauge("http_open_requests", "HTTP requests in progress, excluding streams and probes.", requests...)
	m.gauge("http_open_requests_limit", "Limit on HTTP requests in progress.", requestsMax...)
	m.gauge("http_open_streams", "Open HTTP streams and WebSockets.", streams...)
	m.counter("http_evicted_connections_total", "Idle connections that were closed to make room for new connections.", evicted...)
	m.counter("http_refused_requests_total", "HTTP requests that were refused at a limit: connections, requests, streams or memory.",
		refused...)
}
