// Package inspection finds and applies the Inspect methods with which a program hides parts of its
// values. The management API replaces each such value with the method's result. Typed HTTP routes
// refuse to send it.
//
// The searches follow the rules of encoding/json. They skip the fields that it omits, and they stop at
// a type that encodes itself, because its marshaler decides what is shown.
package inspection
