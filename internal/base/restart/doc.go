// Package restart counts the consecutive failures of an actor, an entity or a singleton, and chooses the backoff of the restart.
//
// # Guarantees
//
//   - Consecutive failures double the delay, so that a short outage costs few of the waiting messages.
//   - With a default backoff, a panic in an ask that follows an answered or refused ask has the shortest delay. No answer resets the
//     backoff for tells, or a backoff that the program has chosen.
//   - With a default backoff, the delay after a panic in an ask is a fraction of that ask's remaining time. It is at most a second,
//     so a caller that repeats a bad request doesn't lock out other callers. In the last quarter of the ask's timeout, the delay is 10 ms.
//   - An ask that waits at the time of the panic, with less time than the failed ask, shortens that delay, down to 10 ms. A delay that is
//     already running isn't shortened, so an ask with a timeout of about a second or less can expire during that delay.
//   - With [Policy].MinForAsks, every panic in an ask has the shortest delay.
//   - No waiting ask shortens the backoff for tells.
package restart
