package httpapi

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"go.opentelemetry.io/otel/trace"

	"github.com/troupe-go/troupe/examples/artifactstate/internal/artifact"
)

// HostHeader names the node whose entity answered. People and tests use it to watch shards
// move.
const HostHeader = "Troupe-Node"

// ErrNoAnswer is wrapped by errors of [Entities.Ask] if the entity could not be reached or
// did not answer in time.
var ErrNoAnswer = errors.New("the entity did not answer")

// Answer is the answer of an entity to a command.
type Answer struct {
	// State is the state of the pair after the command.
	State artifact.State
	// Host is the address of the entity's node.
	Host string
}

// Entities gives access to the entities of all pairs.
type Entities interface {
	// Ask sends c to the entity of p and returns its answer. Changes are answered once they
	// are durable. Without an answer, the error wraps ErrNoAnswer or
	// context.DeadlineExceeded; if the command arrived after its deadline, it wraps
	// artifact.ErrTooLate. Ask must return soon after ctx ends.
	Ask(ctx context.Context, p artifact.Pair, c artifact.Command) (Answer, error)
}

// Member is an entry of /members.
type Member struct {
	// Address is the host:port in the cluster, not of HTTP.
	Address string   `json:"address"`
	Roles   []string `json:"roles"`
	// Version is the version of the program on the node; empty if it was built without one.
	Version string `json:"version,omitempty"`
	// Status is the member's status: joining, up, leaving, …
	Status string `json:"status"`
	// Reachable is false while some node can't reach the member.
	Reachable bool `json:"reachable"`
	// Incarnation distinguishes the process from earlier ones at the same address.
	Incarnation string `json:"incarnation"`
	// Age is the order in which members came up, from 1 for the node that formed the
	// cluster. 0 means that the member was never up.
	Age uint64 `json:"age"`
	// Self is true for the node that answers.
	Self bool `json:"self"`
}

// Config configures an API. Only Entities is required.
type Config struct {
	Entities Entities
	// AskTimeout limits the wait for an entity. Default 3 s. With a higher value, requests
	// survive longer moves of a shard but clients may wait longer.
	AskTimeout time.Duration
	// InFlightMax limits the number of requests in progress. Default 8192. With a higher
	// value, requests take more memory while entities don't answer; with a lower one, the
	// API refuses them earlier, with 503.
	InFlightMax int64
	// Ready returns an error if the node can't serve yet. Default nil: always ready.
	Ready func() error
	// Members returns the cluster as this node sees it. Default nil: there is no route
	// /members.
	Members func() []Member
	// Stats returns the figures of the whole cluster, or an error if nobody has them now. It
	// must return soon after ctx ends. Default nil: there is no route /stats.
	Stats func(ctx context.Context) (Stats, error)
	// Traces gets a span for each request about an entity. Default nil: there are none.
	Traces trace.TracerProvider
	// Log receives errors of this service. Default nil: they are discarded.
	Log *slog.Logger
}

// API is the handler of all routes. It is safe for concurrent use.
type API struct {
	config   Config
	routes   map[string]route
	inFlight atomic.Int64
	noisy    *slog.Logger
}

// under begins the path of every route that asks an entity.
const under = "/artifactState/"

type route struct {
	methods []string
	handle  func(w http.ResponseWriter, r *http.Request) *Problem
}

// New returns the handler of all routes.
func New(config Config) *API {
	config.Log = cmp.Or(config.Log, slog.New(slog.DiscardHandler))
	config.AskTimeout, config.InFlightMax = cmp.Or(config.AskTimeout, 3*time.Second), cmp.Or(config.InFlightMax, 8192)
	a := &API{config: config}
	// One line a second is enough. A lost shard would otherwise fill the log.
	a.noisy = Sampled(config.Log, time.Second)
	post := []string{http.MethodPost}
	get := []string{http.MethodGet, http.MethodHead}
	a.routes = map[string]route{
		under + "setArtifactReadByUser": {post, a.set(func(until time.Time) artifact.Command {
			return artifact.MarkRead{Until: until}
		})},
		under + "setArtifactAddedToUserFeed": {post, a.set(func(until time.Time) artifact.Command {
			return artifact.AddToFeed{Until: until}
		})},
		under + "setArtifactRemovedFromUserFeed": {post, a.set(func(until time.Time) artifact.Command {
			return artifact.RemoveFromFeed{Until: until}
		})},
		under + "isArtifactReadByUser": {post, a.is(func(s artifact.State) bool { return s.Read })},
		under + "isArtifactInUserFeed": {post, a.is(func(s artifact.State) bool { return s.InFeed })},
		under + "getAllStates":         {append(slices.Clone(get), http.MethodPost), a.all},
		"/ready":                       {get, a.ready},
		"/alive":                       {get, alive},
	}
	if config.Members != nil {
		a.routes["/members"] = route{get, a.members}
	}
	if config.Stats != nil {
		a.routes["/stats"] = route{get, a.stats}
	}
	return a
}

// Limit sets the limits of the server that serves the API, and its log.
func (a *API) Limit(server *http.Server) {
	server.ReadTimeout, server.WriteTimeout, server.IdleTimeout = 10*time.Second, a.config.AskTimeout+10*time.Second, time.Minute
	server.MaxHeaderBytes = 16 << 10
	server.ErrorLog = slog.NewLogLogger(a.noisy.Handler(), slog.LevelWarn)
}

