package httpapi

import (
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"time"

	"github.com/troupe-go/troupe/codec"
)

// Option configures a route. The errors that an option's function returns are mapped through
// [Config].Statuses, which always include [ErrUnauthenticated], [ErrForbidden] and [ErrNotFound].
// Those functions run concurrently for different requests, and must not read the request's body.
type Option struct{ apply func(*settings) error }

// settings holds the options of one route.
type settings struct {
	authorizers []func(*http.Request) error
	setters     []setter
	id          func(*http.Request) (string, error)
	checks      []*inputCheck
	view        *view
	headers     []*responseHeader
	etag        bool
	until       *streamEnd
	status      int
	askTimeout  time.Duration
	idempotent  bool
	showInitial bool
	name        string
	summary     string
	credentials []Credentials // nil without the option DocSecurity
	namedErrors []codec.Registration
}

// setter holds the arguments of [Set].
type setter struct {
	field string
	typ   reflect.Type
	value func(*http.Request) (any, error)
	index []int // position of the field, as for reflect.Value.FieldByIndex; set by newInput
}

// view holds the argument of [View] or [SharedView].
type view struct {
	from, to reflect.Type
	convert  func(*http.Request, any) (any, error)
	shared   bool // whether convert ignores the request, which may then be nil
}

// newOption returns an Option that calls change, or that fails with mistake unless valid is true.
func newOption(valid bool, mistake string, change func(*settings)) Option {
	return Option{func(s *settings) error {
		if !valid {
			return errors.New(mistake)
		}
		change(s)
		return nil
	}}
}

// Authorize refuses the requests for which check returns an error. It runs before the body is read,
// and can get the wildcards from r.PathValue. If a route has several checks, all must succeed.
// To check the values of the query or the body, use [Check].
func Authorize(check func(r *http.Request) error) Option {
	return newOption(check != nil, "the function of Authorize is nil", func(s *settings) { s.authorizers = append(s.authorizers, check) })
}

// Set fills a field of the command on the server, typically from the caller's identity. field is
// the Go name of the field; the declaration fails if there is none that can hold a T. The field
// doesn't appear in the document, and a body that contains it is refused. If value returns an
// error, the request is refused, as with [Authorize]. If the command's CommandID uses the field,
// value must return the same result for a repeated request. On a [State] or [Live] route, Set only
// refuses requests, so that such routes can share an [API.With] group with commands.
//
// The declaration also fails if the command's encoding would lose the value on the way to another
// node. If only a part of the value has the tag "-", a warning is logged instead. That check needs
// the command to be registered first, and can't see what a type's own encoding method leaves out.
func Set[T any](field string, value func(r *http.Request) (T, error)) Option {
	set := setter{field: field, typ: reflect.TypeFor[T](), value: func(r *http.Request) (any, error) { return value(r) }}
	return set.option(value != nil)
}

func (set setter) option(valid bool) Option {
	return newOption(valid, "the function of Set is nil", func(s *settings) { s.setters = append(s.setters, set) })
}

// ID computes the entity's id from the request, instead of taking it from the pattern's wildcard.
// Use it for a route such as "GET /my/wallet", or to combine a tenant and a name. Escape the parts
// of such an id, for example with url.PathEscape, because a wildcard may contain any character. The
// result is used as it is, so return the same spelling for all texts that name one entity.
//
// An Idempotency-Key works only if id returns the same result for a repeated request. After a
// failed ask, id is called again, and the response allows a retry only if the result is the same.
func ID(id func(r *http.Request) (string, error)) Option {
	return newOption(id != nil, "the function of ID is nil", func(s *settings) { s.id = id })
}

// Check refuses the requests for which check returns an error, like [Authorize], but sees the
// command or the function's argument exactly as the target would receive it: validated, and with
// the fields of [Set]. T is the input's type, or an interface that it implements, so that a group
// of routes can share a check. [State] and [Live] routes have no input, and can't have the option.
func Check[T any](check func(r *http.Request, input T) error) Option {
	c := &inputCheck{takes: reflect.TypeFor[T](), call: func(r *http.Request, input any) error { return check(r, input.(T)) }}
	return c.option(check != nil)
}

