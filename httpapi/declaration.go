package httpapi

import (
	"errors"
	"fmt"
	"net/http"
	"reflect"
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
	if err := errors.Join(rt.checkTarget(), rt.checkView(), rt.checkUntil()); err != nil {
		return nil, err
	}
	if rt.input, err = newInput(t.input, rt.pattern, rt.setters, s.requests); err != nil {
		return nil, err
	}
	return rt, errors.Join(rt.findID(), rt.checkWildcards(), rt.findKey(), rt.checkEncoding())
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
		return errors.New("exactly one wildcard must be the entity's id: compute the id with the option ID, for example from a tenant " +
			"and a name, or bind the wildcards that don't identify the entity to a command's fields with the tag path")
	}
	rt.idWildcard = candidates[0]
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

// checkEncoding returns an error if the route fills a field that the command's registered encoding
// omits, as codec.JSON does for the tag `json:"-"`. An entity on another node would miss the field.
func (rt *route) checkEncoding() error {
	if rt.service.node == nil || rt.target.protocol == nil {
		return nil
	}
	in, sys := rt.input, rt.service.node.System()
	parameters := append(slices.Clone(in.parameters), rt.key.header)
	for _, f := range fieldsOf(withoutPointers(in.typ)) {
		fills := func(p *parameter) bool { return p != nil && slices.Equal(p.field.Index, f.Index) }
		pointer, fields := in.newValue()
		if !in.isSetByServer(f) && !slices.ContainsFunc(parameters, fills) || !setSample(fields.FieldByIndex(f.Index)) {
			continue
		}
		name, payload, err := sys.Registry().Encode(sys.Scope(), nil, pointer.Elem().Interface())
		if err != nil {
			continue // the command may be registered later, or go to a local actor
		}
		decoded, _ := sys.Registry().Decode(sys.Scope(), name, payload)
		received := reflect.Indirect(reflect.ValueOf(decoded))
		if !received.IsValid() || received.Type() != fields.Type() {
			continue
		}
		if value, err := received.FieldByIndexErr(f.Index); err != nil || value.IsZero() {
			return fmt.Errorf(`the field %s of %v would be lost between nodes: remove its tag "-", since the body can't set the field anyway`, f.Name, in.typ)
		}
	}
	return nil
}
