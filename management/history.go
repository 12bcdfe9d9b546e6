package management

import (
	"net/http"
	"sync"
	"time"

	"github.com/troupe-go/troupe/cluster"
)

type (
	pastEventBody struct {
		Time time.Time `json:"time"`
		eventBody
	}
	pastEventsBody struct {
		// Events are the latest, newest first. The first one ever is the state in which the
		// node's management found the cluster.
		Events []pastEventBody `json:"events"`
	}
)

// past keeps the latest events of the cluster, as this node has seen them.
type past struct {
	mu   sync.Mutex
	ring ring[pastEventBody]
}

func (p *past) add(now time.Time, m *manager, c cluster.Change) {
	for _, e := range c.Events {
		p.keep(now, m.eventBody(e))
	}
}

func (p *past) keep(now time.Time, e eventBody) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.ring.add(pastEventBody{now.UTC(), e})
}

func (m *manager) pastEvents(w http.ResponseWriter, r *http.Request) {
	limit, err := number(r.URL.Query(), "limit", pageSize, 1, pageMax)
	if err != nil {
		refuse(w, r, http.StatusBadRequest, err.Error())
		return
	}
	m.past.mu.Lock()
	defer m.past.mu.Unlock()
	answer(w, http.StatusOK, pastEventsBody{m.past.ring.latest(limit)})
}
