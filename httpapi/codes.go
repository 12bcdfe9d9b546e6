package httpapi

import (
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/saga"
)

// cause is one reason for an error response.
type cause struct {
	status int
	code   string // the Code of the Problem; clients depend on it, so it must never change
	text   string // the description in the document
	only   error  // if it is set, the cause applies only to errors that match it
}

// ownCauses lists the causes that don't come from the application. The first match applies. The
// code of a cause with an error is that error's registered name, as it would be in Config.Statuses.
var ownCauses = []cause{
	{http.StatusBadRequest, "troupe.BadRequest", "the JSON is malformed, the id or the idempotency key is invalid, or a header isn't supported", nil},
	{http.StatusUnauthorized, "troupe.Unauthenticated", ErrUnauthenticated.Error(), nil},
	{http.StatusForbidden, "troupe.Forbidden", ErrForbidden.Error(), nil},
	{http.StatusForbidden, "troupe.Forbidden", "a page of another origin has sent a POST that isn't labelled as JSON", nil},
	{http.StatusNotFound, "troupe.NotFound", ErrNotFound.Error(), nil},
	{http.StatusConflict, "troupe.saga.Compensated", "a saga has failed, and was undone", saga.ErrCompensated},
	{http.StatusConflict, "troupe.saga.Status", "the status of a saga doesn't allow the request", saga.ErrStatus},
	{http.StatusConflict, "troupe.persistence.Repeated", "an earlier attempt has succeeded (the outcome is then done)", persistence.ErrRepeated},
	{http.StatusConflict, "troupe.KeyConflict", "the idempotency key was used for a different request, or differs from the key in the body", nil},
	{http.StatusRequestEntityTooLarge, "troupe.TooLarge", "the request is too large", nil},
	{http.StatusUnsupportedMediaType, "troupe.UnsupportedEncoding", "the body has a Content-Encoding, and isn't JSON", nil},
	{http.StatusUnprocessableEntity, "troupe.Invalid", "a field is unknown, missing or invalid", nil},
	{http.StatusInternalServerError, "troupe.Internal", "internal error", nil},
	{http.StatusServiceUnavailable, "troupe.Unavailable", "the service is overloaded or unavailable at the moment", nil},
}

// ownCode returns the code of an error to which this package or Troupe has given the status.
func ownCode(err error, status int) string {
	for _, c := range ownCauses {
		if c.status == status && (c.only == nil || errors.Is(err, c.only)) {
			return c.code
		}
	}
	return ""
}

// mappedCode returns the code of known, an error in Config.Statuses, or "" if it has no name.
func mappedCode(registry *codec.Registry, known error) string {
	// These errors keep their codes even if the program registers them to return them from actors.
	if status, ok := ownStatuses[known]; ok {
		return ownCode(known, status)
	}
	// The registry also lists the names of the errors that known wraps, which are less specific.
	var wrapped error
	switch known := known.(type) {
	case interface{ Unwrap() error }:
		wrapped = known.Unwrap()
	case interface{ Unwrap() []error }:
		wrapped = errors.Join(known.Unwrap()...)
	}
	inner := registry.ErrorNames(wrapped)
	for _, name := range registry.ErrorNames(known) {
		if !slices.Contains(inner, name) {
			return name
		}
	}
	return ""
}

// DocErrors lists the codes of the application's errors that the route can return in the document.
// Each argument is a result of [troupe.NamedError] that the node has also registered, for an error
// in [Config].Statuses:
//
//	var tooLow = troupe.NamedError("auction.TooLow.v1", errTooLow)
//
// Responses contain [Problem].Code with or without this option. The document needs it because a
// route's types don't reveal its errors, and because [Describe] has no node that knows their names.
func DocErrors(named ...codec.Registration) Option {
	return newOption(true, "", func(s *settings) { s.namedErrors = append(s.namedErrors, named...) })
}

// declaredCauses returns the causes that the route's DocErrors options name.
func (rt *route) declaredCauses() (all []cause, err error) {
	for _, named := range rt.namedErrors {
		c, err := rt.service.causeOf(named)
		if err != nil {
			return nil, fmt.Errorf("DocErrors: %w", err)
		}
		all = append(all, c)
	}
	return all, nil
}

// causeOf returns the cause for one argument of DocErrors.
func (s *service) causeOf(named codec.Registration) (cause, error) {
	// A registration is a function, which reveals its name and its error only to a registry.
	alone := codec.NewRegistry()
	if err := codec.RegisterAll(alone, named); err != nil {
		return cause{}, err
	}
	for known, status := range s.cfg.Statuses { //det:ok a registration names one error
		if !slices.ContainsFunc(alone.ErrorNames(known), func(name string) bool { return alone.ErrorNamed(name) == known }) {
			continue
		}
		code := mappedCode(alone, known)
		if s.node != nil && mappedCode(s.node.System().Registry(), known) != code {
			return cause{}, fmt.Errorf("the node hasn't registered the error %q as %s: pass it to Node.Register first", known, code)
		}
		return cause{status: status, code: code, text: known.Error()}, nil
	}
	return cause{}, errors.New("an argument names no error of Config.Statuses: pass results of troupe.NamedError, and give their errors a status")
}
