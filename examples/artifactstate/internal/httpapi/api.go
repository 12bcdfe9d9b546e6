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

// HostHeader is the response header that holds the address of the node whose entity answered.
// People and tests use it to watch shards move.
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

// Entities sends commands to the entities, of which there is one for each pair of user and
// artifact.
type Entities interface {
	// Ask sends c to the entity of p and returns its answer. Changes are answered once they
	// are durable. Without an answer, the error wraps ErrNoAnswer or
	// context.DeadlineExceeded; if the command arrived after its deadline, it wraps
	// artifact.ErrTooLate. Ask must return soon after ctx ends.
	Ask(ctx context.Context, p artifact.Pair, c artifact.Command) (Answer, error)
}

// Member describes one cluster member in the response of /members.
type Member struct {
	// Address is the member's cluster address as host:port, not its HTTP address.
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
	// Age is the member's up-number. It is 1 for the node that formed the cluster, larger for
	// younger members, and 0 for a member that has never been Up.
	Age uint64 `json:"age"`
	// Self is true if this member is the node that served the request.
	Self bool `json:"self"`
}

// Config configures an API. Only Entities is required.
type Config struct {
	Entities Entities
	// AskTimeout limits the wait for an entity. Default 3 s. With a higher value, requests
	// survive longer moves of a shard but clients may wait longer.
	AskTimeout time.Duration
	// InFlightMax limits the number of requests in progress. Default 8192. Further requests are
	// refused with 503. A higher value uses more memory while entities don't answer.
	InFlightMax int64
	// Ready returns an error if the node can't serve yet. Default nil: always ready.
	Ready func() error
	// Members returns the cluster as this node sees it. Default nil: there is no route
	// /members.
	Members func() []Member
	// Stats returns the statistics of the whole cluster, or an error if they are currently
	// unavailable. It must return soon after ctx is done. Default nil: there is no route /stats.
	Stats func(ctx context.Context) (Stats, error)
	// Traces records a span for each request to an entity. Default nil: no tracing.
	Traces trace.TracerProvider
	// Log receives errors of this service. Default nil: they are discarded.
	Log *slog.Logger
}

// API is the handler of all routes. It is safe for concurrent use.
type API struct {
	config     Config
	routes     map[string]route
	inFlight   atomic.Int64
	sampledLog *slog.Logger
}

// entityPrefix is the path prefix of every route that asks an entity.
const entityPrefix = "/artifactState/"

type route struct {
	methods []string
	handle  func(w http.ResponseWriter, r *http.Request) *Problem
}

// New returns the handler of all routes.
func New(config Config) *API {
	config.Log = cmp.Or(config.Log, slog.New(slog.DiscardHandler))
	config.AskTimeout, config.InFlightMax = cmp.Or(config.AskTimeout, 3*time.Second), cmp.Or(config.InFlightMax, 8192)
	a := &API{config: config}
	// Log at most one failed request a second. An unavailable shard would otherwise flood the log.
	a.sampledLog = Sampled(config.Log, time.Second)
	post := []string{http.MethodPost}
	get := []string{http.MethodGet, http.MethodHead}
	a.routes = map[string]route{
		entityPrefix + "setArtifactReadByUser": {post, a.set(func(until time.Time) artifact.Command {
			return artifact.MarkRead{Until: until}
		})},
		entityPrefix + "setArtifactAddedToUserFeed": {post, a.set(func(until time.Time) artifact.Command {
			return artifact.AddToFeed{Until: until}
		})},
		entityPrefix + "setArtifactRemovedFromUserFeed": {post, a.set(func(until time.Time) artifact.Command {
			return artifact.RemoveFromFeed{Until: until}
		})},
		entityPrefix + "isArtifactReadByUser": {post, a.is(func(s artifact.State) bool { return s.Read })},
		entityPrefix + "isArtifactInUserFeed": {post, a.is(func(s artifact.State) bool { return s.InFeed })},
		entityPrefix + "getAllStates":         {append(slices.Clone(get), http.MethodPost), a.all},
		"/ready":                              {get, a.ready},
		"/alive":                              {get, alive},
	}
	if config.Members != nil {
		a.routes["/members"] = route{get, a.members}
	}
	if config.Stats != nil {
		a.routes["/stats"] = route{get, a.stats}
	}
	return a
}

// Limit sets the timeouts, the header size limit and the error log of the server that serves the
// API.
func (a *API) Limit(server *http.Server) {
	server.ReadTimeout, server.WriteTimeout, server.IdleTimeout = 10*time.Second, a.config.AskTimeout+10*time.Second, time.Minute
	server.MaxHeaderBytes = 16 << 10
	server.ErrorLog = slog.NewLogLogger(a.sampledLog.Handler(), slog.LevelWarn)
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

// ask sends a command to the entity of p, and returns the entity's state or a Problem for the
// client. The function command builds the command from the request's deadline.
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
		return artifact.State{}, unavailable("the client has gone") // the client never reads this response
	case err == nil:
		if answer.Host != "" {
			w.Header().Set(HostHeader, answer.Host)
		}
		return answer.State, nil
	case errors.Is(err, ErrNoAnswer), errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled),
		errors.Is(err, artifact.ErrTooLate):
		a.sampledLog.Warn("an entity did not answer; more of these may have been left out", "error", err, "pair", p.ID())
		return artifact.State{}, unavailable("the entity did not answer in time; the request may be repeated, also when it was a set")
	}
	a.sampledLog.Error("an entity gave no usable answer", "error", err, "pair", p.ID())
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

// set returns the handler of a write route, which sends the result of command to the entity.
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

// isAnswer is the response body of isArtifactReadByUser and isArtifactInUserFeed.
type isAnswer struct {
	ArtifactID int64  `json:"artifactId"`
	UserID     string `json:"userId"`
	Answer     bool   `json:"answer"`
}

// is returns the handler of a yes-or-no query. fact selects the answer from the entity's state.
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
