// Package core has the protocol between clients and gateways as values: frames, and the
// choice of the contact point to dial next. It has no connections and no clock.
//
// [Frame.Append] and [Decode] are inverse. Decode never panics, and allocates no more than
// the length of its input. A decoded frame refers to the input: copy what has to outlive it.
package core
