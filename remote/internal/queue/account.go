package queue

import "sync/atomic"

// Account says what became of the messages on one stream. They are numbered from the
// first message that was ever put into its queue.
type Account struct {
	sent     atomic.Uint64 // taken by the transport; set when the queue leaves the stream
	received atomic.Uint64 // read, as the other end has confirmed
	final    atomic.Bool   // no more will be read
	opened   atomic.Bool
}

// open starts the account with the number of messages before the stream.
func (a *Account) open(before uint64) {
	a.sent.Store(before)
	a.received.Store(before)
	a.opened.Store(true)
}

// IsOpened reports whether the handshake is over, and a queue has begun to use the stream.
func (a *Account) IsOpened() bool { return a.opened.Load() }

// Confirm notes that the other end has read the first n messages. If final is set it
// won't read more.
func (a *Account) Confirm(n uint64, final bool) {
	a.received.Store(max(n, a.received.Load()))
	a.final.Store(final)
}

// Missing returns how many messages were taken and not confirmed. If certain is true the
// other end has not read them; otherwise it may have.
func (a *Account) Missing() (n uint64, certain bool) {
	sent, received := a.sent.Load(), a.received.Load()
	return sent - min(sent, received), a.final.Load()
}
