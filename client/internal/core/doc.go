// Package core defines the protocol between clients and gateways: the frames, and the choice of the
// gateway address to dial next. It performs no I/O and uses no clock.
//
// [Decode] is the inverse of [Frame.Append]. It never panics, and allocates no more than the length
// of its input. A decoded frame points into the input, so copy any bytes that must outlive it.
package core

// Design
//
// All frames have the same fields, and Kind determines their meaning. A receiver can therefore
// decode and ignore a kind that a later release has added. A ref that crosses the gateway embeds
// its original location in its path, so it can be resolved without a lookup table when it is sent
// back.
//
// Start reading with frame.go, then ref.go.
