package httpapi

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
)

const (
	// keepAliveInterval is the time between the comments that keep proxies from closing an idle
	// stream, and that reveal a client that has vanished.
	keepAliveInterval = 15 * time.Second
	// writeTimeout limits each write to a client that has stopped reading. It must exceed
	// keepAliveInterval, because HTTP/2 resets a stream at its deadline even if nothing is written.
	writeTimeout = time.Minute
)

// serveLive streams the states of an entity. An error before the first event is returned, so that
// the client receives it as a status. A later error becomes the stream's last event.
func (rt *route) serveLive(w http.ResponseWriter, r *http.Request, id string) (err error) {
	if !canFlush(w) {
		return errors.New("the http.ResponseWriter can't flush events: give your middleware's writer the method Unwrap() http.ResponseWriter")
	}
	rt.service.node.Stream(func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithCancel(r.Context())
		defer cancel()
		r = r.WithContext(ctx)
		stream := &eventStream{node: rt.service.node, w: w, cancel: cancel}
		defer stream.close()
		err = rt.sendStates(stream, r, id)
		if err != nil && stream.opened {
			problem := rt.explain(http.Header{}, r, err, progress{outcome: OutcomeNotDone})
			stream.send("event: problem\ndata: %s\n\n", problem.encode())
			err = nil
		}
	})(w, r)
	return err
}

// sendStates follows the entity until an error occurs, which includes the end of r's context.
func (rt *route) sendStates(stream *eventStream, r *http.Request, id string) (err error) {
	defer recoverWithStack(&err)
	var sent []byte
	rt.target.follow(r.Context(), id, func(state any, seq uint64, failure error) bool {
		var data []byte
		if err = failure; err == nil {
			data, err = rt.render(r, state)
		}
		if err != nil {
			return false
		}
		stream.open()
		if r.Method == http.MethodHead {
			return false
		}
		if !bytes.Equal(data, sent) { // a change of hidden fields causes no event
			stream.send("id: %d\ndata: %s\n\n", seq, data)
			sent = data
		}
		return true
	})
	if errors.Is(err, persistence.ErrOffsetAhead) {
		return refuse(http.StatusServiceUnavailable, "the database has lost the latest state; reconnect to receive the stored state")
	}
	return err
}

// canFlush reports whether http.ResponseController can flush w. Trying it would send the status.
func canFlush(w http.ResponseWriter) bool {
	switch w := w.(type) {
	case http.Flusher, interface{ FlushError() error }:
		return true
	case interface{ Unwrap() http.ResponseWriter }:
		return canFlush(w.Unwrap())
	}
	return false
}

// eventStream writes server-sent events, and keeps their connection alive.
type eventStream struct {
	node   *troupe.Node
	cancel func() // ends the request after a failed write
	opened bool   // whether the status has been written; used only by the handler's goroutine

	mu        sync.Mutex          // guards the fields below, and serializes the writes
	w         http.ResponseWriter // nil once the handler returns, after which it must not be used
	keepAlive actor.Timer
}

// open writes the status and the headers, unless it has already done so.
func (s *eventStream) open() {
	if s.opened {
		return
	}
	s.opened = true
	s.w.Header().Set("Content-Type", eventsMedia)
	s.w.Header().Set("Cache-Control", "no-store")
	s.w.Header().Set("X-Accel-Buffering", "no") // nginx would otherwise hold events back
	s.w.WriteHeader(http.StatusOK)
	s.scheduleKeepAlive()
}

func (s *eventStream) scheduleKeepAlive() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.w == nil {
		return
	}
	sys := s.node.System()
	s.keepAlive = sys.Clock().AfterFunc(keepAliveInterval, func() {
		sys.Executor().Go(func() { // a timer's function must not block
			s.send(": keep-alive\n\n")
			s.scheduleKeepAlive()
		})
	})
}

// send writes and flushes one event. If that fails, it ends the request.
func (s *eventStream) send(format string, args ...any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.w == nil {
		return
	}
	controller, now := http.NewResponseController(s.w), s.node.System().Clock().Now()
	_ = controller.SetWriteDeadline(now.Add(writeTimeout)) // not every writer has deadlines
	// That call may have replaced the short deadline that Node.Stream sets when the node stops.
	if s.node.Context().Err() != nil {
		_ = controller.SetWriteDeadline(now.Add(lastWriteTimeout))
	}
	if _, err := fmt.Fprintf(s.w, format, args...); err != nil || controller.Flush() != nil {
		s.cancel()
	}
}

// lastWriteTimeout limits a write on a stopping node, so that a client can't delay the shutdown.
const lastWriteTimeout = 500 * time.Millisecond

func (s *eventStream) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.w = nil
	if s.keepAlive != nil {
		s.keepAlive.Stop()
	}
}
