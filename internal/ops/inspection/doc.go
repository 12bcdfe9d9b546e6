// Package inspection finds and applies the Inspect methods with which a program hides parts of its
// values. The management API replaces each such value with the method's result. So does a typed HTTP
// route for a state that has the method itself; other routes refuse to send such a value.
//
// The searches follow encoding/json, whose rules are in package jsonrules. They skip the fields that it
// omits, and they stop at a type that encodes itself, because its marshaler decides what is shown.
package inspection
