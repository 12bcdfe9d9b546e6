package management

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/ops/adminapi"
	"github.com/troupe-go/troupe/internal/readers/reading"
	"github.com/troupe-go/troupe/internal/sagas/permit"
	"github.com/troupe-go/troupe/management/internal/sched"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/saga"
)

const (
	sagasPath = "/api/v1/sagas"
	// sagaTimeout limits the duration of a request about sagas. It is shorter than the troupe
	// command's default timeout.
	sagaTimeout = 8 * time.Second
	// limitTimeout is how long a limit may take to report its use. It is well below forwardTimeout,
	// so that a node can still tell another one about its saga types and its other limits.
	limitTimeout = time.Second
)

type sagasHandler struct {
	cl         *cluster.Cluster
	peers      *peers
	showStates bool
	reads      chan struct{} // semaphore that limits concurrent Inspect calls on saga states
}

// sagaDuration returns how long a request about sagas may take.
func sagaDuration(url.Values) time.Duration { return sagaTimeout }

// types responds with the saga types and the limits of all nodes. If the request has a node
// parameter, it has already been routed to that node, and types reports only those that this node
// has declared.
func (h sagasHandler) types(w http.ResponseWriter, r *http.Request) {
	if r.FormValue("node") == "" {
		writeJSON(w, http.StatusOK, h.allTypes(r.Context()))
		return
	}
	body := adminapi.SagaTypes{Types: []adminapi.SagaType{}, Limits: h.limits(r.Context()), Unasked: []adminapi.NodeError{}}
	for _, t := range component.All[*saga.Type](h.cl.System()) {
		s := t.Stats()
		b := adminapi.SagaType{
			Name: t.Name(), Nodes: []string{h.cl.Self().Addr}, Parked: s.Parked, InMemory: s.InMemory, Overdue: s.Overdue,
			Started: s.Started, Completed: s.Completed, Compensated: s.Compensated, FailedAttempts: s.FailedAttempts,
		}
		if err := t.Err(); err != nil {
			b.Trouble = h.cl.Self().Addr + ": " + err.Error()
		}
		body.Types = append(body.Types, b)
	}
	writeJSON(w, http.StatusOK, body)
}

// limits asks the limits that this node has declared for their use, wherever they run. It asks all
// at once, so that one that doesn't answer takes no time from the others.
func (h sagasHandler) limits(ctx context.Context) []adminapi.SagaLimit {
	sys := h.cl.System()
	ctx, cancel := sched.WithTimeout(ctx, sys, limitTimeout)
	defer cancel()
	var limits []*saga.Limit
	for _, l := range permit.All(sys) {
		limits = append(limits, (*saga.Limit)(l))
	}
	all := make([]adminapi.SagaLimit, len(limits))
	sched.Each(sys, len(limits), func(i int) {
		s, err := limits[i].Status(ctx)
		all[i] = adminapi.SagaLimit{
			Name: limits[i].Name(), Total: s.Total, PerKey: s.PerKey, Starts: s.Starts, PeriodSeconds: s.Period.Seconds(),
			InUse: s.InUse, RecentStarts: s.RecentStarts, Waiting: s.Waiting, LongestWaitSeconds: s.LongestWait.Seconds(),
		}
		if err != nil {
			all[i].Trouble = err.Error()
		}
	})
	return all
}

// limitsIn returns the limits in the members' answers, sorted by name. Every member reports a limit's
// use in the whole cluster, so the result has the report of any one that has reached the limit.
func limitsIn(answers []adminapi.SagaTypes) []adminapi.SagaLimit {
	byName := map[string]adminapi.SagaLimit{}
	for _, answer := range answers {
		for _, l := range answer.Limits {
			if known, ok := byName[l.Name]; !ok || known.Trouble != "" {
				byName[l.Name] = l
			}
		}
	}
	return slices.SortedFunc(maps.Values(byName), func(a, b adminapi.SagaLimit) int { return cmp.Compare(a.Name, b.Name) })
}

