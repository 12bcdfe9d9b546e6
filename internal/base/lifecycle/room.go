package lifecycle

import "time"

// Room lets a proxy that delivers under a lock wait for a full mailbox without that lock. It is safe
// for concurrent use.
type Room interface {
	// IsFull reports whether a sender would have to wait.
	IsFull() bool
	// Admit lifts the bound of the mailbox, or restores it. It is for messages that a proxy has accepted
	// before the actor started, and whose senders can't wait any more.
	Admit(all bool)
	// Await waits until a message has left the mailbox, for a sender that has waited since the given
	// time. It returns false if the sender had used up its time already.
	Await(since time.Time) bool
}
