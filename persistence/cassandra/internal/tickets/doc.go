// Package tickets is the protocol that gives the events of a Cassandra journal one order, as pure values.
//
// A writer announces each append in a [Ticket] before it makes the append. Tickets are stored in pages, and the time of a
// [Page] becomes the offset of its events. Each process has a log: the pages that it has written, and a row in the register, in
// which it promises to use no further page up to a time. Readers follow the pages up to the smallest promise, the horizon.
//
// # Guarantees
//
//   - A page up to a [Horizon] is either stored when the horizon is reported, or none of its tickets is ever granted.
//   - When a [Resolution] has ended, its append has happened or never can. All readers get the same result, apart from deletions.
//   - Neither rule depends on clocks or timeouts. Those affect only the delay.
//   - A ticket gets a later time than any that its writer's [Clock] has observed.
//
// # Duties
//
//   - Execute all effects at the consistency level QUORUM, on tables with blocking read repair. A read then sees every write that was
//     acknowledged, and everything that an earlier read has seen. A write that has failed may still take effect at any time.
//   - Make an append conditional on [Head].Settled being below the ticket's time, and raise Settled to that time with the append.
//
// # Why no event is missed
//
// Each rule is a write followed by a read, against a read that follows another write, so one side sees the other.
//
//   - A writer that joins publishes its row, reads the register's top, and starts above the top. A reader takes the top from one read of the
//     register, and the promises from a later read. So the reader sees the row, or the writer starts above the reader's horizon.
//   - A writer stores a page, and then reads its seal. A reader that gives up on a silent log stores the seal, and then removes the row. So the
//     writer abandons the page, or the page is stored before any horizon can pass it.
//   - A reader that doesn't find a ticket's events raises Settled, and looks again. So the append is refused, or the reader finds the events.
package tickets

// Read ticket.go, encoding.go, clock.go, steps.go, writer.go, watch.go, resolution.go.
