package httpapi

import (
	"context"
	"reflect"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/httpapi/internal/routebridge"
)

// Command declares a route that sends a command of type C to an entity, and responds with the reply
// as JSON. The compiler checks that the entities accept C, and infers the other type arguments:
//
//	httpapi.Command[Bid](api, "POST /auctions/{id}/bids", auctions)
//
// pattern has the syntax of http.ServeMux, and must begin with a method. Its first wildcard,
// whatever its name, is the entity's id, and all further wildcards must fill fields. Otherwise the
// route needs the option [ID]. If the id also fills a field, such as an integer or a UUID, it must
// have that type's standard spelling, so that one value can't name several entities.
//
// A field with the tag `path:"name"`, `query:"name"` or `header:"Name"` is read from that
// parameter. The other fields are read from the JSON body, or from the query if the method is GET
// or DELETE. Clients can't set the fields that [Set] or Troupe fills in, and C must contain no ref.
//
// If C has a CommandID method, the header Idempotency-Key fills the field that has the tag
// `header:"Idempotency-Key"`, or else the one text field that the method returns as the key.
// docs/reference/http-api.md has the rules for keys that consist of several parts.
func Command[C actor.RequestOf[M, R], M, R any](api *API, pattern string, entities *troupe.Entities[M], options ...Option) {
	api.declare(pattern, target{
		kind: entityTarget, input: reflect.TypeFor[C](), output: reflect.TypeFor[R](), protocol: reflect.TypeFor[M](),
		missing: entities == nil, entities: entities,
		call: func(ctx context.Context, id string, input any) (any, error) {
			return actor.Call[M, R](ctx, entities.Ref(id), *input.(*C))
		},
	}, options)
}

// Call is like [Command], but sends every request to the same ref, such as that of a singleton or
// of workers.
func Call[C actor.RequestOf[M, R], M, R any](api *API, pattern string, to actor.Ref[M], options ...Option) {
	api.declare(pattern, target{
		kind: refTarget, input: reflect.TypeFor[C](), output: reflect.TypeFor[R](), protocol: reflect.TypeFor[M](),
		missing: to.IsZero(), ref: to.PID(),
		call: func(ctx context.Context, _ string, input any) (any, error) {
			return actor.Call[M, R](ctx, to, *input.(*C))
		},
	}, options)
}

// Func declares a route that calls handle with the request's context, and responds with its result
// as JSON. In is a struct that is filled like the command of a [Command] route; use struct{} for a
// route without input.
//
// If handle fails, Troupe can't know what it did before. So the response never claims that the
// request had no effect, and allows a retry only for a GET or with the option [Idempotent].
func Func[In, Out any](api *API, pattern string, handle func(ctx context.Context, in In) (Out, error), options ...Option) {
	api.declare(pattern, target{
		kind: funcTarget, input: reflect.TypeFor[In](), output: reflect.TypeFor[Out](), missing: handle == nil,
		call: func(ctx context.Context, _ string, input any) (any, error) { return handle(ctx, *input.(*In)) },
	}, options)
}

// State declares a GET route that responds with the stored state of the entity whose id is the
// pattern's wildcard; see [troupe.Reader.Get]. The status is 404 if the entity has stored nothing
// or is deleted, unless the route has the option [ShowInitial].
//
// If the state has the method Inspect() any, the route uses that method's result in place of the
// state, and applies the Inspect methods within that result too. So it never shows what is hidden from
// operators. Use [SharedView] or [View] to decide yourself what clients see.
func State[S, E any](api *API, pattern string, reader troupe.Reader[S, E], options ...Option) {
	api.declare(pattern, target{
		kind: stateTarget, output: reflect.TypeFor[S](), missing: reader == troupe.Reader[S, E]{},
		reader: reader,
		get: func(ctx context.Context, id string) (any, bool, error) {
			state, err := reader.Get(ctx, id)
			return state.Value, state.Seq > 0 && !state.Deleted, err
		},
	}, options)
}

// Live is like [State], but responds with server-sent events: the current state, and then each
// changed state. As with [troupe.Reader.Follow], an entity without data has its initial state, and
// a slow client misses intermediate states. An event's id is the state's sequence number.
//
// If the stream fails or the node stops, the last event has the type "problem" and contains a
// [Problem]. A retryable failure before the first state is sent in the same way, with the status
// 200, because a browser never reconnects after another status. A client that reconnects receives
// the current state again. [Authorize] is called once for each connection, whereas [View] is called
// for each state, and can end the stream with an error. [Until] ends it after a final state.
//
// Without a view, or with a [SharedView], the clients of an entity on a node share one copy and one
// encoding of each state. Without a view, new clients cause another one. Use a View only for few
// clients or a small state. In each case, clients take turns so that they don't starve the entities.
// On a node whose processors are busy, thousands of them therefore lag by seconds, even behind a small
// state; spread them over more nodes.
//
// A comment is sent every 15 s, even while an outage delays the first state, so that proxies keep
// the connection open. A client that blocks a write for a minute is disconnected.
func Live[S, E any](api *API, pattern string, reader troupe.Reader[S, E], options ...Option) {
	api.declare(pattern, target{
		kind: liveTarget, output: reflect.TypeFor[S](), missing: reader == troupe.Reader[S, E]{},
		reader: reader,
		follow: func(ctx context.Context, id string, yield func(liveState, error) bool) {
			reader.Follow(ctx, id)(func(s troupe.State[S], err error) bool { return yield(liveState{s.Seq, s.Value, s}, err) })
		},
		stateOf: func(id string, state any, seq uint64, deleted bool) liveState {
			value, _ := state.(S) // a nil interface stays nil
			return liveState{seq, value, troupe.State[S]{ID: id, Seq: seq, Value: value, Deleted: deleted}}
		},
	}, options)
}

// target is the destination of a route's requests, without its type parameters.
type target struct {
	kind     targetKind
	input    reflect.Type // type of the command or argument; nil if the target reads states
	output   reflect.Type // type of the reply, result or state
	protocol reflect.Type // message type of the receiver; nil unless the target is an actor
	missing  bool         // whether the program passed nil or a zero value, as Describe allows
	ref      actor.PID    // set only for a refTarget
	// entities is set only for an entityTarget.
	entities interface {
		Name() string
		ShardOf(id string) int
	}

	// One of these functions is set. The input of call is a pointer to a value of the type input.
	call   func(ctx context.Context, id string, input any) (any, error)
	get    func(ctx context.Context, id string) (state any, exists bool, err error)
	follow func(ctx context.Context, id string, yield func(liveState, error) bool)

	// reader is set only if the target reads states.
	reader routebridge.Reader
	// stateOf is set together with follow, for the states that clients share.
	stateOf func(id string, state any, seq uint64, deleted bool) liveState
}

type targetKind int

const (
	entityTarget targetKind = iota
	refTarget
	funcTarget
	stateTarget
	liveTarget
)

// name returns the name of the target's entity type, or the path of its ref. The target must not be
// missing, or a function.
func (t *target) name() string {
	switch {
	case t.kind == entityTarget:
		return t.entities.Name()
	case t.readsStates():
		return routebridge.EntityTypeOf(t.reader)
	}
	return t.ref.Path()
}

func (t *target) readsStates() bool { return t.kind == stateTarget || t.kind == liveTarget }

func (t *target) needsID() bool { return t.kind == entityTarget || t.readsStates() }
