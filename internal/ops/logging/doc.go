// Package logging implements the log of an actor system: output formats, log levels per actor path,
// subscriptions to log lines, and rate limits for repeated lines. Package actor provides the public
// API, and decides what is logged.
//
// [NewSlog] creates a log/slog logger that writes to a zerolog logger, or to another [Sink].
//
// # Guarantees
//
//   - The default writer escapes control characters, so logged text can't forge a line.
//   - A panic in a log/slog handler or in a subscriber doesn't affect the goroutine that logs.
//   - The levels are read without a lock.
package logging

// Design
//
// Troupe logs through zerolog. If the program supplies a log/slog logger, slogWriter converts each
// line to a slog record. Levels and subscriptions can change at run time, so Log keeps each in an
// immutable snapshot behind an atomic pointer; its mutexes only serialise the changes. An actor
// caches its ActorLog, and rebuilds it when the snapshot of the levels has been replaced. Limiter,
// Causes and Stacks are independent rate limiters, which callers consult before they log.
//
// Start reading with log.go, then writer.go and follow.go.
