// Package vet finds mistakes in programs that use Troupe. It implements "troupe vet" and
// "go vet -vettool". docs/guides/common-mistakes.md lists the checks.
//
// # Guarantees
//
//   - Each report names the mistake and the fix.
//   - A check follows calls and variables within one package, and prefers a missed mistake to a false report.
//   - The comment "//troupe:ignore CHECK" suppresses that check on the comment's line and on the next line.
package vet

// Read analyzers.go, run.go, program.go, place.go, writes.go, sends.go, then the checks: check_context.go,
// check_reply.go, check_state.go, check_message.go, check_protocol.go.