// ServeHTTP answers a request.
func (a *API) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	defer func() {
		if cause := recover(); cause != nil {
			a.config.Log.Error("a request broke its handler", "panic", cause, "path", shorten(r.URL.Path))
			problem(http.StatusInternalServerError, "something went wrong on our side; the log of the node says what").write(w)
		}
	}()
	if p := a.serve(w, r); p != nil {
		p.write(w)
	}
}

func (a *API) serve(w http.ResponseWriter, r *http.Request) *Problem {
	route, ok := a.routes[r.URL.Path]
	if !ok {
		return problem(http.StatusNotFound, "there is no route %q", shorten(r.URL.Path))
	}
	if !slices.Contains(route.methods, r.Method) {
		p := problem(http.StatusMethodNotAllowed, "the route does not take %s", shorten(r.Method))
		p.allow = strings.Join(route.methods, ", ")
		return p
	}
	return route.handle(w, r)
}

// ask sends a command to the entity of p, and turns errors into problems for the client.
func (a *API) ask(w http.ResponseWriter, r *http.Request, p artifact.Pair,
	command func(until time.Time) artifact.Command) (artifact.State, *Problem) {
	defer a.inFlight.Add(-1)
	if a.inFlight.Add(1) > a.config.InFlightMax {
		return artifact.State{}, unavailable("too many requests are in progress")
	}
	ctx, cancel := context.WithTimeout(r.Context(), a.config.AskTimeout)
	defer cancel()
	until, _ := ctx.Deadline()
	answer, err := a.config.Entities.Ask(ctx, p, command(until))
	switch {
	case err != nil && r.Context().Err() != nil:
		return artifact.State{}, unavailable("the client has gone") // never read
	case err == nil:
		if answer.Host != "" {
			w.Header().Set(HostHeader, answer.Host)
		}
		return answer.State, nil
	case errors.Is(err, ErrNoAnswer), errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled),
		errors.Is(err, artifact.ErrTooLate):
		a.noisy.Warn("an entity did not answer; more of these may have been left out", "error", err, "pair", p.ID())
		return artifact.State{}, unavailable("the entity did not answer in time; the request may be repeated, also when it was a set")
	}
	a.noisy.Error("an entity gave no usable answer", "error", err, "pair", p.ID())
	return artifact.State{}, problem(http.StatusInternalServerError, "something went wrong on our side; the log of the node says what")
}

func unavailable(detail string) *Problem {
	p := problem(http.StatusServiceUnavailable, "%s", detail)
	p.retryAfter = time.Second
	return p
}

type setAnswer struct {
	Success bool `json:"success"`
}

func (a *API) set(command func(until time.Time) artifact.Command) func(http.ResponseWriter, *http.Request) *Problem {
	return func(w http.ResponseWriter, r *http.Request) *Problem {
		pair, p := pairOfBody(w, r)
		if p != nil {
			return p
		}
		_, p = a.ask(w, r, pair, command)
		if p != nil {
			return p
		}
		writeJSON(w, "application/json", http.StatusOK, setAnswer{Success: true})
		return nil
	}
}

// isAnswer is the body of the answer to a question about a single fact.
type isAnswer struct {
	ArtifactID int64  `json:"artifactId"`
	UserID     string `json:"userId"`
	Answer     bool   `json:"answer"`
}

func (a *API) is(fact func(artifact.State) bool) func(http.ResponseWriter, *http.Request) *Problem {
	return func(w http.ResponseWriter, r *http.Request) *Problem {
		pair, p := pairOfBody(w, r)
		if p != nil {
			return p
		}
		state, p := a.ask(w, r, pair, getState)
		if p != nil {
			return p
		}
		writeJSON(w, "application/json", http.StatusOK, isAnswer{ArtifactID: pair.Artifact, UserID: pair.User, Answer: fact(state)})
		return nil
	}
}

type allAnswer struct {
	ArtifactID     int64  `json:"artifactId"`
	UserID         string `json:"userId"`
	ArtifactRead   bool   `json:"artifactRead"`
	ArtifactInFeed bool   `json:"artifactInUserFeed"`
}

func (a *API) all(w http.ResponseWriter, r *http.Request) *Problem {
	var pair artifact.Pair
	var p *Problem
	if r.Method == http.MethodPost {
		pair, p = pairOfBody(w, r)
	} else {
		pair, p = pairOfQuery(r.URL.RawQuery)
	}
	if p != nil {
		return p
	}
	state, p := a.ask(w, r, pair, getState)
	if p != nil {
		return p
	}
	writeJSON(w, "application/json", http.StatusOK, allAnswer{
		ArtifactID: pair.Artifact, UserID: pair.User, ArtifactRead: state.Read, ArtifactInFeed: state.InFeed,
	})
	return nil
}

func getState(time.Time) artifact.Command { return artifact.GetState{} }

func (a *API) ready(w http.ResponseWriter, _ *http.Request) *Problem {
	if a.config.Ready != nil {
		if err := a.config.Ready(); err != nil {
			return unavailable(err.Error())
		}
	}
	writeJSON(w, "application/json", http.StatusOK, struct {
		Ready bool `json:"ready"`
	}{true})
	return nil
}

func alive(w http.ResponseWriter, _ *http.Request) *Problem {
	writeJSON(w, "application/json", http.StatusOK, struct {
		Alive bool `json:"alive"`
	}{true})
	return nil
}

func (a *API) members(w http.ResponseWriter, _ *http.Request) *Problem {
	writeJSON(w, "application/json", http.StatusOK, a.config.Members())
	return nil
}
