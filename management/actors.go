package management

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"sort"
	"strings"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/ops/adminapi"
	"github.com/troupe-go/troupe/internal/ops/inspection"
	"github.com/troupe-go/troupe/management/internal/sched"
)

func actorOf(a actor.ActorInfo) adminapi.Actor {
	return adminapi.Actor{
		Path: a.Path, Depth: a.Depth, Waiting: a.Waiting, OldestSeconds: a.Oldest.Seconds(), Busy: a.Busy, Processed: a.Processed,
		Restarts: a.Restarts,
	}
}

// ranks maps each value of the sort parameter to the statistic by which it sorts actors, highest
// first.
var ranks = map[string]func(actor.ActorInfo) uint64{
	"waiting":   func(a actor.ActorInfo) uint64 { return uint64(a.Waiting) },
	"oldest":    func(a actor.ActorInfo) uint64 { return uint64(a.Oldest) },
	"processed": func(a actor.ActorInfo) uint64 { return a.Processed },
	"restarts":  func(a actor.ActorInfo) uint64 { return uint64(a.Restarts) },
}

// selection collects one page of the actors that match a request's filter during a walk of the
// actor tree. It never holds more than one page, however many actors there are.
type selection struct {
	under         string // root path of the subtree to list; empty for all actors
	depth         int    // number of tree levels to list; 0 for no limit
	offset, limit int
	rank          func(actor.ActorInfo) uint64 // sort key; nil lists the actors in tree order

	total int
	page  []actor.ActorInfo
	// children[i] is the number of children of the actor page[i]. It is filled only if the actors
	// are listed in tree order.
	children []int
	// ancestors holds, for each ancestor of the actor being visited, the ancestor's index in page, or
	// -1 if it isn't on the page.
	ancestors []int
}

func selectionOf(q url.Values) (*selection, error) {
	s := &selection{under: strings.TrimSuffix(q.Get("under"), "/")}
	var errs [3]error
	s.depth, errs[0] = intParam(q, "depth", 0, 0, 1<<20)
	s.offset, errs[1] = intParam(q, "offset", 0, 0, 1<<30)
	s.limit, errs[2] = intParam(q, "limit", pageSize, 1, maxPage)
	if err := errors.Join(errs[:]...); err != nil {
		return nil, err
	}
	by := q.Get("sort")
	s.rank = ranks[by]
	if by != "" && s.rank == nil {
		return nil, fmt.Errorf("sort is %q: choose waiting, oldest, processed or restarts", by)
	}
	if s.rank != nil && s.offset > 0 {
		return nil, errors.New("offset works only when actors are listed in tree order: leave sort out")
	}
	return s, nil
}

func (s *selection) matches(a actor.ActorInfo) bool {
	below, ok := strings.CutPrefix(a.Path, s.under)
	if !ok || s.under != "" && below != "" && below[0] != '/' {
		return false
	}
	levels := strings.Count(below, "/")
	if s.under != "" {
		levels++
	}
	return s.depth == 0 || levels <= s.depth
}

// see adds actor a to the selection if it matches the filter, and counts it as a child of its
// parent. It must be called for every actor, in depth-first order.
func (s *selection) see(a actor.ActorInfo) {
	s.ancestors = s.ancestors[:a.Depth]
	if a.Depth > 0 && s.ancestors[a.Depth-1] >= 0 {
		s.children[s.ancestors[a.Depth-1]]++
	}
	before, place := len(s.page), -1
	if s.matches(a) {
		s.add(a)
	}
	if s.rank == nil && len(s.page) > before {
		place = before
		s.children = append(s.children, 0)
	}
	s.ancestors = append(s.ancestors, place)
}

func (s *selection) add(a actor.ActorInfo) {
	s.total++
	switch {
	case s.rank != nil:
		at := sort.Search(len(s.page), func(i int) bool { return s.rank(s.page[i]) < s.rank(a) })
		if at < s.limit {
			s.page = slices.Insert(s.page, at, a)
			s.page = s.page[:min(len(s.page), s.limit)]
		}
	case s.total > s.offset && len(s.page) < s.limit:
		s.page = append(s.page, a)
	}
}

const actorsPath = "/api/v1/actors/"

type actorsHandler struct {
	sys   *actor.System
	tree  *walker
	peers *peers
}

// list responds with one page of the actor tree or, if the request has a sort parameter, with the
// actors that rank highest.
func (h actorsHandler) list(w http.ResponseWriter, r *http.Request) {
	s, err := selectionOf(r.URL.Query())
	if err != nil {
		writeError(w, r, http.StatusBadRequest, err.Error())
		return
	}
	h.tree.each(r.Context(), s.see)
	if r.Context().Err() != nil {
		return // the client has disconnected
	}
	body := adminapi.Actors{Actors: []adminapi.Actor{}, Total: s.total}
	for i, a := range s.page {
		b := actorOf(a)
		if s.rank == nil {
			b.Children = s.children[i]
		}
		body.Actors = append(body.Actors, b)
	}
	if end := s.offset + len(s.page); s.rank == nil && len(s.page) > 0 && end < s.total {
		body.Next = end
	}
	writeJSON(w, http.StatusOK, body)
}

