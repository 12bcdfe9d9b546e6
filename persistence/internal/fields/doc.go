// Package fields finds the fields of a stored payload that this release's types lack, and carries them
// over into the next payload. It reads msgpack and JSON. Types that encode themselves are opaque.
//
// A struct names the fields that were removed on purpose in a tag, usually on a blank field:
//
//	_ struct{} `removed:"Tip,Note"`
package fields

// Read layout.go, unknown.go, keep.go, syntax.go, msgpack.go, json.go.
