package client

import (
	"context"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/client/internal/core"
	"github.com/troupe-go/troupe/client/internal/framing"
	"github.com/troupe-go/troupe/internal/local/await"
	"github.com/troupe-go/troupe/internal/local/backpressure"
	"github.com/troupe-go/troupe/internal/local/flow"
)

// unacked has the told messages that were written to one connection, and that the gateway hasn't
// acknowledged. They are never sent again: they are kept to be reported if the connection ends.
// While there are any, a request for an acknowledgement is on its way, so they span about two
// round trips.
type unacked struct {
	messages []queued // in order, without their frames
	requests []int    // for each open request, how many messages it covers
	bytes    int      // of messages
	covered  int      // the sum of requests
}

// request asks the gateway to acknowledge the messages that no request covers yet.
func (u *unacked) request(conn *framing.Conn) {
	if n := len(u.messages) - u.covered; n > 0 {
		u.requests, u.covered = append(u.requests, n), u.covered+n
		conn.Put(core.AckRequest().Append(nil))
	}
}

// isAcknowledged reports whether the loss of a message is the client's to report. Asks and streams
// report their own.
func (q queued) isAcknowledged() bool {
	_, streamed := q.msg.(flow.Frame)
	return q.frame.Kind == core.Tell && !streamed
}

// losses sums up the told messages that the client accepted and may not have delivered.
type losses struct {
	count uint64
	last  error
}

func (l *losses) add(count uint64, cause error) {
	if count > 0 {
		l.count, l.last = l.count+count, cause
	}
}

// track records a told message that was written to conn. The caller holds the lock.
func (o *sendQueue) track(conn *framing.Conn, q queued, bytes int) {
	u := o.unacked[conn]
	if u == nil {
		u = &unacked{}
		o.unacked[conn] = u
	}
	q.frame, q.sent, u.bytes = core.Frame{}, bytes, u.bytes+bytes
	u.messages = append(u.messages, q)
	if len(u.requests) == 0 {
		u.request(conn)
	}
}

// acknowledged handles the answer to the oldest request on conn. The gateway has refused that
// many of the messages, the last one for the given reason.
func (o *sendQueue) acknowledged(conn *framing.Conn, refused uint64, reason string) {
	o.mu.Lock()
	if u := o.unacked[conn]; u != nil && len(u.requests) > 0 {
		n := u.requests[0]
		for i := range n {
			u.bytes -= u.messages[i].sent
		}
		defer backpressure.Open(o.senders.Release())
		clear(u.messages[:n])
		u.messages, u.requests, u.covered = u.messages[n:], u.requests[1:], u.covered-n
		if refused > 0 {
			o.lost.add(min(refused, uint64(n)), fmt.Errorf("the gateway has refused it: %s", reason))
		}
		if len(u.messages) == 0 {
			delete(o.unacked, conn)
		} else if len(u.requests) == 0 {
			u.request(conn)
		}
	}
	o.mu.Unlock()
	conn.Flush()
	o.notifyIfFlushed()
}

// abandon makes the unacknowledged messages of a connection dead letters; nil means all
// connections.
func (o *sendQueue) abandon(conn *framing.Conn, cause error) {
	var messages []queued
	o.mu.Lock()
	for c, u := range o.unacked { //det:ok there is no order between connections
		if conn == nil || c == conn {
			messages = append(messages, u.messages...)
			delete(o.unacked, c)
		}
	}
	o.lost.add(uint64(len(messages)), fmt.Errorf("the gateway hasn't acknowledged it, so it may have arrived or not: %w", cause))
	o.mu.Unlock()
	for _, q := range messages {
		o.sys.Drop(q.to, q.msg, q.from, actor.DropConnectionLost)
	}
	o.notifyIfFlushed()
}

// flush waits until the latch of flushed opens, ctx ends, or limit has passed.
func (o *sendQueue) flush(ctx context.Context, limit time.Duration) {
	await.Within(ctx, o.sys, o.flushed(), limit) // the caller reports what remains
}

// flushed returns a latch that opens when no told message waits for a connection or for an
// acknowledgement.
func (o *sendQueue) flushed() *actor.Latch {
	o.mu.Lock()
	if o.flushing == nil {
		o.flushing = &actor.Latch{}
	}
	latch := o.flushing
	o.mu.Unlock()
	o.notifyIfFlushed()
	return latch
}

func (o *sendQueue) notifyIfFlushed() {
	o.mu.Lock()
	latch := o.flushing
	if latch == nil || len(o.unacked) > 0 || o.queue.hasTells() {
		o.mu.Unlock()
		return
	}
	o.flushing = nil
	o.mu.Unlock()
	latch.Open()
}

// takeLosses returns an error if messages were lost since the last call.
func (o *sendQueue) takeLosses() error {
	o.mu.Lock()
	defer o.mu.Unlock()
	lost := o.lost
	o.lost = (losses{})
	if lost.count == 0 {
		return nil
	}
	return fmt.Errorf("%d messages became dead letters; the last one: %w", lost.count, lost.last)
}
