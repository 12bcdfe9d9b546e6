// Package tickets implements the protocol that gives all events of a Cassandra journal a total
// order. Cassandra itself orders writes only within one partition. The package contains state
// machines without I/O; package cassandra executes their operations.
//
// # Terms
//
//   - A [Ticket] is a record that announces an append. A writer stores it before the events, and
//     readers find events by following the tickets.
//   - A [Page] is a batch of tickets from one process. Its time determines the offsets of its
//     events.
//   - A log is the sequence of pages that one process writes. It is open while the process has a
//     [Row] in the register, a table that all processes share.
//   - A promise is a time up to which a process's pages are final. The process updates it in its
//     row with each heartbeat.
//   - The top is the register's high-water mark. It is at least as late as every promise.
//   - The [Horizon] is the time up to which readers may read. It never passes the promise of an
//     open log.
//   - A seal records that a reader has stopped waiting for a process whose heartbeats have ceased.
//   - To settle, or void, a ticket is to raise [Head].Settled so that the ticket's append can no
//     longer succeed.
//
// # Guarantees
//
//   - A page whose time is at or before a [Horizon] is either already stored when the horizon is
//     reported, or none of its tickets is ever granted.
//   - When a [Resolution] has finished, its append has happened or never can. All readers get the
//     same result, apart from deletions.
//   - Neither rule depends on clocks or timeouts, which affect only the delay.
//   - A ticket's time is later than any time that its writer's [Clock] has observed.
//
// # Duties
//
//   - Execute all effects at the consistency level QUORUM, on tables with blocking read repair. A
//     read then sees every write that was acknowledged, and everything that an earlier read has
//     seen. A write that has failed may still take effect at any time.
//   - Make an append conditional on [Head].Settled being below the ticket's time, and raise Settled
//     to that time with the append.
//
// # Why no event is missed
//
// There are three races between a writer and a reader. In each, the steps are ordered so that at
// least one side sees the other side's write.
//
//   - A writer that joins publishes its row, reads the register's top, and uses only later times. A
//     reader takes the top from one read of the register, and the promises from a later read. So
//     either the reader sees the row, or the writer starts above the reader's horizon.
//   - A writer stores a page, and then reads its seal. A reader that gives up on a silent log
//     stores the seal, and then removes the row. So either the writer abandons the page, or the
//     page is stored before any horizon can pass it.
//   - A reader that doesn't find a ticket's events raises Settled, and reads again. So either the
//     append is refused, or the reader finds the events.
package tickets

// The protocol consists of three state machines. Writer batches one process's tickets into pages
// and publishes its promises. Watch computes the horizon for one process's readers and seals silent
// logs. Resolution determines whether the append of one ticket has happened. None has a lock, so
// the caller must serialise the calls of each Step method.
//
// Start reading with ticket.go, then writer.go and watch.go.