// allTypes queries all members and combines their statistics for each saga type.
func (h sagasHandler) allTypes(ctx context.Context) adminapi.SagaTypes {
	answers, unasked := askMembers[adminapi.SagaTypes](ctx, h.peers, sagasPath)
	all := []adminapi.SagaType{}
	for _, answer := range answers {
		for _, t := range answer.Types {
			i, found := slices.BinarySearchFunc(all, t.Name, func(t adminapi.SagaType, name string) int { return cmp.Compare(t.Name, name) })
			if !found {
				all = slices.Insert(all, i, t)
				continue
			}
			sum := &all[i]
			sum.Nodes, sum.Trouble = append(sum.Nodes, t.Nodes...), cmp.Or(sum.Trouble, t.Trouble)
			sum.Parked = max(sum.Parked, t.Parked) // each node counts the parked sagas of the whole cluster
			sum.InMemory += t.InMemory
			sum.Overdue += t.Overdue
			sum.Started += t.Started
			sum.Completed += t.Completed
			sum.Compensated += t.Compensated
			sum.FailedAttempts += t.FailedAttempts
		}
	}
	return adminapi.SagaTypes{Types: all, Limits: limitsIn(answers), Unasked: unasked}
}

// get responds with a page of the sagas of the type named in the request's URL or, if the URL also
// contains a saga's id, with the details of that saga.
func (h sagasHandler) get(w http.ResponseWriter, r *http.Request) {
	h.serve(w, r, func(ctx context.Context, t *saga.Type, id string) (any, error) {
		if id == "" {
			return listSagas(ctx, t, r.Form)
		}
		return h.inspect(ctx, t, id)
	})
}

// change retries, compensates, cancels or deletes a saga, or skips its current step. It responds with
// the saga's status after the change.
func (h sagasHandler) change(w http.ResponseWriter, r *http.Request) {
	h.serve(w, r, func(ctx context.Context, t *saga.Type, id string) (_ any, err error) {
		switch operation := strings.ToLower(r.FormValue("operation")); {
		case id == "":
			err = badSagaRequest("name the saga: " + sagasPath + "/" + t.Name() + "/ID")
		case operation == "retry":
			err = t.Retry(ctx, id)
		case operation == "skip" && r.FormValue("step") == "":
			err = badSagaRequest("name the step at which the saga is parked with step=, so that a repeated request can't skip another step")
		case operation == "skip":
			err = t.SkipStep(ctx, id, r.FormValue("step"))
		case operation == "compensate":
			err = t.Compensate(ctx, id)
		case operation == "cancel":
			err = t.Cancel(ctx, id, cmp.Or(r.FormValue("reason"), "by an operator"))
		case operation == "delete":
			return adminapi.Saga{Type: t.Name(), ID: id, Status: adminapi.SagaDeleted}, t.Delete(ctx, id)
		default:
			err = badSagaRequest("operation not supported: choose Retry, Skip, Compensate, Cancel or Delete")
		}
		if err != nil {
			return nil, err
		}
		d, err := t.Inspect(ctx, id)
		switch {
		case errors.Is(err, saga.ErrNotFound): // the saga has finished, and its KeepFor period has expired
			return adminapi.Saga{Type: t.Name(), ID: id, Status: adminapi.SagaDeleted}, nil
		case err != nil:
			return nil, fmt.Errorf("the change is stored, but: %w", err)
		}
		return sagaOf(t, d.Info), nil
	})
}

// serve calls do with the saga type and id from r's path, and writes the result or error as the
// response. If this node hasn't started the saga type, serve forwards the request to a member that
// has.
func (h sagasHandler) serve(w http.ResponseWriter, r *http.Request, do func(ctx context.Context, t *saga.Type, id string) (any, error)) {
	name, id, _ := strings.Cut(pathRest(r), "/")
	types := component.All[*saga.Type](h.cl.System())
	i := slices.IndexFunc(types, func(t *saga.Type) bool { return t.Name() == name })
	if i < 0 {
		h.forward(w, r, name)
		return
	}
	ctx, cancel := sched.WithTimeout(r.Context(), h.cl.System(), sagaTimeout)
	defer cancel()
	body, err := do(ctx, types[i], id)
	_, bad := errors.AsType[badSagaRequest](err)
	switch {
	case err == nil:
		writeJSON(w, http.StatusOK, body)
	case bad || errors.Is(err, persistence.ErrInvalid):
		writeError(w, r, http.StatusBadRequest, err.Error())
	case errors.Is(err, saga.ErrNotFound):
		writeError(w, r, http.StatusNotFound, err.Error())
	case errors.Is(err, saga.ErrStatus):
		writeError(w, r, http.StatusConflict, err.Error())
	case isWrite(r) && ctx.Err() != nil:
		writeError(w, r, http.StatusGatewayTimeout, err.Error()+"; the change may or may not be stored, and the request can be repeated")
	case ctx.Err() != nil || errors.Is(err, actor.ErrTimeout):
		writeError(w, r, http.StatusGatewayTimeout, err.Error())
	default:
		writeError(w, r, http.StatusBadGateway, err.Error())
	}
}

