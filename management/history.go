package management

import (
	"net/http"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/ops/adminapi"
)

// eventHistory keeps the latest events of the cluster, as this node has seen them.
type eventHistory struct {
	mu   sync.Mutex
	ring ring[adminapi.RecordedEvent]
}

// historyOf returns the eventHistory of sys, creating it on first use. The responder actor adds the
// cluster events to it.
func historyOf(sys *actor.System) (*eventHistory, error) {
	return actor.Extension(sys, func(*actor.System) (*eventHistory, error) { return &eventHistory{}, nil })
}

func (h *eventHistory) add(now time.Time, e adminapi.Event) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.ring.add(adminapi.RecordedEvent{Time: now.UTC(), Event: e})
}

func (h *eventHistory) list(w http.ResponseWriter, r *http.Request) {
	limit, err := intParam(r.URL.Query(), "limit", pageSize, 1, maxPage)
	if err != nil {
		writeError(w, r, http.StatusBadRequest, err.Error())
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	writeJSON(w, http.StatusOK, adminapi.EventHistory{Events: h.ring.latest(limit)})
}
