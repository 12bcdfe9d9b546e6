package httpapi

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
)

// newRoute checks a declaration, and builds its handler. text is the route's pattern.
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
	if err := errors.Join(rt.checkTarget(), rt.checkView(), rt.checkUntil(), rt.checkHeaders(), rt.checkChecks()); err != nil {
		return nil, err
	}
	if rt.input, err = newInput(t.input, rt.pattern, rt.setters, s.requests); err != nil {
		return nil, err
	}
	return rt, errors.Join(rt.findID(), rt.checkWildcards(), rt.findKey(), rt.checkEncoding(), rt.reviewFormats(), rt.checkResponse())
}

// parameters returns all parameters of the route, including the header Idempotency-Key.
func (rt *route) parameters() []*parameter {
	if rt.key.header == nil {
		return rt.input.parameters
	}
	return append(slices.Clone(rt.input.parameters), rt.key.header)
}

// checkTarget returns an error if the target can't be exposed, or doesn't suit the options.
func (rt *route) checkTarget() error {
	switch t := &rt.target; {
	case t.missing && rt.service.node != nil:
		return errors.New("the target is nil or a zero value: start the component before you declare its routes")
	case t.readsStates() && (rt.pattern.method != http.MethodGet || rt.status != http.StatusOK):
		return errors.New("a route that reads states must have the method GET, and no Status option")
	case rt.id != nil && !t.needsID():
		return errors.New("the target isn't an entity: remove the option ID")
	case rt.view != nil && rt.status == http.StatusNoContent:
		return fmt.Errorf("a response with the Status 204 has no body: remove the option %s", rt.view.name())
	case t.protocol == nil:
		return nil
	case !t.input.AssignableTo(t.protocol):
		return fmt.Errorf("the receiver accepts a %v, which a %v isn't: route another type, or add the missing methods", t.protocol, t.input)
	}
	return checkNoRef(rt.target.input)
}

// checkChecks returns an error if a function of Check can't receive the route's input. Skipping
// such a check would leave the route unprotected.
func (rt *route) checkChecks() error {
	for _, c := range rt.checks {
		if rt.target.readsStates() {
			return errors.New("a route that reads states has no input for the option Check: use Authorize, or a View to check the state")
		}
		if !accepts(c.takes, rt.target.input) {
			return fmt.Errorf("the function of Check takes a %v, but the input is a %v: change its parameter", c.takes, rt.target.input)
		}
	}
	return nil
}

// checkWildcards returns an error if a wildcard and a field have the same name, but no tag connects
// them. A check of the path would then authorize one value, and the target would receive another.
func (rt *route) checkWildcards() error {
	for _, name := range rt.pattern.wildcards {
		if rt.input.parameter(inPath, name) != nil {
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
