package gateway

import (
	"bytes"
	"errors"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/client/internal/core"
)

const (
	// maxStall is how long a client with a full buffer may read nothing.
	maxStall = 5 * time.Second
	// minBuffer is how many bytes may wait for a client, however short the node is of memory.
	minBuffer = 16 << 10
	// maxOverdraft is how many bytes of small frames may go into a full buffer.
	maxOverdraft = 1 << 20
	// maxTunnelMailbox is how many messages may wait for one actor or subscription of a client behind a full buffer.
	maxTunnelMailbox = 100_000
	// maxBacklog is how many bytes of a client's frames may wait behind a message whose way is full.
	maxBacklog = 2 * core.WindowMax
)

var errAborted = errors.New("a decoder or another function of the program has ended its goroutine, by runtime.Goexit or testing.T.FailNow: return an error instead")

// counter returns the function that counts the buffer of one client in the node's account.
func (g *Gateway) counter() func(change int) {
	bytes := 0
	return func(change int) {
		g.account.Force(&g.buffers, int64(change))
		bytes += change
		switch {
		case change > 0 && bytes == change:
			g.waiting.Add(1)
		case change < 0 && bytes == 0:
			g.waiting.Add(-1)
		}
	}
}

// bufferMax returns how many bytes may wait for one client now: its part of what the node has room for.
func (g *Gateway) bufferMax() int {
	return int(min(int64(g.cfg.BufferMax), max(g.account.Allowance(&g.buffers)/max(g.waiting.Load(), 1), minBuffer)))
}

// awaitRoom returns nil if the buffer for the client has room, and otherwise a latch that opens when it is worth
// asking again. It disconnects a client that has stopped reading.
func (s *session) awaitRoom() *actor.Latch {
	ok, retry := s.conn.Room(s.gateway.bufferMax(), s.stall)
	if !ok && retry == nil {
		s.conn.Close(errSlow)
	}
	return retry
}

// whenRoom calls f as soon as the buffer for the client has room, or the connection has ended.
func (s *session) whenRoom(f func()) {
	retry := s.awaitRoom()
	if retry == nil {
		f()
		return
	}
	retry.Notify(func() { s.gateway.sys.Executor().Go(func() { s.whenRoom(f) }) })
}

// send writes a small frame, without waiting for room.
func (s *session) send(f core.Frame) {
	b := f.Append(nil)
	if s.awaitRoom() == nil {
		s.overdraft.Store(0)
	} else if s.overdraft.Add(int64(len(b))) > maxOverdraft {
		s.conn.Close(errSlow)
		return
	}
	s.conn.Send(b)
}

// wayFull is the result of a patient message that its target's connection or buffer has no room for.
type wayFull struct{ retry *actor.Latch }

func (wayFull) Error() string { return "the way to the target is full" }

// backlog has the frames of a client that wait behind a message whose way is full. Requests for acknowledgements
// wait there too, which makes the client's senders wait. While there are any, a goroutine of the session handles
// them instead of the reader.
type backlog struct {
	mu     sync.Mutex
	frames [][]byte // the first one is being handled
	bytes  int
	room   *actor.Latch // that the reader waits for; nil: it doesn't wait
}

func backlogSize(frame []byte) int { return len(frame) + 32 }

func (q *backlog) isEmpty() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.frames) == 0
}

// add keeps a copy of a frame. room is not nil if the reader has to wait.
func (q *backlog) add(frame []byte) (first bool, room *actor.Latch) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.frames, q.bytes = append(q.frames, bytes.Clone(frame)), q.bytes+backlogSize(frame)
	if q.bytes > maxBacklog {
		q.room = &actor.Latch{}
	}
	return len(q.frames) == 1, q.room
}

// next removes the first frame if it is done, and returns the frame to handle; nil if there is none.
func (q *backlog) next(done bool) []byte {
	q.mu.Lock()
	defer q.mu.Unlock()
	if done {
		q.bytes -= backlogSize(q.frames[0])
		q.frames[0], q.frames = nil, q.frames[1:]
	}
	if q.room != nil && q.bytes <= maxBacklog/2 {
		q.room.Open()
		q.room = nil
	}
	if len(q.frames) == 0 {
		q.frames = nil
		return nil
	}
	return q.frames[0]
}

// handleInOrder handles a frame, or keeps its bytes b for later. A publication is always kept, because Publish
// blocks. The reader only blocks for a client that ignores its window, as release 0.3 does.
func (s *session) handleInOrder(f core.Frame, b []byte) {
	if s.backlog.isEmpty() && (f.Kind != core.Tell || f.Target.Kind != core.Publication) && s.handle(f) == nil {
		return
	}
	first, room := s.backlog.add(b)
	if first {
		s.gateway.sys.Executor().Go(func() { s.handleBacklog(false) })
	}
	if room != nil {
		s.gateway.sys.Executor().Wait(room)
	}
}

// handleBacklog handles frames until there are none. done says that the first one is handled already.
func (s *session) handleBacklog(done bool) {
	var f core.Frame
	returned := false
	defer func() {
		if !returned { // a decoder has ended the goroutine
			s.abort(f, errAborted)
			s.gateway.sys.Executor().Go(func() { s.handleBacklog(true) })
		}
	}()
	for b := s.backlog.next(done); b != nil; b = s.backlog.next(true) {
		f, _ = core.Decode(b) // Frame has decoded it before
		for retry := s.handle(f); retry != nil; retry = s.handle(f) {
			s.gateway.sys.Executor().Wait(retry)
		}
	}
	returned = true
}
