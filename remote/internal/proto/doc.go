// Package proto is the wire protocol between two nodes, as values and functions: it reads
// and writes bytes, and does nothing else. docs/reference/wire.md describes every byte.
//
// # Guarantees
//
//   - Reading allocates in proportion to the bytes that have arrived, whatever lengths
//     they claim.
//   - Malformed input is an error that names what is wrong, never a panic.
//   - Fields, features and kinds of frames that a newer version adds are skipped.
//
// # Tour
//
// A connection begins with [Magic]; a [Splitter] cuts the rest into frames. The dialer
// says [Hello], the acceptor answers with a [Welcome], a [Refusal], or a [Challenge] that
// the dialer answers with a proof of the secret (see [Session]). From then on the lane of the
// connection ([LaneID]) decides which frames travel on it.
//
// A message is written by [AppendMessage] in the [Form] of its stream, read into a
// [Message], and becomes an [Envelope] once its indexes are expanded. Frequent receivers, senders and
// type names get an index in a [NameTable]; the [Tally] of the receiving end
// chooses them. Messages too large for a frame travel in parts, which an [Assembly] joins.
package proto

// Reading order: frame, stream, identity, key, extras, envelope, table, message, system, assembly; proof, version, handshake, lifeline.
