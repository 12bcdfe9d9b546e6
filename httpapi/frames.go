package httpapi

import (
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"slices"

	"github.com/troupe-go/troupe/httpapi/internal/routebridge"
)

// liveState is one state that a Live route has read.
type liveState struct {
	seq   uint64
	value any // the entity's state, of the reader's type S
	whole any // the troupe.State[S] that contains the state
}

// frame is a state in the form in which a Live route sends it. Many clients may share a frame, so it
// is never changed, and doesn't keep the state in memory.
type frame struct {
	event    []byte // the whole server-sent event
	data     []byte // the JSON within event
	isFinal  bool   // result of the function of Until
	untilErr error  // a panic of that function, which ends the stream after the event
}

// errAborted replaces a panic with http.ErrAbortHandler during the rendering of a frame. That may run
// on a goroutine of its own, but net/http needs the panic on the goroutine of each request.
var errAborted = errors.New("the program has aborted the response")

// followFrames passes the frames of an entity to yield, until that returns false or has received an
// error. All clients of the route share the frames, unless a View needs the request.
func (rt *route) followFrames(r *http.Request, id string, yield func(*frame, error) bool) {
	if rt.view != nil && !rt.view.shared {
		rt.target.follow(r.Context(), id, func(state liveState, err error) bool {
			if err != nil {
				return yield(nil, err)
			}
			return yield(rt.render(r, state))
		})
		return
	}
	// This function must not use r, because other clients receive its results.
	render := func(state any, seq uint64, deleted bool) (any, error) {
		return rt.render(nil, rt.target.stateOf(id, state, seq, deleted))
	}
	// Only a SharedView promises to ignore the time. Inspect, MarshalJSON and Until may read the clock.
	renderer := routebridge.Renderer{Key: rt, Render: render, Name: rt.describeRendering(), DependsOnlyOnState: rt.view != nil}
	routebridge.FollowRendered(r.Context(), rt.target.reader, id, renderer)(func(shared any, err error) bool {
		f, _ := shared.(*frame) // nil with an error
		return yield(f, err)
	})
}

// describeRendering names the program's functions that the rendering of a shared frame calls.
func (rt *route) describeRendering() string {
	functions := "Inspect or MarshalJSON"
	if rt.until != nil {
		functions = "Until, " + functions
	}
	if rt.view != nil {
		functions = "SharedView, " + functions
	}
	return functions + " in the route " + rt.pattern.text
}

// render returns the frame of a state. r is nil if the frame is shared.
func (rt *route) render(r *http.Request, state liveState) (_ *frame, err error) {
	defer recoverRendering(&err)
	value, err := rt.redact(state.value)
	if err != nil {
		return nil, err
	}
	data, err := rt.encode(r, reflect.TypeOf(state.value), value)
	if err != nil {
		return nil, err
	}
	// Without spare capacity, middleware that appends to the event gets its own copy.
	f := &frame{event: slices.Clip(fmt.Appendf(nil, stateEvent, state.seq, data))}
	end := len(f.event) - len("\n\n")
	f.data = f.event[end-len(data) : end]
	if rt.until != nil && (r == nil || r.Method != http.MethodHead) {
		f.isFinal, f.untilErr = rt.until.isReached(state)
	}
	return f, nil
}

// isReached calls the function of Until.
func (e *streamEnd) isReached(state liveState) (_ bool, err error) {
	defer recoverRendering(&err)
	return e.final(state.whole), nil
}

// recoverRendering is like recoverWithStack, but turns http.ErrAbortHandler into errAborted.
func recoverRendering(err *error) {
	switch v := recover(); v {
	case nil:
	case http.ErrAbortHandler:
		*err = errAborted
	default:
		*err = panicError(v)
	}
}
