// Package redact applies the Inspect method of a state to the stored forms of that state, so that
// the management API shows nothing that the method hides.
//
// The journal doesn't hold a state only as a value of its own type. A durable state may be stored
// as an older type that an adapter converts, and a saga stores its state as JSON. Components
// therefore [Declare] how they store states, and the management API passes each value through
// [Value], or through a method of [Kind]. If Inspect exists but can't be applied, these functions
// return an error instead of the value. Errors don't quote the program's own errors or panic
// values, which may contain the hidden data.
package redact
