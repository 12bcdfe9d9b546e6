package queue

import "sync/atomic"

// Account tracks how many of the messages sent on one connection the peer has read. Its counts
// start at the first message ever added to the send queue, so they include earlier connections.
type Account struct {
	// sent is the number of messages sent. It is updated when the connection is detached from its
	// send queue, not for each message.
	sent     atomic.Uint64
	received atomic.Uint64 // count of messages that the peer has confirmed as read
	final    atomic.Bool   // set if the peer has announced that it will read no more
	opened   atomic.Bool
}

// open initialises the account for a new connection. before is the number of messages that have
// left the queue earlier.
func (a *Account) open(before uint64) {
	a.sent.Store(before)
	a.received.Store(before)
	a.opened.Store(true)
}

// IsOpened reports whether the connection has completed its handshake, and has been attached to a
// send queue.
func (a *Account) IsOpened() bool { return a.opened.Load() }

// Confirm records that the peer has read the first n messages. final is true if the peer will read
// no more on this connection.
func (a *Account) Confirm(n uint64, final bool) {
	a.received.Store(max(n, a.received.Load()))
	a.final.Store(final)
}

// Missing returns how many messages were sent on the connection without being confirmed. If certain
// is true, the peer has not read them; otherwise it may have.
func (a *Account) Missing() (n uint64, certain bool) {
	sent, received := a.sent.Load(), a.received.Load()
	return sent - min(sent, received), a.final.Load()
}
