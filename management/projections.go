package management

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
)

type (
	projectionBody struct {
		Name          string  `json:"name"`
		Node          string  `json:"node"`
		Path          string  `json:"path"` // of its actor
		Paused        bool    `json:"paused"`
		Offset        string  `json:"offset"`
		BehindSeconds float64 `json:"behindSeconds"`
		Handled       uint64  `json:"handled"`
		Skipped       uint64  `json:"skipped"`
		Trouble       string  `json:"trouble,omitempty"` // why it doesn't get on, or doesn't answer
		Stopped       bool    `json:"stopped,omitempty"` // it waits for an operator
		Missed        uint64  `json:"missed,omitempty"`
		FailingID     string  `json:"failingId,omitempty"`
		FailingSeq    uint64  `json:"failingSeq,omitempty"`
	}
	unaskedBody struct {
		Node  string `json:"node"`
		Error string `json:"error"`
	}
	projectionsBody struct {
		Projections []projectionBody `json:"projections"`
		Unasked     []unaskedBody    `json:"unasked"` // nodes that didn't answer
	}
)

const (
	projectionsPath = "/api/v1/projections"
	// statusWithin is how long the projections of a node may take to answer together.
	statusWithin = 2 * time.Second
)

// projections answers with the projections of all nodes, or with those of this one if the
// request names a node: other nodes have been asked instead of this one by then.
func (m *manager) projections(w http.ResponseWriter, r *http.Request) {
	if r.FormValue("node") != "" {
		answer(w, http.StatusOK, projectionsBody{m.ownProjections(r.Context()), []unaskedBody{}})
		return
	}
	answer(w, http.StatusOK, m.allProjections(r.Context()))
}

func (m *manager) ownProjections(ctx context.Context) []projectionBody {
	ctx, cancel := context.WithTimeout(ctx, statusWithin)
	defer cancel()
	all := []projectionBody{}
	for _, p := range projection.Running(m.cl.System()) {
		s, err := actor.Ask(ctx, p.Ref, projection.GetStatus{})
		all = append(all, m.projectionBody(p, s, err))
	}
	return all
}

func (m *manager) projectionBody(p projection.Instance, s projection.Status, err error) projectionBody {
	if err != nil { // what was last known is better than nothing
		s = p.Status
	}
	b := projectionBody{
		Name: p.Name, Node: m.cl.Self().Addr, Path: p.Ref.Path(), Paused: s.Paused, Offset: s.Offset.String(),
		BehindSeconds: s.Behind.Seconds(), Handled: s.Handled, Skipped: s.Skipped, Trouble: s.Trouble,
		Stopped: s.Stopped, Missed: s.Missed, FailingID: s.Failing.ID, FailingSeq: s.Failing.Seq,
	}
	if err != nil {
		b.Trouble = err.Error()
	}
	return b
}

// allProjections asks all members, 100 at a time.
func (m *manager) allProjections(ctx context.Context) projectionsBody {
	body := projectionsBody{[]projectionBody{}, []unaskedBody{}}
	for page := range slices.Chunk(m.cl.Members(), pageSize) {
		found, errs := make([]projectionsBody, len(page)), make([]error, len(page))
		var asked sync.WaitGroup
		for i, x := range page {
			asked.Go(func() { found[i], errs[i] = m.projectionsOf(ctx, x) })
		}
		asked.Wait()
		for i, x := range page {
			body.Projections = append(body.Projections, found[i].Projections...)
			if errs[i] != nil {
				body.Unasked = append(body.Unasked, unaskedBody{x.Addr, errs[i].Error()})
			}
		}
	}
	slices.SortStableFunc(body.Projections, func(a, b projectionBody) int { return cmp.Compare(a.Name, b.Name) })
	return body
}

