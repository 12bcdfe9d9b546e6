// Package protobuf is a serializer for Protocol Buffers messages.
//
// Call codec.Registry.Use(protobuf.Serializer{}), and then register the generated message types as
// pointers. Events can be stored in this format too: persistence.Adapters translate between the
// generated messages and the program's events.
//
// The package is a separate module, so that only its users depend on the protobuf library.
//
// # Guarantees
//
//   - Messages are encoded in the standard Protocol Buffers format, which implementations in other
//     languages can read.
//   - Unknown fields from a newer sender are preserved when the message is sent on. Fields that the
//     sender doesn't have are zero. Nesting is limited to codec.MaxDepth.
//   - The same message produces the same bytes within one release of the protobuf library.
//
// # Duties
//
//   - Register each message under a name that never changes; the full name of the message is a good
//     choice. Type names inside the encoded data are never used to select a Go type, so the content
//     of an Any stays packed.
//   - A message must not contain itself, because encoding it would never finish.
package protobuf
