package management

import (
	"net/http"
	"strings"

	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/ops/adminapi"
)

type membersHandler struct{ cl *cluster.Cluster }

func (h membersHandler) list(w http.ResponseWriter, _ *http.Request) {
	v := h.cl.State()
	body := adminapi.Members{
		SelfNode: nodeName(h.cl, v.Self.Addr), Zone: v.Zone(), Members: []adminapi.Member{}, Unreachable: []adminapi.Unreachable{},
		OldestPerRole: map[string]string{},
	}
	for _, x := range v.Members() {
		body.Members = append(body.Members, memberOf(h.cl, x))
		for _, role := range x.Roles {
			if oldest, ok := v.Oldest(role); ok {
				body.OldestPerRole[role] = nodeName(h.cl, oldest.Addr)
			}
		}
	}
	for _, z := range v.Zones() {
		other := adminapi.Zone{Zone: z.Name, Unreachable: z.Unreachable, Members: []adminapi.Member{}}
		for _, x := range z.State.Members() {
			other.Members = append(other.Members, memberOf(h.cl, x))
		}
		body.OtherZones = append(body.OtherZones, other)
	}
	for _, u := range h.cl.Unreachable() {
		observed := adminapi.Unreachable{Node: nodeName(h.cl, u.Member.Addr), ObservedBy: []string{}}
		for _, by := range u.By {
			observed.ObservedBy = append(observed.ObservedBy, nodeName(h.cl, by.Addr))
		}
		body.Unreachable = append(body.Unreachable, observed)
	}
	if leader, ok := v.Leader(); ok {
		body.Leader = nodeName(h.cl, leader.Addr)
	}
	if oldest, ok := v.Oldest(""); ok {
		body.Oldest = nodeName(h.cl, oldest.Addr)
	}
	writeJSON(w, http.StatusOK, body)
}

func (h membersHandler) get(w http.ResponseWriter, r *http.Request) {
	address := pathRest(r)
	x, ok := findMember(h.cl, address)
	if !ok {
		writeError(w, r, http.StatusNotFound, "Member ["+address+"] not found")
		return
	}
	writeJSON(w, http.StatusOK, memberOf(h.cl, x))
}

func (h membersHandler) join(w http.ResponseWriter, r *http.Request) {
	address := addressOf(r.FormValue("address"))
	if err := h.cl.Join(address); err != nil {
		writeError(w, r, http.StatusBadRequest, err.Error())
		return
	}
	writeJSON(w, http.StatusOK, adminapi.Message{Message: "Joining " + address})
}

func (h membersHandler) leave(w http.ResponseWriter, r *http.Request) { h.operate(w, r, "leave") }

func (h membersHandler) change(w http.ResponseWriter, r *http.Request) {
	h.operate(w, r, r.FormValue("operation"))
}

// operate asks the member named in the request's URL to leave the cluster if operation is "leave",
// or downs it if operation is "down". It responds without waiting for the member's removal.
func (h membersHandler) operate(w http.ResponseWriter, r *http.Request, operation string) {
	address := pathRest(r)
	x, ok := findMember(h.cl, address)
	if !ok {
		writeError(w, r, http.StatusNotFound, "Member ["+address+"] not found")
		return
	}
	var err error
	done := ""
	switch strings.ToLower(operation) {
	case "leave":
		done, err = "Leaving ", h.cl.RequestLeave(x.Addr)
	case "down":
		done, err = "Downing ", h.cl.Down(x.Addr)
	default:
		writeError(w, r, http.StatusBadRequest, "Operation not supported: choose Leave or Down")
		return
	}
	if err != nil {
		writeError(w, r, http.StatusConflict, err.Error())
		return
	}
	writeJSON(w, http.StatusOK, adminapi.Message{Message: done + nodeName(h.cl, x.Addr)})
}

// changeCluster prepares the whole cluster for shutdown, or forgets another zone, depending on the
// request's operation parameter.
func (h membersHandler) changeCluster(w http.ResponseWriter, r *http.Request) {
	var err error
	done := ""
	switch strings.ToLower(r.FormValue("operation")) {
	case "prepare-for-full-shutdown":
		done, err = "Preparing for full cluster shutdown", h.cl.PrepareForShutdown()
	case "forget-zone":
		zone := r.FormValue("zone")
		done, err = "Forgetting zone ["+zone+"]", h.cl.ForgetZone(zone)
	default:
		writeError(w, r, http.StatusBadRequest, "Operation not supported: choose Prepare-for-full-shutdown or Forget-zone")
		return
	}
	if err != nil {
		writeError(w, r, http.StatusConflict, err.Error())
		return
	}
	writeJSON(w, http.StatusOK, adminapi.Message{Message: done})
}

// seedNodes responds with the members through which a new node can join. A node can only join
// members of its own zone, so the returned node names include the zone.
func (h membersHandler) seedNodes(w http.ResponseWriter, _ *http.Request) {
	name := func(addr string) string { return "troupe://" + h.cl.Scope() + "@" + addr }
	body := adminapi.Seeds{SelfNode: name(h.cl.Self().Addr), SeedNodes: []adminapi.Seed{}}
	for _, x := range h.cl.Members() {
		if x.Status == membership.Up || x.Status == membership.WeaklyUp || x.Status == membership.Joining {
			body.SeedNodes = append(body.SeedNodes, adminapi.Seed{Node: name(x.Addr), NodeUID: x.UID, Status: statusName(x.Status), Roles: roles(x)})
		}
	}
	writeJSON(w, http.StatusOK, body)
}
