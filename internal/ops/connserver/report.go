package connserver

import "github.com/troupe-go/troupe/actor"

// Clients can cause the problems in this file at any rate, so each cause is logged about once a
// minute. The field "unlogged" counts the lines that were left out since the previous one.

func (s *Server) reportRefusal() {
	s.mu.Lock()
	s.refused++
	s.mu.Unlock()
	if due, unlogged := s.logged.Take(s.sys.Clock().Now(), "limit", "", ""); due {
		s.sys.Log().Warn().Str("listener", s.name).Int("limit", s.cfg.Limit).Int("unlogged", unlogged).
			Msg("a listener is at its limit, and closes new connections; raise ConnsConfig.ConnectionsMax, or add nodes")
	}
}

func (s *Server) reportAcceptFailure(err error) {
	s.mu.Lock()
	s.acceptFailures++
	s.mu.Unlock()
	if due, unlogged := s.logged.Take(s.sys.Clock().Now(), "accept", "", err.Error()); due {
		s.sys.Log().Warn().Str("listener", s.name).Err(err).Int("unlogged", unlogged).
			Msg("a listener can't accept connections, and keeps trying; " +
				"if file descriptors have run out, raise their limit or lower ConnsConfig.ConnectionsMax")
	}
}

func (s *Server) reportPanic(p *actor.PanicError) {
	if due, unlogged := s.logged.Take(s.sys.Clock().Now(), "panic", "", p.Error()); due {
		s.sys.Log().Error().Str("listener", s.name).Err(p).Bytes("stack", p.Stack).Int("unlogged", unlogged).
			Msg("the handler of a connection has panicked, so that connection is closed")
	}
}

// Stats holds the limit, the load and the counters of a [Server].
type Stats struct {
	// Name is the listener's address. A number follows it if several listeners report one address.
	Name string
	// Limit is the maximum of Open, or httpserver.Unlimited.
	Limit int
	// Open is the number of connections whose handlers are running.
	Open int
	// Refused is the number of connections that were closed because of the limit.
	Refused uint64
	// AcceptFailures is the number of failed calls of the listener's Accept.
	AcceptFailures uint64
}

// Stats returns the server's current statistics.
func (s *Server) Stats() Stats {
	s.mu.Lock()
	defer s.mu.Unlock()
	return Stats{Name: s.name, Limit: s.cfg.Limit, Open: s.open.Len(), Refused: s.refused, AcceptFailures: s.acceptFailures}
}
