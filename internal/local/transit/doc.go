// Package transit has the wait of a stopping node for messages that move between nodes. The wait ends as done, stalled or
// out of time, and takes its limits from the budget of the stop and from the failure detector.
//
// # Guarantees
//
//   - A transfer counts as stalled no sooner than the failure detector would call a node unreachable, unless a
//     setting states a shorter time.
//   - A transfer that moves continues until the budget is exhausted. [actor.System.Stop] then reports the transfer.
//   - A phase doesn't end before its tasks of [AddStopTask] have returned, however short the budget is.
package transit

// Reading order: limits.go, await.go, task.go, control.go.
