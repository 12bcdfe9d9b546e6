// Package overload keeps a node from running out of memory when messages arrive faster than it can
// handle them.
//
// Each actor system has one [Account], which counts the bytes of all queued messages and decides
// whether a queue may grow. Each mailbox, stash and buffer is represented by a [Queue]. The
// account's [Heap] detects when memory is low. [IsOwn] recognises Troupe's protocol messages, which
// must never be refused. Refusing asks that would time out is the job of package loadshed.
package overload

// Design
//
// Two measurements are combined, because neither suffices alone. Sizes estimates each message
// cheaply, but can't safely follow pointers or read maps, and counts shared data repeatedly. The
// live heap is exact, but is known only after a garbage collection, and doesn't reveal which queue
// is responsible. So the live heap determines whether messages are refused, and the estimates
// determine which queue refuses them. If the program configures an explicit byte limit, the
// estimates are checked against that limit instead, and the heap is consulted only for opaque
// messages.
//
// A message is opaque if it may refer to memory that its estimate omits. Heap growth that no
// estimate explains is attributed to the queues of opaque messages. Type fanouts corrects the
// opposite error, in which one broadcast payload is counted once for each receiver.
//
// The heap can double between two automatic collections. Senders therefore check it as the queues
// grow (Heap.watch) and while it grows quickly (Heap.poll), and force a collection if necessary. A
// flood is a backlog of at least a sixteenth of the memory limit. During a flood, the Go runtime's
// limit is lowered so that garbage can't use up the remaining memory.
//
// The counters are atomic, so the common path acquires no lock. Heap.mu serialises measurements and
// is held during a forced collection, so other senders may block on it. Estimating a size may call
// the user's MessageSize method, so it must be done without holding a lock. Every byte added with
// TakeFor or Force must later be subtracted with Release.
//
// Start reading with account.go, then heap.go and size.go.
