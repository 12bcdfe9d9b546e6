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
)

func actorOf(a actor.ActorInfo) adminapi.Actor {
	return adminapi.Actor{
		Path: a.Path, Depth: a.Depth, Waiting: a.Waiting, OldestSeconds: a.Oldest.Seconds(), Busy: a.Busy, Processed: a.Processed,
		Restarts: a.Restarts,
	}
}

// ranks are the figures by which actors can be sorted, highest first.
var ranks = map[string]func(actor.ActorInfo) uint64{
	"waiting":   func(a actor.ActorInfo) uint64 { return uint64(a.Waiting) },
	"oldest":    func(a actor.ActorInfo) uint64 { return uint64(a.Oldest) },
	"processed": func(a actor.ActorInfo) uint64 { return a.Processed },
	"restarts":  func(a actor.ActorInfo) uint64 { return uint64(a.Restarts) },
}

// selection collects one page of the actors that a request is about. However many actors
// there are, it holds no more than a page.
type selection struct {
	under         string // path of the topmost actor; empty: all
	depth         int    // number of levels; 0: all
	offset, limit int
	rank          func(actor.ActorInfo) uint64 // nil: in the order of the tree

	total    int
	page     []actor.ActorInfo
	children []int // of those on the page, in the order of the tree
	above    []int // the places on the page of the current actor's ancestors; -1: not there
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
		return nil, errors.New("offset needs the order of the tree: leave sort out")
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

// see takes the next actor of the tree.
func (s *selection) see(a actor.ActorInfo) {
	s.above = s.above[:a.Depth]
	if a.Depth > 0 && s.above[a.Depth-1] >= 0 {
		s.children[s.above[a.Depth-1]]++
	}
	before, place := len(s.page), -1
	if s.matches(a) {
		s.add(a)
	}
	if s.rank == nil && len(s.page) > before {
		place = before
		s.children = append(s.children, 0)
	}
	s.above = append(s.above, place)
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

// list answers with a page of the tree, or with those that rank highest.
func (h actorsHandler) list(w http.ResponseWriter, r *http.Request) {
	s, err := selectionOf(r.URL.Query())
	if err != nil {
		writeError(w, r, http.StatusBadRequest, err.Error())
		return
	}
	h.tree.each(r.Context(), s.see)
	if r.Context().Err() != nil {
		return // the client has gone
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

// inspect answers with what one actor says about itself.
func (h actorsHandler) inspect(w http.ResponseWriter, r *http.Request) {
	if h.forwardToHost(w, r) {
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), inspectTimeout)
	defer cancel()
	ref := actorAt(h.sys, "/"+pathRest(r))
	i, err := actor.Inspect(ctx, ref)
	if i.Path == "" { // otherwise, the error is about its state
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

// forwardToHost passes a request about the ref to an entity on to the entity's host, unless the request names a node. It reports
// whether it has answered.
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
	host, err := hostOfEntity(r.Context(), region, id)
	if err != nil || host == "" || host == h.peers.cl.Self().Addr {
		return false
	}
	r.Form.Set("node", host)
	h.peers.forward(w, r, host, actorsPath+url.PathEscape(pathRest(r)))
	return true
}

// explainBusy adds to an error what keeps an actor from answering.
func explainBusy(ref actor.PID, err error) string {
	if waiting, busy, _ := ref.Pending(); busy {
		return fmt.Sprintf("%v: the actor is busy, and %d messages wait", err, waiting)
	}
	return err.Error()
}

// stopTimeout is how long the answer to a stop waits for the actor's end.
const stopTimeout = 2 * time.Second

// stop stops an actor of the program, or an entity.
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

// stopActor stops an actor, and waits a moment for its end.
func stopActor(w http.ResponseWriter, r *http.Request, sys *actor.System, ref actor.PID, name string) {
	sys.StopActor(ref)
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), stopTimeout)
	defer cancel()
	if err := actor.AwaitTermination(ctx, ref); err != nil {
		writeJSON(w, http.StatusOK, adminapi.Message{Message: "Stopping " + name + " after the message that it is handling"})
		return
	}
	writeJSON(w, http.StatusOK, adminapi.Message{Message: "Stopped " + name})
}
