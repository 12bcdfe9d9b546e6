// Package memory reports how much memory this process may have, and how much of it is in
// use that a garbage collection would not free. The numbers differ from process to
// process, so code that decides by them has to let tests inject others.
//
// Guarantees: [Limit] costs next to nothing; [Meter.Needed] takes some microseconds,
// doesn't stop the world and allocates nothing after the first call. [ReserveHeadroom] lowers the runtime's
// limit only temporarily, never below the live heap, and adopts a limit that the program sets meanwhile.
//
// Duties of the caller: use a [Meter] from one goroutine, or under one lock.
package memory
