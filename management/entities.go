package management

import (
	"net/http"
	"net/url"
	"strings"

	"github.com/troupe-go/troupe/cluster"
)

const entitiesPath = "/api/v1/entities/"

// entitiesHandler stops entities and sends messages to them, on whichever node they run.
type entitiesHandler struct {
	cl       *cluster.Cluster
	peers    *peers
	messages messagesHandler
}

// change stops the entity named in the request's URL if the request has operation=stop. If there is
// no operation parameter, it sends the client's message to the entity and responds with the reply.
func (h entitiesHandler) change(w http.ResponseWriter, r *http.Request) {
	switch operation := r.FormValue("operation"); {
	case !r.Form.Has("operation"):
		h.messages.askEntity(w, r)
	case strings.EqualFold(operation, "stop"):
		h.stop(w, r)
	default:
		writeError(w, r, http.StatusBadRequest, "operation not supported: choose Stop, or leave it out to send a message")
	}
}

func (h entitiesHandler) stop(w http.ResponseWriter, r *http.Request) {
	sys := h.cl.System()
	region, id := entityOf(w, r, sys)
	if region == nil {
		return
	}
	place, name := region.Locate(id), "entity "+id+" of "+region.Name()
	if place.Shard < 0 {
		writeError(w, r, http.StatusBadRequest, place.Why)
		return
	}
	if ref, ok := entityActor(sys, region, id); ok {
		stopActor(w, r, sys, ref, name)
		return
	}
	if r.FormValue("node") != "" { // don't forward it again, which could create a loop
		writeError(w, r, http.StatusNotFound, name+" doesn't run on "+h.cl.Self().Addr)
		return
	}
	node, err := hostOfShard(r.Context(), sys, region, place.Shard)
	if err != nil {
		writeError(w, r, http.StatusServiceUnavailable, err.Error())
		return
	}
	if node == "" {
		writeError(w, r, http.StatusNotFound, name+" doesn't run: its shard has no host")
		return
	}
	r.Form.Set("node", node)
	h.peers.forward(w, r, node, entitiesPath+url.PathEscape(region.Name())+"/"+url.PathEscape(id))
}
