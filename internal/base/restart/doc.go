// Package restart counts the consecutive failures of an actor, an entity or a singleton, and chooses the backoff of the restart.
//
// # Guarantees
//
//   - Consecutive failures double the delay, so that a short outage costs few of the waiting messages.
//   - A panic that follows an answered ask has the shortest delay.
//   - With a default backoff, the delay after a panic in an ask is a fraction of that ask's remaining time. So callers that
//     repeat a bad request don't lock out other callers.
package restart
