package management

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/actor/receptionist"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/internal/ops/adminapi"
	"github.com/troupe-go/troupe/internal/receptionist/directory"
	"github.com/troupe-go/troupe/management/internal/sched"
)

const (
	maxRefs             = 100
	receptionistTimeout = 2 * time.Second // how long to wait for the receptionist's reply
)

// lister returns a page of receptionist registrations. It is implemented by receptionist.Services
// and listTopics.
type lister func(ctx context.Context, sys *actor.System, after string, limit int) ([]receptionist.Registration, error)

// listTopics is the lister of the topics that have subscribers. A key is the topic's name and the Go
// type of its messages, separated by a space. Each topic's refs are the subscribers on this node, the
// subscribed entities and singletons, and one actor for each other node that has subscribers.
func listTopics(ctx context.Context, sys *actor.System, after string, limit int) (page []receptionist.Registration, err error) {
	listed, err := directory.List(ctx, sys, directory.Topic, after, limit)
	if err != nil {
		return nil, fmt.Errorf("list the topics: %w", err)
	}
	for _, l := range listed {
		page = append(page, receptionist.Registration(l))
	}
	return page, nil
}

type registrationsHandler struct{ cl *cluster.Cluster }

// page calls list to fetch the page of registrations that r requests. next is the "after" parameter
// for the following page, or "" on the last page. On failure, page writes an error response, and ok
// is false.
func (h registrationsHandler) page(w http.ResponseWriter, r *http.Request,
	list lister) (page []receptionist.Registration, next string, ok bool) {
	q := r.URL.Query()
	limit, err := intParam(q, "limit", pageSize, 1, pageSize)
	if err != nil {
		writeError(w, r, http.StatusBadRequest, err.Error())
		return nil, "", false
	}
	ctx, cancel := sched.WithTimeout(r.Context(), h.cl.System(), receptionistTimeout)
	defer cancel()
	page, err = list(ctx, h.cl.System(), q.Get("after"), limit+1)
	if err != nil {
		writeError(w, r, http.StatusGatewayTimeout, err.Error())
		return nil, "", false
	}
	if len(page) > limit {
		page = page[:limit]
		next = page[limit-1].Key
	}
	return page, next, true
}

// services responds with the services of the whole cluster, as known to this node's receptionist.
func (h registrationsHandler) services(w http.ResponseWriter, r *http.Request) {
	page, next, ok := h.page(w, r, receptionist.Services)
	if !ok {
		return
	}
	body := adminapi.Services{Services: []adminapi.Service{}, Next: next}
	for _, s := range page {
		body.Services = append(body.Services, adminapi.Service{Key: s.Key, Total: len(s.Refs), Actors: h.refNames(s.Refs)})
	}
	writeJSON(w, http.StatusOK, body)
}

func (h registrationsHandler) topics(w http.ResponseWriter, r *http.Request) {
	page, next, ok := h.page(w, r, listTopics)
	if !ok {
		return
	}
	body := adminapi.Topics{Topics: []adminapi.Topic{}, Next: next}
	for _, t := range page {
		nodes, here := []string{}, []actor.PID{}
		for _, ref := range t.Refs {
			if ref.IsLocal() {
				here = append(here, ref)
			} else if addr := ref.Location().Addr; !slices.Contains(nodes, addr) {
				nodes = append(nodes, addr)
			}
		}
		body.Topics = append(body.Topics, adminapi.Topic{Key: t.Key, Total: len(here), Subscribers: h.refNames(here), Nodes: nodes})
	}
	writeJSON(w, http.StatusOK, body)
}

// refNames returns the full names (node and path) of the first maxRefs refs.
func (h registrationsHandler) refNames(refs []actor.PID) []string {
	names := []string{}
	for _, ref := range refs[:min(len(refs), maxRefs)] {
		at := ref.Location()
		names = append(names, truncated(nodeName(h.cl, at.Addr)+at.Path))
	}
	return names
}
