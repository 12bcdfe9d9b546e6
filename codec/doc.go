// Package codec serializes messages and events under stable type names. A program registers each
// type that is sent to another node or stored; the default encoding is msgpack.
//
// # Guarantees
//
//   - A type is encoded under its registered name, never under its Go name. Moving a type
//     to another package breaks neither messages nor a journal.
//   - A value of a registered type comes back equal, or encoding it fails. [Register]
//     refuses types that would lose data, and says why. The exceptions are listed below.
//   - A number that doesn't fit into the receiving field is an error.
//   - Untrusted input can't make decoding panic, overflow the stack, or allocate more than in
//     proportion to their length: lengths are checked against the remaining bytes, and nesting is
//     limited to [MaxDepth]. These limits also apply to the decoder that a DecodeMsgpack method
//     receives, with either supported version of the msgpack library.
//   - Stored payloads stay readable. Payloads in the legacy [Dialect] are detected.
//   - Conflicting type names or encoding ids are errors at registration.
//   - A panic in an encoding or decoding method becomes an error.
//   - A [Registry] is safe for concurrent use, and look-ups take no lock.
//
// # Duties
//
//   - Register every type that leaves the process, once for each system, before it is first
//     sent. Sending an unregistered type fails with an [UnregisteredError].
//   - A type registered as T is sent as T. To send pointers, register *T.
//   - Never change a name. Add fields freely, since structs are encoded as maps of field
//     names; rename types with [Alias]; give a type that changes in other ways a new name.
//   - A decoding method must not retain its input.
//   - An UnmarshalMsgpack method must check lengths itself: msgpack.Unmarshal trusts the lengths
//     inside extensions. DecodeMsgpack has no such duty.
//
// # Tour
//
// [RegisterAll] registers the messages of a protocol, each given by [Named]. [Register] decides how
// a type is encoded. The first of these encodings that applies is used:
//
//   - the serializer in its option [WithSerializer], such as [JSON] or [Raw]
//   - the type's own [Appender] and [Decoder] methods
//   - a [Serializer] given to [Registry.Use], such as the one in package codec/protobuf
//   - encoding.BinaryAppender and encoding.BinaryUnmarshaler
//   - msgpack, with field tags such as `msgpack:"name,omitempty"`
//
// Simple types such as string, int and []byte are registered from the start.
// [Registry.Encode] and [Registry.Decode] keep name and body apart, for envelopes and
// journals. [Registry.Append] and [Registry.Read] nest a value of any registered type in
// another message. [Scope] carries what refs inside messages need, even through msgpack
// ([ScopeOfEncoder], [ScopeOfDecoder]).
//
// # What changes in a round trip
//
// A time arrives in UTC and without its monotonic reading. Nil and empty slices and maps stay
// distinct, with two exceptions: with the tag option omitempty an empty slice or map arrives as
// nil, and a nil []byte that is itself the message, or encoded by [Raw], arrives empty. Fields with
// the tag "-" aren't sent. Two pointers to one value arrive as pointers to two copies. Strings keep
// bytes that aren't UTF-8, except in JSON, where they are an error.
//
// In msgpack, a field of type any arrives as nil, bool, int64 (or uint64 if it is larger), float64,
// string, []byte, time.Time, []any for slices and arrays, or map[string]any for maps with string
// keys. Maps with other simple keys keep their key type. A value of a registered type, such as a
// struct or a ref, keeps its type and needs the type's permissions; a ref for one type of message
// arrives as a PID ([Widener]). Anything else, errors included, fails with an [UnregisteredError]
// when it is sent. A nil slice or map arrives as nil.
//
// [Registry.Schema] describes all registered types, and [Changes] reports which differences
// between two releases break messages or stored data. A [Permission] is what a sender on
// another node needs to send a type. [NewError] and [RegisterError] give errors names, so
// that errors.Is works on other nodes.
package codec

// Reading order: registry, register, protocol, method, nest, field, plan,
// pack, unpack, flat, map, any, msgpack, guard, lend, basics, serializer, json, jsontype,
// dialect, detect, legacy, legacyfield, intern, permission, schema, change, errors, errorname.
