package httpapi

import (
	"errors"
	"fmt"
	"net/http"
	"runtime/debug"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/troupe-go/troupe/actor"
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
}

func newRoute(s *service, text string, t target, options []Option) (_ *route, err error) {
	rt := &route{service: s, target: t, settings: settings{status: http.StatusOK}}
	if rt.pattern, err = parsePattern(text); err != nil {
		return nil, err
	}
	for _, option := range options {
		if option.apply == nil {
			return nil, errors.New("an Option is the zero value: create it with a function such as Authorize")
		}
		if err := option.apply(&rt.settings); err != nil {
			return nil, err
		}
	}
	if err := errors.Join(rt.checkTarget(), rt.checkView()); err != nil {
		return nil, err
	}
	if rt.input, err = newInput(t.input, rt.pattern, rt.setters, s.requests); err != nil {
		return nil, err
	}
	return rt, errors.Join(rt.findID(), rt.checkWildcards(), rt.findKey())
}

// checkTarget returns an error if the target can't be exposed, or doesn't suit the options.
func (rt *route) checkTarget() error {
	switch t := &rt.target; {
	case t.missing && rt.service.node != nil:
		return errors.New("the target is nil or a zero value: start the component before you declare its routes")
	case t.readsStates() && (rt.pattern.method != http.MethodGet || rt.status != http.StatusOK):
		return errors.New("a route that reads states must have the method GET, and no Status option")
	case t.readsStates() && len(rt.setters) > 0:
		return errors.New("a route that reads states has no fields to Set: use Authorize or ID")
	case rt.id != nil && !t.needsID():
		return errors.New("the target isn't an entity: remove the option ID")
	case rt.view != nil && rt.status == http.StatusNoContent:
		return errors.New("a response with the Status 204 has no body: remove the option View")
	case t.protocol == nil:
		return nil
	case !t.input.AssignableTo(t.protocol):
		return fmt.Errorf("the receiver accepts a %v, which a %v isn't: route another type, or add the missing methods", t.protocol, t.input)
	}
	return checkNoRef(rt.target.input)
}

// findID determines which wildcard is the entity's id.
func (rt *route) findID() error {
	if !rt.target.needsID() || rt.id != nil {
		return nil
	}
	candidates := rt.pattern.wildcards
	if len(candidates) > 1 {
		candidates = slices.DeleteFunc(slices.Clone(candidates), func(name string) bool { return rt.input.parameter(inPath, name) != nil })
	}
	if len(candidates) != 1 {
		return errors.New("exactly one wildcard must be the entity's id: bind the others to fields with the tag `path:\"name\"`, " +
			"or compute the id with the option ID")
	}
	rt.idWildcard = candidates[0]
	return nil
}

// checkWildcards returns an error if a wildcard and a field have the same name, but no tag connects
// them. A check of the path would then authorize one value, and the target would receive another.
func (rt *route) checkWildcards() error {
	for _, name := range rt.pattern.wildcards {
		if name == rt.idWildcard || rt.input.parameter(inPath, name) != nil {
			continue
		}
		for _, f := range rt.input.unbound {
			if strings.EqualFold(f.jsonName, name) {
				return fmt.Errorf("the field %s isn't read from the wildcard {%s}: tag it `path:%[2]q`, or rename the wildcard", f.Name, name)
			}
		}
	}
	return nil
}

// progress records how far a request has got, which determines what an error response may claim.
type progress struct {
	outcome    Outcome // empty during an ask, whose error then determines the outcome
	repeatable bool    // whether a repetition of the request has no further effect
}

func (rt *route) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	p := progress{outcome: OutcomeNotDone}
	if err := rt.serve(w, r, &p); err != nil {
		rt.explain(w.Header(), r, err, p).write(w)
	}
}

// serve handles a request, and keeps p up to date. If it returns an error, it has written nothing.
func (rt *route) serve(w http.ResponseWriter, r *http.Request, p *progress) (err error) {
	defer recoverWithStack(&err)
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
	if err := rt.input.fillFromClient(fields, w, r, rt.service.cfg.BodyMax); err != nil {
		return err
	}
	if p.repeatable, err = rt.key.apply(pointer, fields, r); err != nil {
		return err
	}
	ctx := r.Context()
	if rt.askTimeout > 0 {
		ctx = actor.WithAskTimeout(ctx, rt.askTimeout)
	}
	p.outcome = ""
	if rt.target.kind == funcTarget {
		p.outcome = OutcomeUnknown
	}
	result, err := rt.target.call(ctx, id, pointer.Interface())
	if err != nil {
		return rt.key.explainReuse(pointer, err)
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
		*err = fmt.Errorf("panic: %v\n%s", v, debug.Stack())
	}
}

// entityIDMax is the length, in bytes, of the longest entity id that sharding accepts.
const entityIDMax = 170

// entityID returns the id of the entity that r addresses, or "" if the target isn't an entity.
func (rt *route) entityID(r *http.Request) (id string, err error) {
	switch {
	case !rt.target.needsID():
		return "", nil
	case rt.id == nil:
		id = r.PathValue(rt.idWildcard)
	default:
		if id, err = rt.id(r); err != nil {
			return "", err
		}
	}
	if id == "" || !isText(id, entityIDMax) {
		return "", refuse(http.StatusBadRequest, "the id is invalid: want 1 to %d bytes of UTF-8 without zero bytes", entityIDMax)
	}
	if rt.target.entities != nil && rt.target.entities.ShardOf(id) < 0 {
		return "", refuse(http.StatusBadRequest, "the id is invalid: it doesn't have the form that this service uses")
	}
	return id, nil
}

// isText reports whether s has at most limit bytes, and is text that every database can store.
func isText(s string, limit int) bool {
	return len(s) <= limit && utf8.ValidString(s) && !strings.Contains(s, "\x00")
}
