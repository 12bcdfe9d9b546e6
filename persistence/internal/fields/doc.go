// Package fields finds the fields of a stored payload that this release's types lack, and carries them
// over into the next payload. It reads msgpack and JSON. Types that encode themselves are opaque.
//
// The owner of an unknown field is the struct that has the field. A struct may declare which fields identify it, and
// names the fields that were removed on purpose:
//
//	Article string   `troupe:"key"`
//	_       struct{} `removed:"Tip,Note"`
//
// The codec ignores both tags. A declared key decides which struct of the next payload is the owner; without one, a map's key
// decides. Other structs are compared by their values, with the fallback that docs/operate/earlier-releases.md describes.
package fields

// Read layout.go, unknown.go, owners.go, mark.go, keep.go, tree.go, key.go, match.go, list.go, fallback.go, verdict.go,
// syntax.go, msgpack.go, json.go.
