package client

import (
	"errors"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/client/internal/core"
	"github.com/troupe-go/troupe/client/internal/framing"
	"github.com/troupe-go/troupe/internal/messaging/forward"
)

// maxAckWait is how long a handover waits for the acknowledgements of tells that the gateway has
// already passed on. They make it more likely that the tells have also left the gateway's node, but they
// never come if that node has lost its cluster.
const maxAckWait = time.Second

var errHeld = errors.New("a stopping gateway is still passing on the client's earlier messages to this target; " +
	"allow the ask more time, or send less ahead of it")

// handover keeps messages in order while the client moves from a stopping gateway to the next one. The
// stopping gateway may still have a backlog, so newer messages to the same targets stay in the client's
// buffer. They would have waited behind that backlog on the old connection too. Messages to other
// targets don't wait.
//
// A handover ends when the gateway has answered a barrier and acknowledged the tells, or when its
// connection ends, which drops the backlog. The connector closes that connection if the gateway is
// silent, and at the latest after maxGoodbye. sendQueue.mu guards all fields.
type handover struct {
	conn    *framing.Conn
	targets map[core.Target]bool // the targets of the unacknowledged tells and the unanswered asks
	silence silence
	// ackTimer ends the handover after maxAckWait. It is nil until the gateway has answered the barrier.
	ackTimer actor.Timer
}

// beginHandover appends the client's last requests to conn, whose gateway has said Goodbye. It starts a
// handover if that gateway may still have messages to pass on. The caller must hold o.mu, and flush conn.
func (o *sendQueue) beginHandover(conn *framing.Conn) {
	targets := map[core.Target]bool{}
	if u := o.unacked[conn]; u != nil {
		u.request(conn)
		for _, q := range u.messages {
			targets[q.frame.Target] = true
		}
	}
	for _, ask := range o.asks { //det:ok the result is a set
		if ask.conn == conn {
			targets[ask.to] = true
		}
	}
	if len(targets) > 0 {
		// Waiting for the answers of asks would deadlock a long poll with the request that completes it.
		conn.Put(core.Barrier(core.HandoverBarrier).Append(nil))
		o.handovers = append(o.handovers, &handover{conn: conn, targets: targets})
	}
}

// isHeld reports whether new messages to a target must wait for a handover. The caller must hold o.mu.
func (o *sendQueue) isHeld(to core.Target) bool {
	for _, h := range o.handovers {
		if h.targets[to] {
			return true
		}
	}
	return false
}

// barrierAnswered records that the gateway of conn has passed on all of the client's messages.
func (o *sendQueue) barrierAnswered(conn *framing.Conn) {
	o.mu.Lock()
	for _, h := range o.handovers {
		if h.conn == conn && h.ackTimer == nil {
			h.ackTimer = o.sys.Clock().AfterFunc(maxAckWait, func() { o.endHandover(conn) })
		}
	}
	isComplete := o.isHandoverComplete(conn)
	o.mu.Unlock()
	if isComplete {
		o.endHandover(conn)
	}
}

// isHandoverComplete reports whether conn has a handover whose gateway has answered the barrier and
// acknowledged all tells. The caller must hold o.mu.
func (o *sendQueue) isHandoverComplete(conn *framing.Conn) bool {
	return slices.ContainsFunc(o.handovers, func(h *handover) bool {
		return h.conn == conn && h.ackTimer != nil && o.unacked[conn] == nil
	})
}

// silentHandovers is called at each heartbeat. It returns the connections of the handovers whose
// gateways have been silent for Config.Timeout.
func (o *sendQueue) silentHandovers() (silent []*framing.Conn) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, h := range o.handovers {
		if h.silence.step(h.conn.Progress()) {
			silent = append(silent, h.conn)
		}
	}
	return silent
}

// endHandover ends the handover of conn, if it has one, and sends the messages that were held back. If
// conn is nil, it ends all handovers.
func (o *sendQueue) endHandover(conn *framing.Conn) {
	now := o.sys.Clock().Now()
	o.mu.Lock()
	before := len(o.handovers)
	o.handovers = slices.DeleteFunc(o.handovers, func(h *handover) bool {
		ends := conn == nil || h.conn == conn
		if ends && h.ackTimer != nil {
			h.ackTimer.Stop()
		}
		return ends
	})
	if len(o.handovers) == before {
		o.mu.Unlock()
		return
	}
	next := o.conn
	if next != nil {
		o.putQueued(next, now)
	}
	defer forward.OpenLatches(o.heldSenders.Release())
	o.mu.Unlock()
	if next != nil {
		next.Flush()
	}
	o.notifyIfFlushed() // the buffer may have held only frames of streams, which nobody acknowledges
}
