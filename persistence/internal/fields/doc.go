// Package fields finds the unknown fields of a stored payload, which the running release's Go types
// lack, and copies them into the payload that replaces it. This keeps an older release of an
// application from destroying data that a newer one has written. The package reads msgpack and
// JSON. It doesn't look inside types that encode themselves.
//
// The owner of an unknown field is the struct that contains it. With tags, a struct can declare
// which fields identify it, and which fields were removed on purpose:
//
//	Article string   `troupe:"key"`
//	_       struct{} `removed:"Tip,Note"`
//
// The codec ignores both tags. The declared key determines which struct of the new payload receives
// the owner's unknown fields. Without one, the struct's key in a map does. Other structs are
// matched by their values, using the fallback heuristics that docs/guides/schema-evolution.md
// describes.
package fields

// # Design
//
// Decoding drops unknown fields, and a command then returns a whole new state. Nothing records
// whether a struct was edited, moved or replaced, so the package has to infer that by comparing the
// stored state with the next state.
//
// An Index caches a layout for each registered type, which lists the fields that the type expects.
// The syntax interface hides the difference between msgpack and JSON. Index.KeepUnknown parses both
// states into trees of nodes. A matcher pairs each stored node with its counterpart in the next
// state, called its partner, and gives it a verdict: same, replaced or unclear. A keeper then
// selects the unknown fields to preserve, and write adds them to the partners.
//
// A struct is "pinned" if it has the tag `troupe:"key"` on a field named _, and so is identified by
// its location. An unknown field is "old" if it was first stored before Troupe 0.5; see mark.go.
//
// Two invariants hold. The merged payload decodes to the same value as the next state. A non-zero
// unknown field whose owner's verdict is unclear is never attached by guesswork: KeepUnknown fails, or
// drops the field if it is old. Layouts are immutable once cached, and trees belong to one call, so
// the package needs no locks of its own.
//
// Start reading with keep.go, then tree.go and match.go.
