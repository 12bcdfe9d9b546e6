// Package jsonrules is Troupe's only model of package encoding/json: what a tag means, which fields a
// struct has, which methods replace them, and how the text is split into tokens.
//
// Troupe must predict what encoding/json does, to refuse a type that would lose data, to validate a
// request before it is decoded, and to show operators no more than that package would. A wrong
// prediction loses data or reveals a secret, so other packages ask this one instead of reading tags
// or looking for methods themselves. A test compares the answers with the real encoder and decoder on
// random structs, which also reveals when a release of Go changes the rules.
//
// All functions are safe for concurrent use.
package jsonrules

// # Design
//
// [Fields] and [MethodsOf] describe one type. Which method is called also depends on where a value
// stands, and a [Place] holds that. A [Search] follows the encoder through a type or a value, and asks
// a function about each place. [Marshal] uses one to find data that would be written as {}.
//
// The answers depend only on types, so they are cached for the life of the process, as they are in
// encoding/json. Cached values are never changed.
//
// Read fields.go first, and then methods.go and search.go.
