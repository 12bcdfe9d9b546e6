package gateway

import (
	"errors"
	"time"

	"github.com/troupe-go/troupe/client/internal/core"
)

const (
	helloTimeout = 5 * time.Second       // time allowed for a new connection to send its Hello
	minPing      = 25 * time.Millisecond // shortest ping interval that a client can request
	maxPing      = 10 * time.Second      // longest ping interval that a client can request
	maxSilent    = 20                    // silent ping intervals before a client is disconnected
	// pauseSilent is the number of the client's pings that may be missing before its backlog pauses.
	// The gateway notices that at most three intervals after the network has failed, and a client
	// fails over after three at the earliest.
	pauseSilent = 2
)

var (
	errNoHello = errors.New("it hasn't said hello in time")
	errSilent  = errors.New("the client is silent")
)

// presence specifies whether a client still counts as connected, given how long it has been silent.
type presence int

const (
	present presence = iota
	// doubtful means that the client may have failed over, and may be sending newer messages through
	// another gateway. It may also have only paused, so it is too early to drop its messages.
	doubtful
	gone
)

// heartbeat measures the silence of one client.
type heartbeat struct {
	every       time.Duration // interval between the gateway's pings; 0 before the handshake
	clientEvery time.Duration // interval between the client's pings, which may exceed maxPing
	progress    uint64        // bytes received plus frames read, as of the last step
	silent      int           // consecutive steps without progress
}

// step is called once in each interval, with the connection's progress. excused reports that a lack of
// progress has a known reason.
func (h *heartbeat) step(progress uint64, excused bool) presence {
	if progress != h.progress || excused {
		h.progress, h.silent = progress, 0
		return present
	}
	h.silent++
	switch {
	case h.silent >= maxSilent:
		return gone
	case time.Duration(h.silent)*h.every/pauseSilent >= h.clientEvery:
		return doubtful
	}
	return present
}

// startHeartbeat replaces the timer of the handshake with that of the pings. requested is the interval
// from the client's Hello.
func (s *session) startHeartbeat(requested time.Duration) {
	h := heartbeat{every: min(max(requested, minPing), maxPing), clientEvery: max(requested, minPing)}
	s.mu.Lock()
	s.heartbeat = h
	s.timer.Stop()
	s.mu.Unlock()
	s.schedule(h.every)
}

// schedule sets a timer to call tick after d, unless the session has closed.
func (s *session) schedule(d time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.ended {
		s.timer = s.gateway.sys.Clock().AfterFunc(d, s.tick)
	}
}

// tick sends a heartbeat and schedules the next one. It closes the connection instead if the client
// hasn't completed the handshake, or is gone. It also pauses the backlog of a silent client, and
// redirects the client if the node is outside its cluster.
func (s *session) tick() {
	// Nothing arrives while the gateway doesn't read, and a client sends no pings after its Goodbye.
	excused := s.handling.Load() || s.goodbyeRead.Load()
	s.mu.Lock()
	every, client := s.heartbeat.every, s.heartbeat.step(s.conn.Progress(), excused)
	s.mu.Unlock()
	switch {
	case every == 0:
		s.conn.Close(errNoHello)
		return
	case client == gone:
		s.conn.Close(errSilent)
		// The reading goroutine may just have begun to wait for the backlog, and Closed is called only
		// after it has returned.
		s.backlog.unpause()
		return
	case client == doubtful:
		s.backlog.pause()
	default:
		s.backlog.unpause()
	}
	s.send(core.Frame{Kind: core.Ping})
	s.announce()
	// The node may have left its cluster, or opened it, since it accepted the client.
	if s.gateway.refusesClients() {
		s.goodbye()
	}
	s.schedule(every)
}
