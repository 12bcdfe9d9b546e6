package lifecycle

import "time"

// MailboxCapacity gives access to the free capacity of a bounded mailbox that blocks its senders. A
// proxy that delivers messages while holding a lock uses MailboxCapacity to wait for capacity
// without holding that lock. It is safe for concurrent use.
type MailboxCapacity interface {
	// IsFull reports whether the mailbox is full, so that a sender would have to wait.
	IsFull() bool
	// Allow suspends the mailbox's size limit if all is true, and restores the limit otherwise. A
	// proxy uses it to deliver messages that it accepted before the actor started, whose senders
	// can no longer be made to wait.
	Allow(all bool)
	// Await blocks until a message has left the full mailbox. since is when the sender began to
	// wait. Await returns false if the sender has already waited as long as the mailbox allows.
	Await(since time.Time) bool
}
