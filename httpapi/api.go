package httpapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"reflect"
	"slices"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"github.com/troupe-go/troupe"
)

// Config configures an API. The zero value is suitable for production.
type Config struct {
	// Title names the API in its document. Default "API".
	Title string
	// Version is the version of the API in its document. Default "1".
	Version string
	// Statuses maps the application's errors to status codes from 400 to 599. Clients see the texts
	// of these errors, and the document lists them. Default: only the errors of Troupe are mapped.
	Statuses troupe.Statuses
	// BodyMax limits the size of a request's body, in bytes. Default 256 KiB.
	BodyMax int
	// RefuseNUL refuses a request with the character U+0000 in a text of its body or its parameters.
	// PostgreSQL can't store that character in a text or jsonb column, so one such text would stop a
	// projection that writes it there. The status is 422. Default false: the character is accepted.
	// The check covers the pattern's wildcards, and only those other parameters that fill fields.
	RefuseNUL bool
	// AuthScheme is the scheme of the Authorization header, such as "Bearer" or "Basic". It appears
	// in 401 responses, and in the document for the routes with [Authorize], [Set], [ID] or [Check];
	// checking the credentials is up to your functions. [DocSecurity] describes cookies, API keys
	// and exceptions. Default: the document names no scheme.
	AuthScheme string
	// DocumentPath is the path at which anyone can get the OpenAPI document. With [troupe.None],
	// the document isn't served. Default "/openapi.json".
	DocumentPath string
	// SchemaNames names the schemas of struct types in the document. The schema for requests has the
	// suffix "Input". Default: the type's Go name. If two types have the same name, a warning is
	// logged, and the later one gets a number, so reordering the routes would rename generated types.
	SchemaNames map[reflect.Type]string
	// EditDocument may add to the finished document, for example a description or the URLs of
	// servers. It must not change existing schemas, which also validate requests. Default: none.
	EditDocument func(document *huma.OpenAPI)
}

const bodyMaxDefault = 256 << 10

// API collects the declarations of routes. [Serve], [Mount] and [Describe] pass an API to your
// function, and return the errors of all its declarations. An API is valid only during that call,
// and isn't safe for concurrent use.
type API struct {
	service *service
	options []Option // applied to each route before the route's own options
}

// With returns an API that applies options to every route that is declared on it. Use it to
// authorize a group of routes, for example.
func (api *API) With(options ...Option) *API {
	return &API{service: api.service, options: slices.Concat(api.options, options)}
}

// service holds everything that the routes of one API share.
type service struct {
	node     *troupe.Node // nil if the API is only being described
	cfg      Config
	mux      *http.ServeMux
	document *huma.OpenAPI
	// A Go type has separate schemas for requests and responses, because different fields are
	// allowed and required in each direction.
	requests, responses *schemas
	operationIDs        []string // names of the routes so far
	mistakes            []error  // errors of the declarations so far
	routes              []*route // the routes so far
	sendsETags          bool     // whether any route has the option ETag
	finished            bool     // whether the function that declares the routes has returned
}

// Serve calls declare, and passes the declared routes and their document to [troupe.Node.Serve].
// To add ordinary handlers or middleware, use [Mount] instead.
func Serve(n *troupe.Node, cfg Config, declare func(api *API)) error {
	mux := http.NewServeMux()
	if err := Mount(n, mux, cfg, declare); err != nil {
		return err
	}
	return n.Serve(mux)
}

// Mount calls declare, and adds the declared routes and their OpenAPI document to mux. Serve mux
// afterwards, with [troupe.Node.Serve] or [troupe.Node.Adopt]. If Mount fails, mux may contain some
// of the routes, and must not be served.
func Mount(n *troupe.Node, mux *http.ServeMux, cfg Config, declare func(api *API)) error {
	if n == nil || mux == nil {
		return errors.New("httpapi: the node or the mux is nil; to get the document without a node, use Describe")
	}
	s := &service{node: n, cfg: cfg, mux: mux}
	if _, err := s.build(declare); err != nil {
		return err
	}
	shareSpellings(s.routes)
	s.checkLateRegistrations()
	n.OnHTTPOverload(s.refuseOverload)
	return nil
}

// checkLateRegistrations repeats checkEncoding, once the node is Up, for the commands that the program
// hasn't registered yet. An error then stops the node.
func (s *service) checkLateRegistrations() {
	for _, rt := range s.routes {
		if _, err := s.node.System().Registry().OfType(rt.input.typ); err == nil || rt.target.protocol == nil {
			continue
		}
		// OnUp fails only after the setup function has returned, and so after the registrations.
		_ = s.node.OnUp(func(context.Context) (err error) {
			defer recoverAsError(&err)
			if err := rt.checkEncoding(); err != nil {
				return fmt.Errorf("httpapi: route %q: %w", rt.pattern.text, err)
			}
			return nil
		})
	}
}

