package gateway

import (
	"math"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/client/internal/core"
)

// goodbye sends the queued publications to the client, and then redirects it to another gateway.
// The order matters: a client ignores publications that follow the Goodbye frame, because they
// could arrive after newer ones from its next gateway. Further calls do nothing.
func (s *session) goodbye() {
	s.mu.Lock()
	handshaking, again := s.heartbeat.every == 0, s.leaving
	s.leaving = true
	s.mu.Unlock()
	if again {
		return
	}
	if handshaking {
		s.redirected.Store(true)
		s.conn.Close(errClosed)
		return
	}
	s.drainSubscriptions(math.MaxInt)
}

// drainSubscriptions flushes the queued publications to the client, and then redirects it. New
// publications may arrive meanwhile, so it repeats the flush as long as the queue keeps shrinking.
// before is the number of publications left by the previous flush.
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

// redirect sends the Goodbye frame, which makes the client switch to another gateway. It returns
// false if that has already been done. Publications that are still queued become dead letters. The
// client replies with its own Goodbye as its last frame.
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
