// Package lifecycle holds the rules for stopping and restarting actors that package actor shares
// with Troupe's own components, such as sharding. Its hooks let a component stop the actors that it
// manages without losing accepted work; they aren't available to programs. A [FailureStreak] counts
// the consecutive failures of an actor, an entity or a singleton, and chooses the delay before its
// restart.
//
// # Restart delays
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
//   - With [RestartPolicy].MinForAsks, every panic in an ask has the shortest delay.
//   - Queued asks never shorten the delay after a failure in a tell.
package lifecycle

// Design
//
// In this package, a host is the component that manages an actor, not a node. The component
// implements Host, which the runtime calls. Package actor implements the interfaces for the other
// direction: Hosted for use during the actor's turn, and Visitor and MailboxCapacity for use from
// other goroutines.
//
// To stop an actor, the host sends it a Drain, which waits for the actor's unfinished work. A Drain
// with Marker set leaves the moment of the stop to Host.MayFollow, which is how an entity lingers
// after its shard has moved. After the stop, Host.TakeUnhandled can forward the remaining messages,
// which would otherwise become dead letters.
//
// Start reading with lifecycle.go, then host.go and hosted.go.