// Describe returns a function that creates the OpenAPI document, as JSON, without a node. Set it as
// [troupe.Options].OpenAPI to give the service the flag -openapi.
//
// The document depends only on Go types, so declare may pass nil entities, zero refs and zero
// readers. If your routes are declared by a method of a struct that holds the components, use the
// method of an empty struct: Describe(cfg, new(shop).routes).
func Describe(cfg Config, declare func(api *API)) func() ([]byte, error) {
	return func() ([]byte, error) {
		s := &service{cfg: cfg, mux: http.NewServeMux()} // the mux detects conflicting patterns
		return s.build(declare)
	}
}

// build calls declare, adds the routes and the document to the mux, and returns the document.
func (s *service) build(declare func(*API)) ([]byte, error) {
	if declare == nil {
		return nil, errors.New("httpapi: the function that declares the routes is nil")
	}
	if err := s.cfg.complete(); err != nil {
		return nil, fmt.Errorf("httpapi: %w", err)
	}
	if err := s.beginDocument(); err != nil {
		return nil, fmt.Errorf("httpapi: %w", err)
	}
	declare(&API{service: s})
	s.finished = true
	if len(s.mistakes) > 0 {
		return nil, errors.Join(s.mistakes...)
	}
	document, err := s.encodeDocument()
	if err != nil {
		return nil, fmt.Errorf("httpapi: encode the document: %w", err)
	}
	if err := s.serveDocument(document); err != nil {
		return nil, fmt.Errorf("httpapi: choose another Config.DocumentPath: %w", err)
	}
	return document, nil
}

// complete validates the config, and fills in its defaults.
func (c *Config) complete() error {
	c.Title, c.Version = cmp.Or(c.Title, "API"), cmp.Or(c.Version, "1")
	c.BodyMax, c.DocumentPath = cmp.Or(c.BodyMax, bodyMaxDefault), cmp.Or(c.DocumentPath, "/openapi.json")
	if c.BodyMax < 0 {
		return fmt.Errorf("BodyMax is %d: want a positive number, or 0 for the default", c.BodyMax)
	}
	if c.DocumentPath != troupe.None && !strings.HasPrefix(c.DocumentPath, "/") {
		return fmt.Errorf("DocumentPath is %q: want a path that begins with a slash, or troupe.None", c.DocumentPath)
	}
	statuses := maps.Clone(ownStatuses)
	maps.Copy(statuses, c.Statuses)
	c.Statuses = statuses
	for err, status := range statuses { //det:ok any invalid entry may be reported
		if err == nil || status < 400 || status > 599 {
			return fmt.Errorf("the Statuses map the error %q to %d: want an error, and a status from 400 to 599", fmt.Sprint(err), status)
		}
	}
	return nil
}

// declare adds a route to the mux and the document, or records why that is impossible.
func (api *API) declare(pattern string, t target, options []Option) {
	s := api.service
	if s.finished {
		s.log().Error("a route is declared too late, and is ignored: declare it in the function that you pass to httpapi", "route", pattern)
		return
	}
	if err := s.add(pattern, t, slices.Concat(api.options, options)); err != nil {
		s.mistakes = append(s.mistakes, fmt.Errorf("route %q: %w", pattern, err))
	}
}

func (s *service) add(pattern string, t target, options []Option) (err error) {
	defer recoverAsError(&err)
	rt, err := newRoute(s, pattern, t, options)
	if err != nil {
		return err
	}
	s.mux.Handle(rt.pattern.text, rt)
	s.routes, s.sendsETags = append(s.routes, rt), s.sendsETags || rt.etag
	return rt.describe()
}

// recoverAsError is deferred around declarations, because http.ServeMux and huma report an invalid
// pattern, type or struct tag with a panic.
func recoverAsError(err *error) {
	if v := recover(); v != nil {
		*err = fmt.Errorf("%v", v)
	}
}

// refuseOverload answers a request that exceeds a limit of the node's HTTP port, if the request is
// for one of this API's routes. The node's plain-text response would contradict the document.
func (s *service) refuseOverload(w http.ResponseWriter, r *http.Request, err error) bool {
	handler, pattern := s.mux.Handler(r)
	rt, ok := handler.(*route)
	if ok {
		r.Pattern = pattern // names the route in the node's log, even if middleware hides the mux from the node
		rt.fail(w, r, err, progress{outcome: OutcomeNotDone})
	}
	return ok
}

func (s *service) log() *slog.Logger {
	if s.node == nil {
		return slog.Default()
	}
	return s.node.Log()
}
