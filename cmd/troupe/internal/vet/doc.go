// Package vet finds mistakes in programs that use Troupe. It implements "troupe vet" and
// "go vet -vettool". docs/guides/common-mistakes.md lists the checks.
//
// # Guarantees
//
//   - Each report names the mistake and the fix.
//   - A check follows calls and variables within one package. A check that can't be sure is silent.
//   - The comment "//troupe:ignore CHECK" suppresses that check on the comment's line, or on the next line if the comment stands alone.
package vet

// Read analyzers.go and run.go; the facts about a package in program.go, calls.go, flow.go, goroutines.go, place.go, writes.go,
// sends.go and turns.go; then the checks: check_context.go, check_shared.go, check_selfask.go, check_reply.go, check_answer.go with
// answerpaths.go, check_state.go, check_evolve.go, check_message.go, check_protocol.go.
