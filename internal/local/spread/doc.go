// Package spread supports singletons that are balanced across all hosts instead of running on the
// oldest, such as projections. It counts their instances on each node, and package singleton moves
// an instance whenever that makes the counts more even.
//
// # Guarantees
//
//   - A node gives away one instance at a time, and counts an incoming instance as soon as it has
//     agreed to accept it. So rebalancing doesn't overshoot, and stops when no two hosts differ by
//     more than one instance.
//   - No instance moves from a node that has been ready to a node that hasn't.
package spread
