package management

import (
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/internal/ops/adminapi"
)

// eventHistory keeps the latest events of the cluster, as this node has seen them.
//
// It records each event in the turn of the cluster's actor that publishes it. An actor of its own
// could fall behind, or be stopped with events in its mailbox, and the diagnostics that a downed
// node writes during its shutdown would then lack the events that explain its end.
type eventHistory struct {
	cl   *cluster.Cluster
	mu   sync.Mutex
	ring ring[adminapi.RecordedEvent]
}

// historyOf returns the eventHistory of cl. The first call creates the history and starts
// recording.
func historyOf(cl *cluster.Cluster) (*eventHistory, error) {
	return actor.Extension(cl.System(), func(sys *actor.System) (*eventHistory, error) {
		h := &eventHistory{cl: cl}
		ref := sys.NewRef("/management/events", h)
		cl.Subscribe(ref)
		return h, actor.Subscribe[downing.Decision](sys, ref)
	})
}

// Deliver records the events of a [cluster.Change], or a [downing.Decision]. The cluster's actor
// waits for it, so it must not block.
func (h *eventHistory) Deliver(message any, _ actor.PID) error {
	switch m := message.(type) {
	case cluster.Change:
		for _, event := range m.Events {
			h.add(eventOf(h.cl, event))
		}
	case downing.Decision:
		h.add(adminapi.Event{Type: "DowningDecision", Text: m.String()})
	}
	return nil
}

func (h *eventHistory) add(e adminapi.Event) {
	now := h.cl.System().Clock().Now()
	h.mu.Lock()
	defer h.mu.Unlock()
	h.ring.add(adminapi.RecordedEvent{Time: now.UTC(), Event: e})
}

// failureEvents are the events in which a member became unreachable or was downed.
type failureEvents []adminapi.RecordedEvent

func (h *eventHistory) failures() failureEvents {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.DeleteFunc(h.ring.latest(maxRing), func(e adminapi.RecordedEvent) bool {
		return e.Member == nil || e.Type != "UnreachableMember" && e.Type != "MemberDowned"
	})
}

// Messages are lost from the moment of a failure, which is some seconds before it is noticed, until the
// member's work has moved and the messages that waited for it have been given up.
const (
	lostBeforeFailure = 10 * time.Second
	lostAfterFailure  = time.Minute
)

// around returns the address of the member whose failure is nearest to the time at which a message was
// lost, or "" if no failure is near enough to explain the loss.
func (all failureEvents) around(lost time.Time) (addr string) {
	nearest := lostAfterFailure
	for _, e := range all {
		if after := lost.Sub(e.Time); after >= -lostBeforeFailure && after.Abs() <= nearest {
			addr, nearest = addressOf(e.Member.Node), after.Abs()
		}
	}
	return addr
}

func (h *eventHistory) list(w http.ResponseWriter, r *http.Request) {
	limit, err := intParam(r.URL.Query(), "limit", pageSize, 1, maxPage)
	if err != nil {
		writeError(w, r, http.StatusBadRequest, err.Error())
		return
	}
	h.mu.Lock()
	events := h.ring.latest(limit)
	h.mu.Unlock() // before the write, so that a slow client can't block the cluster's actor
	writeJSON(w, http.StatusOK, adminapi.EventHistory{Events: events})
}
