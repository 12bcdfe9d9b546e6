package troupetest

import (
	"context"
	"mime"
	"net/http"
	"runtime/debug"
	"strings"
	"sync"
	"testing"
	"time"
)

const (
	eventsMedia = "text/event-stream"
	// eventWithin limits each wait of an EventStream. It is virtual time inside synctest.Test.
	eventWithin = 10 * time.Second
)

// EventStream is a response with server-sent events, which the test reads while the handler is
// still running. Make one with [Node.Events].
//
// Call its methods only from the test's goroutine. Each waits for at most ten seconds, and then
// fails the test. If an event is due later, sleep first, inside synctest.Test.
type EventStream struct {
	// Response holds the status and the headers. Its Body is set only if the handler has answered
	// with something other than events, such as an error.
	Response

	t      testing.TB
	target string
	cancel func()
	writer *eventWriter
}

// Events sends a GET request for server-sent events, as a browser's EventSource does, and returns
// when the status has arrived. The request ends with the test, at the latest. Unlike a browser, the
// stream never reconnects; to test that, call Events again with the header Last-Event-ID.
//
// The simulator has no such method, because its script can't run beside a handler. There, use
// [Simulation.Request] for a stream that ends: the response's Body holds the text of all events.
func (n *Node) Events(target string) *EventStream {
	n.t.Helper()
	return Caller{node: n}.Events(target)
}

// Events is like [Node.Events], but adds the caller's headers.
func (c Caller) Events(target string) *EventStream {
	t, handler := c.node.t, c.node.Handler()
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	r := newRequest(ctx, c.header, http.MethodGet, target, "")
	if r.Header.Get("Accept") == "" {
		r.Header.Set("Accept", eventsMedia)
	}
	w := &eventWriter{request: ctx, header: http.Header{}, changed: make(chan struct{}, 1)}
	w.parser.id = r.Header.Get("Last-Event-ID")
	s := &EventStream{t: t, target: target, cancel: cancel, writer: w}
	t.Cleanup(s.Close)
	go func() {
		defer w.finish()
		defer cancel()
		defer func() {
			if v := recover(); v != nil && v != http.ErrAbortHandler { // that value only closes the connection
				t.Errorf("GET %s: the handler has panicked: %v\n%s", target, v, debug.Stack())
			}
		}()
		handler.ServeHTTP(w, r)
	}()
	s.await("the status hasn't arrived; the handler must flush it", func(got *received) bool {
		s.Response = got.response
		return got.ended || got.streaming
	})
	return s
}

// Next returns the next event. It fails the test if the stream ends first.
func (s *EventStream) Next() Event {
	s.t.Helper()
	var next []Event
	s.await("no event has arrived", func(got *received) bool {
		if len(got.events) > 0 {
			next, got.events = got.events[:1], got.events[1:]
		}
		return next != nil || got.ended
	})
	if next == nil {
		s.t.Fatalf("GET %s: the response has ended without a further event: %v", s.target, s.Response)
	}
	return next[0]
}

// Rest waits until the stream has ended, and returns the events that Next hasn't returned.
func (s *EventStream) Rest() (events []Event) {
	s.t.Helper()
	s.await("the stream hasn't ended", func(got *received) bool {
		if got.ended {
			events, got.events = got.events, nil
		}
		return got.ended
	})
	return events
}

// Close cancels the request, as a client that disconnects does, and waits until the handler has
// returned. It may be called repeatedly.
func (s *EventStream) Close() {
	s.t.Helper()
	s.cancel()
	s.await("the handler hasn't returned, although the request's context is cancelled", func(got *received) bool { return got.ended })
}

// await waits until done returns true. After eventWithin, it fails the test with the text failure.
func (s *EventStream) await(failure string, done func(*received) bool) {
	s.t.Helper()
	timeout := time.NewTimer(eventWithin)
	defer timeout.Stop()
	for !s.writer.inspect(done) {
		select {
		case <-s.writer.changed:
		case <-timeout.C:
			s.t.Fatalf("GET %s: after %v, %s", s.target, eventWithin, failure)
		}
	}
}

// received is the part of a response that has reached the client.
type received struct {
	response  Response
	streaming bool    // whether the handler has flushed the status of a stream of events
	events    []Event // events that the test hasn't read yet
	ended     bool    // whether the handler has returned
}

// eventWriter is the http.ResponseWriter of an EventStream. Events reach the test only when the
// handler flushes or returns, so a missing flush fails in a test as it would with a real client.
// Writes never block, so a test that doesn't read can't delay the node.
type eventWriter struct {
	request context.Context
	header  http.Header
	changed chan struct{} // wakes the waiting test after got has changed

	mu        sync.Mutex // guards the fields below
	unflushed strings.Builder
	parser    eventParser
	got       received
}

// Header implements http.ResponseWriter.
func (w *eventWriter) Header() http.Header { return w.header }

// WriteHeader implements http.ResponseWriter.
func (w *eventWriter) WriteHeader(status int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.got.response.Status == 0 && status >= http.StatusOK { // a 1xx status precedes the real one
		w.got.response = Response{Status: status, Header: w.header.Clone()}
	}
}

// Write implements http.ResponseWriter.
func (w *eventWriter) Write(data []byte) (int, error) {
	if err := w.request.Err(); err != nil {
		return 0, err
	}
	w.WriteHeader(http.StatusOK)
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.unflushed.Write(data)
}

// Flush implements http.Flusher.
func (w *eventWriter) Flush() { w.deliver(false) }

// finish records that the handler has returned.
func (w *eventWriter) finish() { w.deliver(true) }

func (w *eventWriter) deliver(ended bool) {
	w.WriteHeader(http.StatusOK)
	w.mu.Lock()
	defer w.mu.Unlock()
	got := &w.got
	media, _, _ := mime.ParseMediaType(got.response.Header.Get("Content-Type"))
	got.streaming, got.ended = got.response.Status == http.StatusOK && media == eventsMedia, got.ended || ended
	if got.streaming {
		got.events = append(got.events, w.parser.parse(w.unflushed.String())...)
		w.unflushed.Reset()
	} else {
		got.response.Body = strings.TrimSpace(w.unflushed.String())
	}
	select {
	case w.changed <- struct{}{}:
	default:
	}
}

// inspect calls f with the lock held.
func (w *eventWriter) inspect(f func(*received) bool) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return f(&w.got)
}
