package client

import (
	"github.com/troupe-go/troupe/client/internal/core"
	"github.com/troupe-go/troupe/client/internal/framing"
	"github.com/troupe-go/troupe/internal/messaging/forward"
)

const (
	// maxUnacked limits the memory, in bytes, of the tells that wait for their acknowledgements while
	// the gateway reaches no majority of its cluster.
	maxUnacked = 64 << 20
	// queuedOverhead is the approximate size, in bytes, of the entry for one unacknowledged tell.
	queuedOverhead = 256
)

// window is the send window of the current connection. It limits the bytes of the tells that the gateway
// hasn't passed on yet, so that a slow target slows the senders down.
//
// Normally acknowledgements reopen the window. But they also wait for a majority of the cluster, which
// takes seconds if one of two nodes is lost, even if that node has nothing to do with the tells. So when
// half of the window is used, the client sends a barrier, which the gateway answers without its cluster.
type window struct {
	sent int64 // bytes of all tells that were written to the connection
	// asked is the value of sent at the last barrier, and passed its value at the last answered one.
	asked, passed int64
}

func (o *sendQueue) windowSize() int { return min(o.max/2, core.WindowMax) }

// windowUsed returns the bytes of the tells in u that the gateway may not have passed on yet. u must
// belong to the current connection. The caller must hold o.mu.
func (o *sendQueue) windowUsed(u *unacked) int {
	return int(min(int64(u.bytes), o.window.sent-o.window.passed))
}

// isWindowFull reports whether senders must wait for the gateway. The caller must hold o.mu.
func (o *sendQueue) isWindowFull() bool {
	u := o.unacked[o.conn]
	return u != nil && (o.windowUsed(u) > o.windowSize() || u.bytes+len(u.messages)*queuedOverhead > maxUnacked)
}

// probeWindow queues a barrier on conn, the current connection, if half of the window is used and no
// barrier is outstanding. The caller must hold o.mu, and flush conn.
func (o *sendQueue) probeWindow(conn *framing.Conn, u *unacked) {
	if w := &o.window; w.asked == w.passed && o.windowUsed(u) > o.windowSize()/2 {
		w.asked = w.sent
		conn.Put(core.Barrier(core.WindowBarrier).Append(nil))
	}
}

// reopenWindow handles the answer to the barrier of [sendQueue.probeWindow].
func (o *sendQueue) reopenWindow(conn *framing.Conn) {
	o.mu.Lock()
	if conn == o.conn {
		o.window.passed = o.window.asked
		if u := o.unacked[conn]; u != nil {
			o.probeWindow(conn, u)
		}
		defer forward.OpenLatches(o.senders.Release())
	}
	o.mu.Unlock()
	conn.Flush()
}
