// Package vet finds mistakes in programs that use Troupe. It implements "troupe vet" and
// "go vet -vettool". docs/guides/common-mistakes.md lists the checks.
//
// # Guarantees
//
//   - Each report names the mistake and the fix.
//   - A check follows calls and variables within one package. A check that can't be sure is silent.
//   - The comment "//troupe:ignore CHECK" suppresses that check on the comment's line, or on the
//     next line if the comment stands alone.
package vet

// # Design
//
// The compiler can't enforce the rules of actors, such as "use the context only during its turn" or
// "don't modify a message after sending it". The checks find violations in the typed syntax tree of
// one package at a time. They prefer missing a mistake to reporting correct code, so many helpers
// exist only to recognise patterns that may be intentional.
//
// One analyzer builds a program, the index that all checks share: parent links, control flow
// graphs, call sites and assignments. Checks can run concurrently, so the index is read-only apart
// from one cache, which is a sync.Map. Library functions are recognised by name, in tables such as
// senders and runsConcurrently. A new Troupe function that sends a message or starts a goroutine
// must be added there.
//
// The checks reason about these types:
//
//   - A place is a memory location, given as a variable and a path of fields, dereferences and
//     elements. All elements of a slice or map count as one place.
//   - A write is a modification of a place. A call counts as making the writes of the called
//     function, translated to the caller's variables.
//   - A send is a call that sends a message.
//   - A launch is a function that is started on another goroutine.
//
// Most searches through calls and variables take a parameter depth, which counts down from
// maxCallDepth or maxAliases. That bounds their cost, and ends them in recursive code.
//
// The analyzers need code that compiles. For other code, markers.go explains the compile errors that
// a missing actor.MessageOf, actor.Returns or stream.Yields causes.
//
// Start reading with analyzers.go, then program.go and place.go.
