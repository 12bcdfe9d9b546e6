// Package logging is the log of an actor system: its writers, its levels by path, its followers, and the limits on repeated lines.
// Package actor has the exported names, and decides what is logged.
//
// # Guarantees
//
//   - The default writer escapes control characters, so a logged text can't forge a line.
//   - A log/slog handler or a follower that panics doesn't harm the goroutine that logs.
//   - The levels are read without a lock.
package logging

// Reading order: log.go, writer.go, slog.go, follow.go, counts.go, limit.go, causes.go, stacks.go.
