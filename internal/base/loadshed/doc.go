// Package loadshed decides which asks an overloaded actor refuses, from what it has observed of earlier asks.
//
// A [Shedder] watches the queue in one mailbox. A [Gate] watches the queues outside the mailboxes of a group of actors,
// such as the entities of one type on a node. It sees only when asks begin and end, and so works for any queue: in a
// journal, in recoveries, or in a pool of the program's own.
//
// Guarantees:
//
//   - An ask is refused only before its handler has had the request.
//   - A mailbox refuses an unexpired ask only after the mailbox has grown, or most of its asks have run out of time, for longer
//     than a burst or a pause of less than two timeouts explains.
//   - A class is limited only while most of its answers come from a queue that has kept growing. Operations whose fields
//     identify them as quick pass, and don't count.
//   - A gate judges the asks with one [Declaration] apart from all other asks, and doesn't read their fields.
//   - Asks that are never answered, or are answered in no particular order, are no evidence of a queue.
//   - A [Tenant] within its share of a mailbox or a class is refused only if its asks would be late.
//   - Refusals end when the limit no longer binds.
//   - A gate without slow asks observes one ask in a millisecond at most. The other asks cost one atomic read.
//
// The package has no clock and starts no goroutine.
package loadshed

// Reading order: tenants.go, census.go, expiries.go, shedder.go; limiter.go, detector.go (the rules, as pure values); ticket.go,
// features.go, class.go, groups.go, gate.go (their inputs and effects); report.go, node.go.
