package management

import (
	"net/http"
	"sync"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/ops/adminapi"
)

const maxAskCycles = 100

// askCycleLog keeps the latest asks that failed because actors would have waited for each other.
type askCycleLog struct {
	sys  *actor.System
	mu   sync.Mutex
	ring ring[adminapi.AskCycle]
}

// askCycleLogOf returns the askCycleLog of sys. The first call creates the log and starts
// recording.
func askCycleLogOf(sys *actor.System) (*askCycleLog, error) {
	return actor.Extension(sys, func(sys *actor.System) (*askCycleLog, error) {
		c := &askCycleLog{sys: sys, ring: ring[adminapi.AskCycle]{max: maxAskCycles}}
		return c, actor.Subscribe[actor.CallCycle](sys, sys.NewRef("/management/ask-cycles", c))
	})
}

func (c *askCycleLog) Deliver(event any, _ actor.PID) error {
	if e, ok := event.(actor.CallCycle); ok {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.ring.add(adminapi.AskCycle{Time: c.sys.Clock().Now().UTC(), Way: e.Way})
	}
	return nil
}

func (c *askCycleLog) list(w http.ResponseWriter, _ *http.Request) {
	c.mu.Lock()
	cycles := c.ring.latest(maxAskCycles)
	c.mu.Unlock() // before the write, so that a slow client can't block Deliver
	writeJSON(w, http.StatusOK, adminapi.AskCycles{AskCycles: cycles})
}