// inputCheck holds the argument of [Check].
type inputCheck struct {
	takes reflect.Type
	call  func(*http.Request, any) error
}

func (c *inputCheck) option(valid bool) Option {
	return newOption(valid, "the function of Check is nil", func(s *settings) { s.checks = append(s.checks, c) })
}

// View converts a state or a reply into the value that the client receives. If a state has an
// Inspect method, convert receives that method's result, and T must be the type of that result.
//
// On a [Live] route, each client costs a copy of the state and a call of convert for each change. If
// convert doesn't need the request, use [SharedView].
func View[T, V any](convert func(r *http.Request, value T) (V, error)) Option {
	v := &view{from: reflect.TypeFor[T](), to: reflect.TypeFor[V](), convert: func(r *http.Request, value any) (any, error) {
		typed, _ := value.(T) // encode has checked the type; a nil interface becomes the zero T
		return convert(r, typed)
	}}
	return v.option(convert != nil)
}

// SharedView is like [View], for a value that is the same for every client. The clients of an entity
// on a [Live] route share one call of convert for each change on each node, so an error or a panic
// ends all their streams, and a call that blocks delays them all. convert may change the value that
// it receives, and runs concurrently for different entities. A route has one view: the last View or
// SharedView among its options.
//
// On a Live route, convert must depend only on the state, and so must the state's Inspect method and
// the function of [Until]. A new client may receive a result that was computed for an earlier one,
// and keeps it until the state changes. If the result should change at a certain time, store that
// change, for example with a reminder, or use a View.
func SharedView[T, V any](convert func(value T) (V, error)) Option {
	v := &view{from: reflect.TypeFor[T](), to: reflect.TypeFor[V](), shared: true, convert: func(_ *http.Request, value any) (any, error) {
		typed, _ := value.(T) // encode has checked the type; a nil interface becomes the zero T
		return convert(typed)
	}}
	return v.option(convert != nil)
}

func (v *view) option(valid bool) Option {
	return newOption(valid, "the function of "+v.name()+" is nil", func(s *settings) { s.view = v })
}

// name returns the name of the option that has created v.
func (v *view) name() string {
	if v.shared {
		return "SharedView"
	}
	return "View"
}

// ShowInitial makes a [State] route respond with the initial state, instead of the status 404, if
// the entity has stored nothing or is deleted.
func ShowInitial() Option { return newOption(true, "", func(s *settings) { s.showInitial = true }) }

// Status sets the status of a successful response, from 200 (the default) to 204. With 204, the
// response has no body.
func Status(code int) Option {
	valid := code >= http.StatusOK && code <= http.StatusNoContent
	return newOption(valid, fmt.Sprintf("the Status is %d: want 200 to 204", code), func(s *settings) { s.status = code })
}

// AskTimeout sets how long each ask of the route waits for its reply. The default is the ask
// timeout of the actor system. It doesn't affect [State] and [Live], which read from the store.
func AskTimeout(d time.Duration) Option {
	return newOption(d > 0, fmt.Sprintf("the AskTimeout is %v: want a positive time", d), func(s *settings) { s.askTimeout = d })
}

// Idempotent declares that repeating a request to the route has no further effect, so that
// [Problem].Retryable is true even if the first attempt's outcome is unknown. If the route accepts
// an Idempotency-Key, the declaration applies only to the requests that have one.
//
// A key needs this declaration too, because an entity remembers only the commands that store
// something. Add it if the command either stores something or has no effect. Don't add it if the
// command can act without storing, for example by sending an e-mail from the Then of a None effect.
func Idempotent() Option { return newOption(true, "", func(s *settings) { s.idempotent = true }) }

// Doc names and describes the route in the document. name is the operationId, after which
// generators name a client's method, so it must be unique. If it is empty, it is derived from the
// pattern, as in "post-auctions-by-id-bids". summary is one line of text, and may be empty.
func Doc(name, summary string) Option {
	return newOption(true, "", func(s *settings) { s.name, s.summary = name, summary })
}
