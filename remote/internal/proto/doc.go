// Package proto encodes and decodes the wire protocol between two nodes. It performs no I/O.
// docs/reference/wire.md specifies the format.
//
// # The protocol
//
// A connection begins with [Magic], followed by length-prefixed frames, which a [Splitter]
// separates. The node that opens the connection, the dialer, sends a [Hello]. The other node, the
// acceptor, answers with a [Welcome] or a [Refusal]. If it requires a shared secret, it first sends
// a [Challenge], which the dialer answers with a proof (see [Session]). After the handshake, the
// connection's lane ([LaneID]) determines which kinds of frames it carries.
//
// [AppendMessage] encodes a message with the options of its connection, a [Form]. The receiving
// node parses it into a [Message]. To shorten frames, that node counts receivers, senders and type
// names in a [Tally], and assigns indexes to the frequent ones in a [NameTable]. An [Envelope] is a
// message whose indexes have been replaced by names. Messages that are too large for one frame are
// sent in parts, which an [Assembly] joins.
//
// # Guarantees
//
//   - Decoding allocates memory in proportion to the bytes that have arrived, regardless of the
//     lengths that they claim.
//   - Malformed input causes a descriptive error, never a panic.
//   - Fields, features and kinds of frames that a newer version adds are skipped.
package proto

// # Design
//
// Most kinds of frames have an Append function, which writes a whole frame including its length,
// and a Read function, which parses the bytes after the kind. Parsed messages alias the input
// instead of copying it. The package has no locks: each Splitter, Assembly, Tally and TableReader
// belongs to one connection, and Form and NameTable are immutable, so senders can share them. Name
// tables and compression are agreed per connection, so Rewrite has to convert messages that are
// still queued when their connection closes.
//
// Start reading with frame.go, then handshake.go and message.go.
