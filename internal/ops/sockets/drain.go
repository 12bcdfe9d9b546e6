package sockets

import (
	"context"
	"net"
	"time"
)

const (
	// quietAfter is how long a client must have sent nothing before a Drain assumes that it isn't in
	// the middle of a message. It allows for a lost packet.
	quietAfter = 500 * time.Millisecond
	// pollEvery is how often a Drain examines its connections. It has to poll, because neither a quiet
	// client nor a closed net.Conn triggers a notification.
	pollEvery = 20 * time.Millisecond
	// reportWithin is the time that a stop keeps for closing the connections and reporting that. Once
	// its phase has timed out, the node no longer waits for the report.
	reportWithin = 100 * time.Millisecond
)

// Fit shortens the two periods of a stop so that they end before the deadline of ctx, if it has one.
// accepting is how long a port keeps accepting, and grace is how long its handlers have afterwards. If
// both don't fit, the first gets at most half of the time, so that the handlers can still finish.
func Fit(ctx context.Context, accepting, grace time.Duration) (time.Duration, time.Duration) {
	deadline, ok := ctx.Deadline()
	if !ok {
		return accepting, grace
	}
	left := max(time.Until(deadline), 0)
	left -= min(reportWithin, left/10)
	accepting = min(accepting, max(left-grace, left/2))
	return accepting, min(grace, left-accepting)
}

// Drain asks the handlers of connections to return, in two steps:
//
//  1. A connection's reads fail once it has no unread data and has received nothing for quietAfter,
//     or at the latest after a quarter of Grace.
//  2. After three quarters of Grace, the handlers' contexts are cancelled. With the default of 10 s,
//     a request that begins as the reads end still has the 5 s of an ask.
type Drain struct {
	// Grace is the time that the handlers have to return.
	Grace time.Duration
	// Notice is how long the handlers may say goodbye before any read fails. It ends after a quarter of
	// Grace at the latest.
	Notice time.Duration
	// Open returns the connections that are being served, and the number of running handlers.
	Open func() (conns []net.Conn, handlers int)
	// Cancel cancels the contexts of the handlers.
	Cancel func()
	// Arriving is closed once Open can report no further connections. It is nil if that is already so.
	Arriving <-chan struct{}
}

// Run returns true as soon as no connection or handler is left. It returns false if Grace has passed
// or ctx is done first; the caller should then close the remaining connections.
func (d Drain) Run(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, d.Grace)
	defer cancel()
	readsEnd := time.Now().Add(d.Grace / 4)
	noticeEnds := time.Now().Add(min(d.Notice, d.Grace/4))
	defer time.AfterFunc(d.Grace-d.Grace/4, d.Cancel).Stop()
	poll := time.NewTicker(pollEvery)
	defer poll.Stop()
	for {
		conns, handlers := d.Open()
		if len(conns)+handlers == 0 && d.Arriving == nil {
			return true
		}
		if !time.Now().Before(noticeEnds) {
			interruptReads(conns, readsEnd)
		}
		select {
		case <-poll.C:
		case <-d.Arriving:
			d.Arriving = nil
		case <-ctx.Done():
			return false
		}
	}
}

// interruptReads makes the reads of the quiet connections fail, and from readsEnd on those of all.
func interruptReads(conns []net.Conn, readsEnd time.Time) {
	now := time.Now()
	for _, conn := range conns {
		if !now.Before(readsEnd) {
			// A handler that renews its deadline before each read would escape ours, as long as its
			// client sends each request promptly. So its read must keep waiting until our next
			// deadline. Closing the reading half instead would look like the end of the client's data.
			stallReads(conn)
		} else if isReceiving(conn, quietAfter) {
			continue
		}
		_ = conn.SetReadDeadline(now) // it fails only if conn is closed or has no deadlines
	}
}