func (m *manager) projectionsOf(ctx context.Context, x membership.Member) (body projectionsBody, err error) {
	r, err := m.ask(ctx, x.Addr, question{projectionsPath, url.Values{"node": {x.Addr}}.Encode()})
	if err == nil && r.Status != http.StatusOK {
		err = fmt.Errorf("%s answers %d; does it run an older version?", x.Addr, r.Status)
	}
	if err == nil {
		err = json.Unmarshal(r.Body, &body)
	}
	return body, err
}

// changeProjection pauses, resumes or rewinds a projection, or skips an event. Without a node in the
// request, it first finds out where the projection runs.
func (m *manager) changeProjection(w http.ResponseWriter, r *http.Request) {
	command, err := changeOf(r)
	if err != nil {
		refuse(w, r, http.StatusBadRequest, err.Error())
		return
	}
	name := rest(r)
	if r.FormValue("node") == "" {
		node, status, err := m.nodeOf(r.Context(), name)
		if err != nil {
			refuse(w, r, status, err.Error())
			return
		}
		r.Form.Set("node", node)
		m.forward(w, r, node, projectionsPath+"/"+url.PathEscape(name))
		return
	}
	for _, p := range projection.Running(m.cl.System()) {
		if p.Name == name {
			m.command(w, r, p, command)
			return
		}
	}
	refuse(w, r, http.StatusNotFound, "no projection ["+name+"] runs on "+m.cl.Self().Addr)
}

// command sends a command to a projection of this node, and answers with the new status.
func (m *manager) command(w http.ResponseWriter, r *http.Request, p projection.Instance, c actor.Request[projection.Status]) {
	ctx, cancel := context.WithTimeout(r.Context(), statusWithin)
	defer cancel()
	s, err := actor.Ask(ctx, p.Ref, c)
	if err != nil && ctx.Err() == nil && !errors.Is(err, actor.ErrTimeout) {
		refuse(w, r, http.StatusConflict, err.Error())
		return
	}
	if err != nil {
		refuse(w, r, http.StatusGatewayTimeout, fmt.Sprintf("%s has got the command, but hasn't carried it out yet; it first finishes its batch: %v", p.Name, err))
		return
	}
	answer(w, http.StatusOK, m.projectionBody(p, s, nil))
}

// nodeOf returns the only node that runs a projection, or the status of the refusal.
func (m *manager) nodeOf(ctx context.Context, name string) (node string, status int, err error) {
	all := m.allProjections(ctx)
	found := slices.DeleteFunc(all.Projections, func(p projectionBody) bool { return p.Name != name })
	switch {
	case len(found) == 1:
		return found[0].Node, 0, nil
	case len(found) > 1:
		return "", http.StatusConflict, fmt.Errorf("%s runs on several nodes, such as %s and %s: choose one with node=", name, found[0].Node, found[1].Node)
	case len(all.Unasked) > 0:
		return "", http.StatusNotFound, fmt.Errorf("no projection [%s] found, but not all nodes have answered: %s", name, all.Unasked[0].Error)
	}
	return "", http.StatusNotFound, fmt.Errorf("no projection [%s] runs", name)
}

// changeOf returns the command for the operation of a request.
func changeOf(r *http.Request) (actor.Request[projection.Status], error) {
	switch strings.ToLower(r.FormValue("operation")) {
	case "pause":
		return projection.Pause{}, nil
	case "resume":
		return projection.Resume{}, nil
	case "rewind":
		at, err := persistence.ParseOffset(r.FormValue("after"))
		return projection.Rewind{After: at}, err
	case "skip": // the event is named, so that a repeated request can't skip another one
		seq, err := strconv.ParseUint(r.FormValue("seq"), 10, 64)
		if err != nil || r.FormValue("id") == "" {
			return nil, errors.New("name the failing event with id= and seq=, such as id=cart/17 and seq=4")
		}
		return projection.Skip{At: persistence.Position{ID: r.FormValue("id"), Seq: seq}}, nil
	}
	return nil, errors.New("operation not supported: choose Pause, Resume or Rewind, or Skip for a failing event")
}
