// Package memory reports this process's memory limit, and how much memory is live, meaning that a
// garbage collection would not free it. The numbers vary from run to run, so code that depends on
// them must let tests inject their own.
//
// [Limit] is very cheap. [Meter.Needed] takes a few microseconds, doesn't stop the world, and
// allocates nothing after the first call. Use a [Meter] from one goroutine, or under a lock.
//
// [ReserveHeadroom] lowers the Go runtime's memory limit only temporarily, and never below the live
// heap. If the program sets a new limit meanwhile, that limit is respected.
package memory
