package httpapi

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"reflect"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/httpapi/internal/routebridge"
	"github.com/troupe-go/troupe/persistence"
)

// The events of a stream, as formats for fmt.Fprintf.
const (
	stateEvent   = "id: %d\ndata: %s\n\n"
	problemEvent = "event: problem\ndata: %s\n\n"
	// A browser ignores an event without data.
	endEvent = "event: end\nid: " + endID + "\ndata: {}\n\n"
)

// endID is the id of the event that follows a final state. A browser sends it back when it
// reconnects, so any node can tell that it has seen everything, without reading the store.
const endID = "end"

// Until ends the stream of a [Live] route after a state for which final returns true. The last
// event then has the type "end". A browser's EventSource reconnects once more, receives the status
// 204, and stops. A new client still receives the final state. Unlike a [View], final receives the
// whole state, even if that has an Inspect method. It must not block, because the clients of an
// entity share its calls unless the route has a View. It should depend only on the state, because
// nothing calls it when time passes. On a route with a [SharedView], it must.
func Until[S any](final func(state troupe.State[S]) bool) Option {
	end := &streamEnd{state: reflect.TypeFor[S](), final: func(state any) bool { return final(state.(troupe.State[S])) }}
	return end.option(final != nil)
}

// streamEnd holds the argument of [Until].
type streamEnd struct {
	state reflect.Type
	final func(state any) bool
}

func (e *streamEnd) option(valid bool) Option {
	return newOption(valid, "the function of Until is nil", func(s *settings) { s.until = e })
}

// checkUntil returns an error if the option Until doesn't suit the route.
func (rt *route) checkUntil() error {
	switch {
	case rt.until == nil:
		return nil
	case rt.target.kind != liveTarget:
		return errors.New("only a Live route has a stream that can end: remove the option Until")
	case rt.until.state != rt.target.output:
		return fmt.Errorf("the function of Until takes a troupe.State[%v], but the state is a %v: change its parameter", rt.until.state, rt.target.output)
	}
	return nil
}

// serveLive streams the states of an entity. An error before the first event is returned, because
// it may still become the response's status. A later error becomes the stream's last event.
func (rt *route) serveLive(w http.ResponseWriter, r *http.Request, id string) (err error) {
	if rt.until != nil && r.Header.Get("Last-Event-ID") == endID {
		w.Header().Set("Cache-Control", "no-store") // a cache mustn't give this response to a new client
		w.WriteHeader(http.StatusNoContent)
		return nil
	}
	if !canFlush(w) {
		return errors.New("the http.ResponseWriter can't flush events: give your middleware's writer the method Unwrap() http.ResponseWriter")
	}
	rt.service.node.Stream(func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithCancel(r.Context())
		defer cancel()
		r = r.WithContext(ctx)
		// A client skips states only while a write blocks, but the kernel would first accept megabytes.
		defer routebridge.LimitUnsent(ctx)()
		stream := &eventStream{node: rt.service.node, w: w, cancel: cancel}
		defer stream.close()
		if r.Method != http.MethodHead {
			stream.scheduleKeepAlive()
		}
		err = rt.sendStates(stream, r, id)
		if unused := stream.closeIfUnused(); unused && err == nil { // only a HEAD ends like that
			beginEvents(w)
		} else if !unused && err != nil {
			problem := rt.explain(http.Header{}, r, err, progress{outcome: OutcomeNotDone})
			stream.send(fmt.Appendf(nil, problemEvent, problem.encode()))
			err = nil
		}
	})(w, r)
	return err
}

// sendStates follows the entity until its final state or an error, such as the end of r's context.
func (rt *route) sendStates(stream *eventStream, r *http.Request, id string) (err error) {
	defer recoverWithStack(&err)
	var sent []byte
	rt.followFrames(r, id, func(f *frame, failure error) bool {
		if err = failure; err != nil || r.Method == http.MethodHead {
			return false
		}
		if !bytes.Equal(f.data, sent) { // a change of hidden fields causes no event
			stream.send(f.event)
		}
		sent = f.data // even if it is equal, so that the older frame can be freed
		if f.isFinal {
			stream.send([]byte(endEvent))
		}
		err = f.untilErr
		return err == nil && !f.isFinal
	})
	if errors.Is(err, errAborted) {
		panic(http.ErrAbortHandler)
	}
	if errors.Is(err, persistence.ErrOffsetAhead) {
		// A refusal isn't logged, so let the node count this failure among those with the status 503.
		troupe.Statuses{persistence.ErrOffsetAhead: http.StatusServiceUnavailable}.Explain(http.Header{}, r, err)
		return refuse(http.StatusServiceUnavailable, "the database has lost the latest state; reconnect to receive the stored state")
	}
	// Usually the client is gone. If middleware has cancelled the request instead, it should reconnect.
	if errors.Is(err, context.Canceled) && r.Context().Err() != nil {
		return refuse(http.StatusServiceUnavailable, "the stream was interrupted; reconnect to receive the current state")
	}
	return err
}