// inspectTimeout is how long an actor may take to answer an inspection.
const inspectTimeout = 2 * time.Second

// inspect responds with the statistics of the actor named in the path, and the state that its
// Inspect method returns.
func (h actorsHandler) inspect(w http.ResponseWriter, r *http.Request) {
	if h.forwardToHost(w, r) {
		return
	}
	ctx, cancel := sched.WithTimeout(r.Context(), h.sys, inspectTimeout)
	defer cancel()
	ref := actorAt(h.sys, "/"+pathRest(r))
	i, err := actor.Inspect(ctx, ref)
	if i.Path == "" { // no inspection; with a path, err concerns only the state
		status, text := http.StatusGatewayTimeout, explainBusy(ref, err)
		if errors.Is(err, actor.ErrStopped) {
			status = http.StatusNotFound
		}
		writeError(w, r, status, text)
		return
	}
	body := adminapi.Inspection{
		Actor: actorOf(i.ActorInfo), Type: i.Type, Stashed: i.Stashed, Timers: i.Timers,
		Watching: i.Watching, Watchers: i.Watchers, Behaviours: i.Behaviours,
	}
	// The actor may have returned a part of itself that has an Inspect method too.
	if err == nil && strings.TrimPrefix(fmt.Sprintf("%T", i.State), "*") != strings.TrimPrefix(i.Type, "*") {
		i.State, err = inspection.ApplyAll(i.State)
	}
	switch {
	case err != nil || i.State == nil:
	case r.FormValue("partial") == "true":
		body.State, body.StateNotes = render(i.State, maxState)
	default:
		body.State, err = encodeState(i.State)
	}
	if err != nil {
		body.StateError = err.Error()
	}
	writeJSON(w, http.StatusOK, body)
}

// forwardToHost forwards an inspection request to another node if its path is an entity ref
// (/sharding/TYPE/ID) and that node hosts the entity. A request that already names a node isn't
// forwarded. forwardToHost reports whether it has written the response.
func (h actorsHandler) forwardToHost(w http.ResponseWriter, r *http.Request) bool {
	path := "/" + pathRest(r)
	typ, id, ok := adminapi.ParseEntityName(path)
	region := regionNamed(h.sys, typ)
	if !ok || region == nil || !strings.HasPrefix(path, entityRefRoot) || r.FormValue("node") != "" {
		return false
	}
	if _, runsHere := entityActor(h.sys, region, id); runsHere {
		return false
	}
	host, err := hostOfEntity(r.Context(), h.sys, region, id)
	if err != nil || host == "" || host == h.peers.cl.Self().Addr {
		return false
	}
	r.Form.Set("node", host)
	h.peers.forward(w, r, host, actorsPath+url.PathEscape(pathRest(r)))
	return true
}

// explainBusy returns the text of err. If the actor ref is busy, it appends that fact and the
// number of queued messages, which may explain a timeout.
func explainBusy(ref actor.PID, err error) string {
	if waiting, busy, _ := ref.Pending(); busy {
		return fmt.Sprintf("%v: the actor is busy, and %d messages wait", err, waiting)
	}
	return err.Error()
}

// stopTimeout is how long a stop request waits for the actor to terminate before it responds.
const stopTimeout = 2 * time.Second

// stop stops the application actor or the entity named in the request's URL, if it runs on this
// node. It refuses to stop the runtime's own actors.
func (h actorsHandler) stop(w http.ResponseWriter, r *http.Request) {
	path := "/" + pathRest(r)
	ref := actorAt(h.sys, path)
	_, isEntity := parseEntityPath(ref.Path())
	_, _, runs := ref.Pending()
	switch {
	case !strings.EqualFold(r.FormValue("operation"), "stop"):
		writeError(w, r, http.StatusBadRequest, "operation not supported: choose Stop")
	case !strings.HasPrefix(path, "/user/") && !strings.HasPrefix(path, entityRefRoot) && !isEntity:
		writeError(w, r, http.StatusForbidden, "only actors below /user can be stopped, and entities: the runtime needs the others")
	case !runs:
		writeError(w, r, http.StatusNotFound, "there is no actor "+path+", or it has failed and waits for its restart")
	default:
		stopActor(w, r, h.sys, ref, path)
	}
}

// stopActor stops the actor ref and waits up to stopTimeout for it to terminate. The response
// refers to the actor as name, and states whether it has stopped or is still stopping.
func stopActor(w http.ResponseWriter, r *http.Request, sys *actor.System, ref actor.PID, name string) {
	sys.StopActor(ref)
	ctx, cancel := sched.WithTimeout(context.WithoutCancel(r.Context()), sys, stopTimeout)
	defer cancel()
	if err := actor.AwaitTermination(ctx, ref); err != nil {
		writeJSON(w, http.StatusOK, adminapi.Message{Message: "Stopping " + name + " after the message that it is handling"})
		return
	}
	writeJSON(w, http.StatusOK, adminapi.Message{Message: "Stopped " + name})
}
