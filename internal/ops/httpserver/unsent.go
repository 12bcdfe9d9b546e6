package httpserver

import (
	"context"
	"net"
	"sync"
)

// LimitUnsent makes writes to the connection of a request block while a little data waits to be sent.
// ctx is the request's context. A stream can then skip to its newest value, instead of queueing
// megabytes of outdated ones. It has no effect except on Linux, and in a [Server].
//
// The limit ends with ctx, so that a stopping node needn't wait to write its last event. Call lift
// before the handler returns, because the connection may then carry another request.
func LimitUnsent(ctx context.Context) (lift func()) {
	q, ok := ctx.Value(sendQueueKey{}).(*sendQueue)
	if !ok {
		return func() {}
	}
	q.add(0, 1)
	end := sync.OnceFunc(func() { q.add(0, -1) })
	forget := context.AfterFunc(ctx, end)
	return func() {
		forget()
		end()
	}
}

// sendQueue manages the limit on the unsent data of one connection. With HTTP/2, several requests share
// a connection. The limit then applies only while all of them want it, because it could make the others
// miss their write deadlines.
type sendQueue struct {
	conn net.Conn

	mu       sync.Mutex
	requests int // number of open requests; always 0 with HTTP/1, which has one at a time
	limiting int // number of open requests that have called LimitUnsent
	// restore removes the limit. It is nil while there is none.
	restore func()
}

type sendQueueKey struct{}

// add changes the counters of q by the given amounts, and sets or removes the limit accordingly.
func (q *sendQueue) add(requests, limiting int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.requests += requests
	q.limiting += limiting
	switch isWanted := q.limiting > 0 && q.limiting >= q.requests; {
	case isWanted && q.restore == nil:
		q.restore = limitUnsent(q.conn)
	case !isWanted && q.restore != nil:
		q.restore()
		q.restore = nil
	}
}
