// Package restart counts the consecutive failures of an actor, an entity or a singleton, and
// chooses the delay before its restart.
//
// # Guarantees
//
//   - Each consecutive failure doubles the delay, so that few of the queued messages are lost
//     during a short outage.
//   - With the default backoff, answering or refusing an ask resets the delay for panics in asks.
//     It never resets the delay for failures in tells, or a backoff that the program has
//     configured.
//   - With the default backoff, the delay after a panic in an ask is at most a fraction of that
//     ask's remaining time, and at most a second. So a caller that repeats a bad request doesn't
//     lock out other callers. In the last quarter of the ask's timeout, the delay is 10 ms.
//   - That delay is shortened, down to 10 ms, if an ask with less remaining time is queued when the
//     panic occurs. An ask that arrives during the delay doesn't shorten it, and may expire if its
//     timeout is about a second or less.
//   - With [Policy].MinForAsks, every panic in an ask has the shortest delay.
//   - Queued asks never shorten the delay after a failure in a tell.
package restart
