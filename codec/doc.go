// Package codec serializes messages and events under stable type names, called wire names. A
// program registers each type that is sent to another node or stored; the default encoding is
// msgpack.
//
// # Usage
//
// Register a group of types with [RegisterAll] and [Named], or a single type with [Register].
// Registration selects the first of these encodings that applies to the type:
//
//   - the serializer in the option [WithSerializer], such as [JSON] or [Raw]
//   - the type's own [Appender] and [Decoder] methods
//   - a [Serializer] given to [Registry.Use], such as the one in package codec/protobuf
//   - encoding.BinaryAppender and encoding.BinaryUnmarshaler
//   - msgpack, with field tags such as `msgpack:"name,omitempty"`
//
// Basic types such as string, int and []byte are always registered.
//
// The encoded bytes of a value, without its wire name, are called its body. [Registry.Encode] and
// [Registry.Decode] handle the name and the body separately, as network envelopes and journals do.
// [Registry.Append] and [Registry.Read] combine them, to nest a value of any registered type in
// another message. A [Scope] gives encoding methods the actor system that is needed to resolve
// refs; msgpack methods obtain it with [ScopeOfEncoder] and [ScopeOfDecoder].
//
// [Registry.Schema] describes all registered types, and [Changes] reports which differences between
// two releases break messages or stored data. A [Permission] restricts which nodes may send a type.
// [NewError] and [RegisterError] give errors names, so that errors.Is works on other nodes.
//
// Long lists and maps of structs need no special treatment. A list is faster than a map, whose keys
// must be sorted. A list of structs is faster than a list of pointers, which needs an allocation for
// each element.
//
// # Guarantees
//
//   - A type is encoded under its registered name, never under its Go name. Moving a type to
//     another package breaks neither messages nor a journal.
//   - A value of a registered type either decodes to an equal value, or fails to encode. [Register]
//     refuses types that would lose data, with an error that explains why. The exceptions are
//     listed below.
//   - A number that doesn't fit into the receiving field is an error.
//   - Untrusted input can't make decoding panic, overflow the stack, or allocate out of proportion
//     to the input's length: lengths are checked against the remaining bytes, and nesting is
//     limited to [MaxDepth]. These limits also apply to the decoder that a DecodeMsgpack method
//     receives, with either supported version of the msgpack library.
//   - Stored payloads stay readable. Payloads in the legacy [Dialect] are detected.
//   - Conflicting type names or encoding ids are errors at registration.
//   - A panic in an encoding or decoding method becomes an error.
//   - A [Registry] is safe for concurrent use, and look-ups acquire no lock.
//
// # Duties
//
//   - Register every type that leaves the process, once for each system, before it is first sent.
//     Sending an unregistered type fails with an [UnregisteredError].
//   - A type registered as T is sent as T. To send pointers, register *T.
//   - Never change a name. Add fields freely, since structs are encoded as maps of field names;
//     rename types with [Alias]; give a type that changes in other ways a new name.
//   - A decoding method must not retain its input, which may be a connection's read buffer. Only
//     within [Scope.WithBorrowedInput] does it receive a copy.
//   - An UnmarshalMsgpack method must check lengths itself, because msgpack.Unmarshal trusts the
//     lengths inside extensions. A DecodeMsgpack method needn't check them.
//
// # What changes in a round trip
//
// A time arrives in UTC and without its monotonic reading. Nil and empty slices and maps stay
// distinct, with two exceptions: with the tag option omitempty an empty slice or map arrives as
// nil, and a nil []byte that is itself the message, or encoded by [Raw], arrives empty. Fields with
// the tag "-" aren't sent. Two pointers to one value arrive as pointers to two copies. Strings keep
// bytes that aren't UTF-8, except in JSON, where they are an error.
//
// If a msgpack body has more than 64 short strings, the later ones share blocks of 256 bytes. To
// keep only a few strings of such a message for a long time, copy them with strings.Clone.
//
// In msgpack, a field of type any arrives as nil, bool, int64 (or uint64 if it is larger), float64,
// string, []byte, time.Time, []any for slices and arrays, or map[string]any for maps with string
// keys. Maps with boolean or numeric keys keep their key type. A value of a registered type, such
// as a struct or a ref, keeps its type, and its sender needs that type's permissions. A typed
// actor.Ref arrives as an actor.PID. Anything else, errors included, fails with an
// [UnregisteredError] when it is sent. A nil slice or map arrives as nil.
package codec

// Design
//
// Stored events outlive the code that wrote them, and received bytes may be hostile. So the package
// rejects types that would lose data when they are registered, and validates input before it
// decodes.
//
// Registration analyses a Go type once, and stores its encoding and decoding functions in an
// immutable Type. A Registry publishes its types in a copy-on-write table. Readers load the table
// atomically, and registerMu serialises the writers.
//
// The package implements msgpack itself. A planner builds a tree of plans, one for each Go type in
// the message, which write to a packWriter and read from a packReader. Simple structs also have a
// flatPlan, a fast path that falls back to the general plan on anything unexpected. The msgpack
// library is used only for users' msgpack methods and for the legacy dialect.
//
// States and snapshots consist mostly of lists and maps of structs, so the general plans avoid work
// for each element. A struct expects its keys in the order in which it writes them (struct.go),
// buffers and slices grow in few steps (list.go), maps are sorted by numbers instead of strings
// (map_entries.go), and short strings share allocations (string_block.go). Most of the remaining
// time goes to reflection and to checkStructure.
//
// The main invariant is that a body has passed checkStructure before a general plan reads it. Every
// announced length is then known to be within the body, so the functions in unpack.go don't check
// lengths again. When the library reads a value, the packReader confines it to that value and
// checks its lengths and stack depth (library.go).
//
// Release 0.1 let the library encode everything; that format is the legacy dialect. Payloads don't
// record their dialect. Decoding tries the current dialect, and Type.retry falls back to the legacy
// one after an error. detect.go recognises the legacy values that would otherwise decode without an
// error but to the wrong value.
//
// Start reading with registry.go, then register.go and plan.go.
