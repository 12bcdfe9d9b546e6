// Package permit enforces fixed limits on the number of concurrent asks. It works like one
// non-blocking semaphore per [Class] of asks: each ask in progress holds a [Permit].
//
// # Guarantees
//
//   - No permit is issued while its class is at the limit.
//   - A permit is released exactly once: when the ask is answered, or when the asker has stopped
//     waiting and no work is running for the ask.
//   - A class without outstanding permits uses no memory.
//
// The package reads no clock and starts no goroutine.
package permit
