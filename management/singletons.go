package management

import (
	"net/http"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/ops/adminapi"
	"github.com/troupe-go/troupe/management/internal/sched"
)

// instancesTimeout is how long a request waits for other nodes to report where the singletons run.
const instancesTimeout = 2 * time.Second

type singletonsHandler struct{ sys *actor.System }

// list responds with the singletons that are configured on this node, and the node on which each
// instance currently runs.
func (h singletonsHandler) list(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := sched.WithTimeout(r.Context(), h.sys, instancesTimeout)
	defer cancel()
	body := adminapi.Singletons{Singletons: []adminapi.Singleton{}}
	for _, i := range component.Singletons(ctx, h.sys) {
		s := adminapi.Singleton{Name: i.Name, Role: i.Role, Node: i.Node.Addr}
		if !i.Epoch.IsZero() {
			s.Epoch = i.Epoch.String()
		}
		body.Singletons = append(body.Singletons, s)
	}
	writeJSON(w, http.StatusOK, body)
}
