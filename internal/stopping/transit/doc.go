// Package transit lets a stopping node wait for messages that are being transferred to or from
// other nodes. A wait ends when the transfer is complete, has stalled, or has run out of time. The
// limits are derived from the stop budget and from the failure detector.
//
// # Guarantees
//
//   - A transfer counts as stalled no sooner than the failure detector would declare a node
//     unreachable, unless the user has shortened the phase's timeout. The wait can then be as
//     short as half of that timeout.
//   - A transfer that makes progress may continue until the stop budget is exhausted. The error of
//     [actor.System.Stop] then names the transfer.
//   - A shutdown phase doesn't end before the tasks added with [AddStopTask] have returned, however
//     short the budget is.
package transit

// A fixed timeout would either cut off a large transfer or wait too long for a dead peer, so Await
// polls a progress counter instead. The package has no state or locks of its own; the limits are
// kept in the system's shutdown.Budget.
//
// Start reading with await.go, then limits.go and task.go.
