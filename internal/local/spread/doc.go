// Package spread counts the singletons of a node that don't stay on the oldest host, but are spread over all hosts.
// Projections are such singletons. Package singleton moves an instance while that makes the counts more even.
//
// # Guarantees
//
//   - A node gives away one instance at a time, and counts an instance from the moment at which it has agreed to take
//     the instance. So moves don't overshoot, and end when no two hosts differ by more than one instance.
//   - No instance moves from a node that has been ready to a node that hasn't.
package spread

// Reading order: spread.go.
