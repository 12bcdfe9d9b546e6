// Package overload keeps a node from being overwhelmed by queued work. It limits the memory of the
// messages that arrive faster than the node can handle them, and paces the bulk work that Troupe
// itself starts.
//
// Each actor system has one [Account], which counts the bytes of all queued messages and decides
// whether a queue may grow. Each mailbox, stash and buffer is represented by a [Queue]. The
// account's [Heap] detects when memory is low. [IsOwn] recognises Troupe's protocol messages, which
// must never be refused. Refusing asks that would time out is the job of package loadshed.
//
// A [Pacer] runs work that grows with the number of actors, such as stopping a million idle
// entities, in small steps, so that requests don't queue behind it.
//
// # Measuring memory
//
// [MemoryLimit] reports this process's memory limit. A [MemoryMeter] reports how much memory is
// live, meaning that a garbage collection would not free it. The numbers vary from run to run, so
// code that depends on them must let tests inject their own.
//
// [MemoryLimit] is very cheap. [MemoryMeter.Needed] takes a few microseconds, doesn't stop the
// world, and allocates nothing after the first call. Use a [MemoryMeter] from one goroutine, or
// under a lock.
//
// [ReserveHeadroom] lowers the Go runtime's memory limit only temporarily, and never below the live
// heap. If the program sets a new limit meanwhile, that limit is respected.
//
// # Limits of a container
//
// [CgroupText] and [CgroupProcessors] read the CPU and memory limits of the process's Linux control
// group (cgroup), which in a container are the container's limits. They support cgroup versions 1
// and 2.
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
// The Pacer is driven by timers: it starts a step, waits for the acknowledgements, pauses, and
// repeats. Type stepSizer adapts the step size much like a congestion window, by comparing each
// step's duration with that of a minimal step. Type stepProgress decides whether a slow step is
// held up by a queue or only by stragglers. Pacer.mu guards all state, and is released around calls
// of Job.Start.
//
// Start reading with account.go, then heap.go and size.go. For pacing, read pacer.go.
