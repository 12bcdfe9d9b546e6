// Package wire encodes and decodes the primitive values of Troupe's own protocols: fixed-size and
// variable-length integers, strings and byte slices. It also holds the definitions that package
// actor shares with the networking packages: the kinds of system messages, the paths of asks, the
// encoding of failures, traces and metadata.
//
// Guarantees:
//
//   - Appended values read back as the same values in the same order.
//   - Appending never fails, and never retains its arguments.
//   - A [Reader] has a sticky error: after the first malformed value, every read returns the zero
//     value. A decoder can therefore read all its fields and check [Reader.Err] once, or
//     [Reader.Done] if nothing may follow.
//   - A Reader never allocates more than the size of its input: lengths and counts are checked
//     against the remaining bytes before anything is allocated.
//   - No input makes a Reader panic or loop.
//
// The results of [Reader.Bytes] and [Reader.Rest] alias the input, so copy them if they have to
// outlive it. Always read the length of a collection with [Reader.Count], passing a realistic
// minimum element size, before allocating for it.
//
// A varint may be encoded with more bytes than necessary, so equal values can have different
// encodings. Compare or hash decoded values, never received bytes.
package wire

// # Design
//
// Encoders are append functions, and decoders are methods of Reader. The package has no locks and
// no mutable global state. Types such as Traced and Behind are defined here so that several of
// Troupe's packages can use them without exposing them to applications.
//
// Start reading with wire.go, then carried.go.
