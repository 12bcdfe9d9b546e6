// Package loadshed implements load shedding. It detects a sustained overload from the waiting times
// of earlier asks, and decides which new asks to refuse.
//
// A [Shedder] monitors one mailbox. A [Gate] monitors the queues outside the mailboxes of a group
// of actors, such as the entities of one type on a node. The gate sees only when asks begin and
// when they are answered, so it works for any queue: in a journal, in recoveries, or in the
// program's own connection pool. It divides the asks into classes by request type and timeout, and
// limits each class separately.
//
// # Guarantees
//
//   - An ask is refused only before its handler has received the request.
//   - A mailbox refuses an unexpired ask only if the mailbox has kept growing, or most of its asks
//     have kept expiring. This must last longer than can be explained by a burst, or by a pause of
//     less than two timeouts.
//   - A class is limited only while most of its answers have waited in a queue that has kept
//     growing. Requests whose field values identify them as quick operations are neither limited
//     nor counted.
//   - A gate evaluates the asks with one [Declaration] separately from all other asks, and doesn't
//     read their fields.
//   - Asks that are never answered, or are answered in no particular order, aren't treated as
//     evidence of a queue.
//   - A [Tenant] within its fair share of a mailbox or a class is refused only if its asks would be
//     late.
//   - A limit is removed when the load no longer reaches it.
//   - While no asks are slow, a gate observes at most one ask per millisecond. The other asks cost
//     one atomic read.
//   - After a slow ask, a gate observes every ask for one timeout. In a busy class without a
//     standing queue, most quick asks to running actors still acquire no lock that all actors share.
//
// The package reads no clock and starts no goroutine.
package loadshed

// Design
//
// When requests arrive faster than they are served, the queue grows until every ask times out, and
// all work is wasted. Refusing some asks early keeps the queue short. The difficulty is to
// distinguish an overload from a burst, a pause, a long poll or a failed dependency, where refusals
// would only do harm. Most thresholds are fractions of the asks' own timeout, so they need no
// configuration.
//
// Mailboxes. The runtime shows the Shedder each ask as it is dequeued. The Shedder groups asks into
// cohorts by arrival time, and detects an overload when successive cohorts wait longer and longer.
// Type expiries detects very large backlogs sooner. Type census prevents a few asks with unusually
// short timeouts from triggering refusals. A Shedder has no lock, because only its actor uses it.
//
// Other queues. A Node holds one Gate per entity type or actor type. A gate has one group per class
// name that requests declare, and a group has one class per kind of request and timeout. The class
// keeps a ticket for each open (unanswered) ask, and summarises each measurement interval, called a
// step, in a sample. The samples feed the detector until it finds an overload, and then the
// limiter, which caps the number of open asks. Both are plain values without I/O or locks.
//
// An ask is quick if it is answered within a twentieth of its timeout, and otherwise slow. A queue
// is standing if even its fastest answers have waited long. A bystander is a quick, successful ask
// in a class that has a queue. A limit would refuse bystanders needlessly, so type bypass learns to
// recognise them, and a class isn't limited while they are the majority.
//
// Both mechanisms use type tenants to direct the refusals at the tenants that send the most.
//
// Locks. Gate.mu guards a gate's groups, classes and tickets. A busy class that accepts every ask
// keeps its newest tickets in stripes instead, which have their own locks; see type stripes.
// Node.mu guards the list of gates. The order is Node.mu, Gate.mu, stripe.mu. Tickets are reused
// and leave their stripes, so a Slot must check its ticket again after it has acquired the lock.
//
// These asks still acquire Gate.mu: those that declare OpenMax, those from an overloaded mailbox,
// and those of a class that is limited or has a standing queue. For one timeout after a slow ask,
// so do asks that start an entity or aren't answered promptly.
//
// Start reading with shedder.go, then gate.go and limiter.go.
