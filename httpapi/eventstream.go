package httpapi

import (
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
)

const (
	// keepAliveInterval is the time between the comments that keep proxies from closing an idle
	// stream, and that reveal a client that has vanished.
	keepAliveInterval = 15 * time.Second
	// writeTimeout limits each write to a client that has stopped reading. It must exceed
	// keepAliveInterval, because HTTP/2 resets a stream at its deadline even if nothing is written.
	writeTimeout = time.Minute
	// writeMax is the size of the largest write. Each has its own deadline, so that a slow client that
	// keeps reading receives even a state that takes it longer than writeTimeout.
	writeMax = 64 << 10
)

// beginEvents writes the status and the headers of a stream of server-sent events.
func beginEvents(w http.ResponseWriter) {
	w.Header().Set("Content-Type", eventsMedia)
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("X-Accel-Buffering", "no") // nginx would otherwise hold events back
	w.WriteHeader(http.StatusOK)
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

	mu        sync.Mutex          // guards the fields below, and serializes the writes
	w         http.ResponseWriter // nil once the handler returns, after which it must not be used
	opened    bool                // whether the status has been written
	keepAlive actor.Timer
}

// scheduleKeepAlive sends a comment at intervals. If the first state is slow, as in a database
// outage, the first comment also opens the stream. A proxy would otherwise time out and answer
// with 504, after which a browser never reconnects.
func (s *eventStream) scheduleKeepAlive() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.w == nil {
		return
	}
	sys := s.node.System()
	s.keepAlive = sys.Clock().AfterFunc(keepAliveInterval, func() {
		sys.Executor().Go(func() { // a timer's function must not block
			s.send([]byte(": keep-alive\n\n"))
			s.scheduleKeepAlive()
		})
	})
}

// send writes and flushes one event, after the status if it is the first. If that fails, it ends
// the request.
func (s *eventStream) send(event []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.w == nil {
		return
	}
	if !s.opened {
		s.opened = true
		beginEvents(s.w)
	}
	controller, isStopping := http.NewResponseController(s.w), false
	for part := range slices.Chunk(event, writeMax) {
		if !isStopping { // on a stopping node, one deadline covers the rest of the event
			isStopping = s.renewDeadline(controller)
		}
		if _, err := s.w.Write(part); err != nil {
			s.cancel()
			return
		}
	}
	if controller.Flush() != nil {
		s.cancel()
	}
}

// renewDeadline sets the deadline of the next write, and reports whether the node is stopping.
func (s *eventStream) renewDeadline(controller *http.ResponseController) (isStopping bool) {
	now := s.node.System().Clock().Now()
	_ = controller.SetWriteDeadline(now.Add(writeTimeout)) // not every writer has deadlines
	// That call may have replaced the short deadline that Node.Stream sets when the node stops.
	isStopping = s.node.Context().Err() != nil
	if isStopping {
		_ = controller.SetWriteDeadline(now.Add(lastWriteTimeout))
	}
	return isStopping
}

// lastWriteTimeout limits the writing of an event on a stopping node, so that a client can't delay the shutdown.
const lastWriteTimeout = 500 * time.Millisecond

func (s *eventStream) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.w = nil
	if s.keepAlive != nil {
		s.keepAlive.Stop()
	}
}

// closeIfUnused closes a stream that has written nothing, so that the caller can send another
// response without racing with a keep-alive. It reports whether it has done so.
func (s *eventStream) closeIfUnused() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.opened {
		s.w = nil
	}
	return !s.opened
}
