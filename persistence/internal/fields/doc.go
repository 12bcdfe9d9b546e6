// Package fields finds the fields of a stored payload that this release's types lack, and carries them
// over into the next payload. It reads msgpack and JSON. Types that encode themselves are opaque.
//
// The owner of an unknown field is the struct that has the field. A struct may declare which fields identify it, and
// names the fields that were removed on purpose:
//
//	Article string   `troupe:"key"`
//	_       struct{} `removed:"Tip,Note"`
//
// The codec ignores both tags. docs/guides/schema-evolution.md has the rules by which an owner is recognized.
package fields

// Read layout.go, unknown.go, owners.go, mark.go, keep.go, tree.go, role.go, verdict.go, match.go, list.go, syntax.go, msgpack.go, json.go.
