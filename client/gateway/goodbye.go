package gateway

import (
	"math"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/client/internal/core"
)

// goodbye sends the client to another gateway. The waiting publications go first: a client ignores publications after
// the goodbye, because those could arrive after newer publications from the next gateway.
func (s *session) goodbye() {
	s.mu.Lock()
	handshaking := s.pingEvery == 0
	s.mu.Unlock()
	if handshaking {
		s.redirected.Store(true)
		s.conn.Close(errClosed)
		return
	}
	s.drainSubscriptions(math.MaxInt)
}

// drainSubscriptions flushes the subscriptions repeatedly, while each flush leaves fewer publications than the flush
// before. Then drainSubscriptions redirects the client.
func (s *session) drainSubscriptions(before int) {
	afterFlush(s.subscriptionTunnels(), func() {
		waiting := 0
		for _, pid := range s.subscriptionTunnels() {
			queued, _, _ := pid.Pending()
			waiting += queued
		}
		if 0 < waiting && waiting < before {
			s.drainSubscriptions(waiting)
		} else {
			s.redirect()
		}
	})
}

// redirect says goodbye, and reports whether this call was the first. Publications that still wait become dead letters.
// The client answers with a goodbye, after which the client sends nothing more.
func (s *session) redirect() (first bool) {
	if s.redirected.Swap(true) {
		return false
	}
	for _, pid := range s.subscriptionTunnels() {
		s.gateway.sys.StopActor(pid)
	}
	s.send(core.Frame{Kind: core.Goodbye})
	return true
}

func (s *session) subscriptionTunnels() []actor.PID {
	s.mu.Lock()
	defer s.mu.Unlock()
	return byKey(s.subscriptions)
}
