package management

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/internal/ops/adminapi"
	"github.com/troupe-go/troupe/management/internal/health"
	"github.com/troupe-go/troupe/management/internal/sched"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
)

const (
	projectionsPath = "/api/v1/projections"
	// statusTimeout is the total time that one request waits for this node's projections, feeds or
	// couriers to reply.
	statusTimeout = 2 * time.Second
)

type projectionsHandler struct {
	cl    *cluster.Cluster
	peers *peers
}

// list responds with the projections of all nodes. If the request has a node parameter, it has
// already been routed to that node, and list reports only the local projections.
func (h projectionsHandler) list(w http.ResponseWriter, r *http.Request) {
	if r.FormValue("node") != "" {
		writeJSON(w, http.StatusOK, adminapi.Projections{Projections: h.local(r.Context()), Unasked: []adminapi.NodeError{}})
		return
	}
	writeJSON(w, http.StatusOK, h.all(r.Context()))
}

func (h projectionsHandler) local(ctx context.Context) []adminapi.Projection {
	ctx, cancel := sched.WithTimeout(ctx, h.cl.System(), statusTimeout)
	defer cancel()
	all := []adminapi.Projection{}
	for _, p := range projection.Running(h.cl.System()) {
		s, err := actor.Ask(ctx, p.Ref, projection.GetStatus{})
		all = append(all, h.statusOf(p, s, err))
	}
	return all
}

func (h projectionsHandler) statusOf(p projection.Instance, s projection.Status, err error) adminapi.Projection {
	if err != nil { // fall back to the last known status
		s = p.Status
	}
	b := adminapi.Projection{
		Name: p.Name, Node: h.cl.Self().Addr, Path: p.Ref.Path(), Paused: s.Paused, Offset: s.Offset.String(),
		BehindSeconds: s.Behind.Seconds(), Handled: s.Handled, Skipped: s.Skipped, Trouble: s.Trouble,
		Stopped: s.Stopped, Missed: s.Missed, FailingID: s.Failing.ID, FailingSeq: s.Failing.Seq,
	}
	b.Temporary = s.Failing.ID != "" && (s.Temporary || health.Of(h.cl).Latest().InOutageOrRollout(h.cl.Members()))
	if err != nil {
		b.Trouble = err.Error()
	}
	return b
}

func (h projectionsHandler) all(ctx context.Context) adminapi.Projections {
	answers, unasked := askMembers[adminapi.Projections](ctx, h.peers, projectionsPath)
	body := adminapi.Projections{Projections: []adminapi.Projection{}, Unasked: unasked}
	for _, answer := range answers {
		body.Projections = append(body.Projections, answer.Projections...)
	}
	slices.SortStableFunc(body.Projections, func(a, b adminapi.Projection) int { return cmp.Compare(a.Name, b.Name) })
	return body
}

// change pauses, resumes or rewinds a projection, or skips an event. If the request names no node,
// change forwards it to the node that runs the projection.
func (h projectionsHandler) change(w http.ResponseWriter, r *http.Request) {
	command, err := changeOf(r)
	if err != nil {
		writeError(w, r, http.StatusBadRequest, err.Error())
		return
	}
	name := pathRest(r)
	if r.FormValue("node") == "" {
		node, status, err := h.nodeOf(r.Context(), name)
		if err != nil {
			writeError(w, r, status, err.Error())
			return
		}
		r.Form.Set("node", node)
		h.peers.forward(w, r, node, projectionsPath+"/"+url.PathEscape(name))
		return
	}
	for _, p := range projection.Running(h.cl.System()) {
		if p.Name == name {
			h.command(w, r, p, command)
			return
		}
	}
	writeError(w, r, http.StatusNotFound, "no projection ["+name+"] runs on "+h.cl.Self().Addr)
}

// command sends a command to a projection of this node, and answers with the new status.
func (h projectionsHandler) command(w http.ResponseWriter, r *http.Request, p projection.Instance, c actor.Request[projection.Status]) {
	ctx, cancel := sched.WithTimeout(r.Context(), h.cl.System(), statusTimeout)
	defer cancel()
	s, err := actor.Ask(ctx, p.Ref, c)
	if err != nil && ctx.Err() == nil && !errors.Is(err, actor.ErrTimeout) {
		writeError(w, r, http.StatusConflict, err.Error())
		return
	}
	if err != nil {
		writeError(w, r, http.StatusGatewayTimeout,
			fmt.Sprintf("%s has got the command, but hasn't carried it out yet; it first finishes its batch: %v", p.Name, err))
		return
	}
	writeJSON(w, http.StatusOK, h.statusOf(p, s, nil))
}

// nodeOf returns the address of the node that runs the projection name. If no node or several nodes
// run it, nodeOf returns an HTTP status code and an error.
func (h projectionsHandler) nodeOf(ctx context.Context, name string) (node string, status int, err error) {
	all := h.all(ctx)
	found := slices.DeleteFunc(all.Projections, func(p adminapi.Projection) bool { return p.Name != name })
	switch {
	case len(found) == 1:
		return found[0].Node, 0, nil
	case len(found) > 1:
		return "", http.StatusConflict,
			fmt.Errorf("%s runs on several nodes, such as %s and %s: choose one with node=", name, found[0].Node, found[1].Node)
	case len(all.Unasked) > 0:
		return "", http.StatusNotFound, fmt.Errorf("no projection [%s] found, but not all nodes have answered: %s", name, all.Unasked[0].Error)
	}
	return "", http.StatusNotFound, fmt.Errorf("no projection [%s] runs", name)
}

// changeOf converts r's operation parameter to the corresponding projection command.
func changeOf(r *http.Request) (actor.Request[projection.Status], error) {
	switch strings.ToLower(r.FormValue("operation")) {
	case "pause":
		return projection.Pause{}, nil
	case "resume":
		return projection.Resume{}, nil
	case "rewind":
		at, err := persistence.ParseOffset(r.FormValue("after"))
		return projection.Rewind{After: at}, err
	case "skip": // require id and seq, so that a repeated request can't skip another event
		seq, err := strconv.ParseUint(r.FormValue("seq"), 10, 64)
		if err != nil || r.FormValue("id") == "" {
			return nil, errors.New("name the failing event with id= and seq=, such as id=cart/17 and seq=4")
		}
		return projection.Skip{At: persistence.Position{ID: r.FormValue("id"), Seq: seq}}, nil
	}
	return nil, errors.New("operation not supported: choose Pause, Resume or Rewind, or Skip for a failing event")
}
