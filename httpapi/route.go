package httpapi

import (
	"errors"
	"fmt"
	"net/http"
	"runtime/debug"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
)

// route is the handler for one declaration.
type route struct {
	settings
	service    *service
	pattern    pattern
	target     target
	input      *input
	key        idempotency
	idWildcard string // name of the wildcard with the entity's id; empty if there is none
	// sharedSpellings apply to an id that fills no field. They come from the entity type's other routes.
	sharedSpellings []*spelling
	// checksValues is set if the response has interfaces, whose values may have an Inspect method.
	checksValues bool
	// mayBeBlank is set if the response has interfaces, whose values may have data that their JSON lacks.
	mayBeBlank bool
}

// progress records how far a request has got, which determines what an error response may claim.
type progress struct {
	outcome    Outcome // empty during an ask, whose error then determines the outcome
	repeatable bool    // whether a repetition of the request has no further effect
}

func (rt *route) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	p := progress{outcome: OutcomeNotDone}
	if err := rt.serve(w, r, &p); err != nil {
		rt.fail(w, r, err, p)
	}
}

// fail writes the response to a request that has failed.
func (rt *route) fail(w http.ResponseWriter, r *http.Request, err error, p progress) {
	problem := rt.explain(w.Header(), r, err, p)
	// A browser's EventSource reconnects when a stream ends, but never after another status than 200.
	if rt.target.kind == liveTarget && problem.Retryable && r.Method != http.MethodHead {
		beginEvents(w)
		_, _ = fmt.Fprintf(w, problemEvent, problem.encode()) // the client may be gone
		return
	}
	problem.write(w)
}

// serve handles a request, and keeps p up to date. If it returns an error, it has written nothing.
func (rt *route) serve(w http.ResponseWriter, r *http.Request, p *progress) (err error) {
	defer recoverWithStack(&err)
	if err := checkOrigin(w, r); err != nil {
		return err
	}
	// The program's checks come first, so that a stranger can't make the node parse a body.
	for _, authorize := range rt.authorizers {
		if err := authorize(r); err != nil {
			return err
		}
	}
	pointer, fields := rt.input.newValue()
	if err := rt.input.fillFromServer(fields, r); err != nil {
		return err
	}
	id, err := rt.entityID(r)
	if err != nil {
		return err
	}
	if rt.target.readsStates() {
		return rt.serveStates(w, r, id)
	}
	if err := rt.checkIfMatch(r); err != nil {
		return err
	}
	if err := rt.input.fillFromClient(fields, w, r, rt.service.cfg.BodyMax); err != nil {
		return err
	}
	key, repeatable, err := rt.key.apply(pointer, fields, r)
	if err != nil {
		return err
	}
	p.repeatable = repeatable
	for _, check := range rt.checks {
		if err := check.call(r, pointer.Elem().Interface()); err != nil {
			return err
		}
	}
	ctx := rt.key.withRequest(r, key, fields)
	if rt.askTimeout > 0 {
		ctx = actor.WithAskTimeout(ctx, rt.askTimeout)
	}
	p.outcome = ""
	if rt.target.kind == funcTarget {
		p.outcome = OutcomeUnknown
	}
	result, err := rt.target.call(ctx, id, pointer.Interface())
	if err != nil {
		if p.repeatable && !rt.key.harmless && rt.id != nil {
			// A key protects only one entity, so it is useless if the option ID is random.
			again, _ := rt.id(r)
			p.repeatable = again == id
		}
		if p.outcome == "" && errors.Is(err, persistence.ErrKeyReused) {
			p.outcome = OutcomeNotDone
		}
		rt.suggestIdempotent(key, err)
		return explainReuse(key, err)
	}
	p.outcome = OutcomeDone
	return rt.respond(w, r, result)
}

// serveStates handles an authorized request to a State or Live route.
func (rt *route) serveStates(w http.ResponseWriter, r *http.Request, id string) error {
	if rt.target.kind == liveTarget {
		return rt.serveLive(w, r, id)
	}
	state, exists, err := rt.target.get(r.Context(), id)
	if err != nil {
		return err
	}
	if !exists && !rt.showInitial {
		return ErrNotFound
	}
	return rt.respond(w, r, state)
}

// recoverWithStack turns a panic of the program's code into an error for the log. net/http would
// close the connection instead, and the client wouldn't learn whether its command was sent.
func recoverWithStack(err *error) {
	switch v := recover(); v {
	case nil:
	case http.ErrAbortHandler:
		panic(v) // the program asks net/http to close the connection
	default:
		*err = panicError(v)
	}
}

// panicError describes the panic with the value v, which the caller has just recovered.
func panicError(v any) error { return fmt.Errorf("panic: %v\n%s", v, debug.Stack()) }
