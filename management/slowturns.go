package management

import (
	"net/http"
	"sync"
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/ops/adminapi"
)

const (
	maxSlowTurns = 100
	maxStack     = 8 << 10 // maximum size of a recorded stack trace, in bytes
)

// slowTurnLog records the latest [actor.SlowTurn] events, which report actors that took too long to
// handle a message.
type slowTurnLog struct {
	sys   *actor.System
	total atomic.Uint64 // number of slow turns since recording started
	mu    sync.Mutex
	ring  ring[adminapi.SlowTurn]
}

// slowTurnLogOf returns the slowTurnLog of sys. The first call creates the log and starts
// recording.
func slowTurnLogOf(sys *actor.System) (*slowTurnLog, error) {
	return actor.Extension(sys, func(sys *actor.System) (*slowTurnLog, error) {
		s := &slowTurnLog{sys: sys, ring: ring[adminapi.SlowTurn]{max: maxSlowTurns}}
		return s, actor.Subscribe[actor.SlowTurn](sys, sys.NewRef("/management/slow-turns", s))
	})
}

func (s *slowTurnLog) Deliver(event any, _ actor.PID) error {
	if e, ok := event.(actor.SlowTurn); ok {
		s.total.Add(1)
		s.mu.Lock()
		defer s.mu.Unlock()
		s.ring.add(adminapi.SlowTurn{
			Time: s.sys.Clock().Now().UTC(), Actor: refName(e.Actor), Message: e.MessageType, For: e.For.String(),
			Stack: e.Stack[:min(len(e.Stack), maxStack)],
		})
	}
	return nil
}

func (s *slowTurnLog) list(w http.ResponseWriter, _ *http.Request) {
	s.mu.Lock()
	turns := s.ring.latest(maxSlowTurns)
	s.mu.Unlock() // before the write, so that a slow client can't block Deliver
	writeJSON(w, http.StatusOK, adminapi.SlowTurns{SlowTurns: turns})
}