type badSagaRequest string

func (e badSagaRequest) Error() string { return string(e) }

// forward forwards r to a member that has started the saga type name. It responds with 404 if there
// is no such member, or if r has a node parameter and so is meant for this node only.
func (h sagasHandler) forward(w http.ResponseWriter, r *http.Request, name string) {
	if r.FormValue("node") != "" {
		writeError(w, r, http.StatusNotFound, fmt.Sprintf("%s hasn't started the sagas %.80q", h.cl.Self().Addr, name))
		return
	}
	all, known := h.allTypes(r.Context()), []string{}
	for _, t := range all.Types {
		if t.Name == name && len(t.Nodes) > 0 {
			r.Form.Set("node", t.Nodes[0])
			h.peers.forward(w, r, t.Nodes[0], sagasPath+"/"+url.PathEscape(pathRest(r)))
			return
		}
		known = append(known, t.Name)
	}
	text := fmt.Sprintf("there is no type of sagas %.80q; the types are: %s", name, cmp.Or(strings.Join(known, ", "), "none"))
	if len(all.Unasked) > 0 {
		text += "; but not all nodes have answered: " + all.Unasked[0].Error
	}
	writeError(w, r, http.StatusNotFound, text)
}

func listSagas(ctx context.Context, t *saga.Type, form url.Values) (adminapi.Sagas, error) {
	limit, err := intParam(form, "limit", pageSize, 1, maxPage)
	if err != nil {
		return adminapi.Sagas{}, badSagaRequest(err.Error())
	}
	page, err := t.List(ctx, saga.Query{Status: saga.Status(form.Get("status")), After: form.Get("after"), Limit: limit})
	body := adminapi.Sagas{Sagas: []adminapi.Saga{}, Next: page.Next}
	for _, info := range page.Sagas {
		body.Sagas = append(body.Sagas, sagaOf(t, info))
	}
	return body, err
}

func (h sagasHandler) inspect(ctx context.Context, t *saga.Type, id string) (adminapi.SagaDetails, error) {
	d, err := t.Inspect(ctx, id)
	body := adminapi.SagaDetails{Saga: sagaOf(t, d.Info), Steps: d.Steps, Path: d.Path, Writes: h.peers.writes}
	if h.showStates && err == nil {
		body.State, err = h.shownState(ctx, t, d.State)
	}
	for _, e := range d.History {
		body.History = append(body.History, adminapi.SagaEvent{Time: e.Time.UTC(), Kind: e.Kind, Step: e.Step, Error: e.Error})
	}
	return body, err
}

// shownState returns a saga's stored state as clients may see it: filtered by the Inspect
// methods of the state and its parts. If Inspect fails, the error text is returned in place of the state, so
// that the operator still sees the saga's other details.
func (h sagasHandler) shownState(ctx context.Context, t *saga.Type, stored json.RawMessage) (json.RawMessage, error) {
	kind, err := reading.RedactorOf(h.cl.System(), "saga-"+t.Name()+"/")
	if err != nil {
		return nil, err
	}
	if !kind.Hides() {
		return stored, nil
	}
	text, err := isolated(ctx, h.cl.System(), h.reads, func() (json.RawMessage, error) {
		shown, err := kind.JSON(stored)
		text, _ := render(shown, maxState)
		return text, err
	})
	if err != nil {
		return json.Marshal("(" + err.Error() + ")")
	}
	return text, nil
}

func sagaOf(t *saga.Type, i saga.Info) adminapi.Saga {
	return adminapi.Saga{
		Type: t.Name(), ID: i.ID, Status: cmp.Or(string(i.Status), adminapi.SagaUnreadable), Step: i.Step, Failures: i.Failures, Error: i.Error,
		Incompatible: i.Incompatible, InDoubt: i.InDoubt, Cause: i.Cause, Started: i.Started.UTC(), Updated: i.Updated.UTC(), Wake: i.Wake.UTC(),
		Deadline: i.Deadline.UTC(), Limit: i.Limit,
	}
}
