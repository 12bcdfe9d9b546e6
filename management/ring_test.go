package management

import (
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
)

// lockProbe is a response writer that notes whether mu is unlocked when the body is written.
type lockProbe struct {
	http.ResponseWriter
	mu       *sync.Mutex
	unlocked bool
}

func (p *lockProbe) Write(b []byte) (int, error) {
	p.unlocked = p.mu.TryLock()
	if p.unlocked {
		p.mu.Unlock()
	}
	return p.ResponseWriter.Write(b)
}

// Actors wait while their entries are recorded, so a client that reads slowly must not hold the lock.
func TestNoBufferIsLockedWhileItsResponseIsWritten(t *testing.T) {
	events, turns, cycles := &eventHistory{}, &slowTurnLog{}, &askCycleLog{}
	for name, buffer := range map[string]struct {
		mu   *sync.Mutex
		list http.HandlerFunc
	}{"events": {&events.mu, events.list}, "slow turns": {&turns.mu, turns.list}, "ask cycles": {&cycles.mu, cycles.list}} {
		t.Run(name, func(t *testing.T) {
			w := &lockProbe{ResponseWriter: httptest.NewRecorder(), mu: buffer.mu}
			buffer.list(w, httptest.NewRequest(http.MethodGet, "/", nil))
			require.True(t, w.unlocked)
		})
	}
}
