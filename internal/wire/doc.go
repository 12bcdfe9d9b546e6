// Package wire appends and reads the primitive values of Troupe's own protocols: fixed
// and variable integers, strings and byte slices. It also has what package actor and those
// that connect processes have to agree on: kinds of system messages, paths of asks, failures, traces and metadata.
//
// Guarantees:
//
//   - Appended values read back as the same values in the same order.
//   - Appending never fails and never keeps its arguments.
//   - A [Reader] has a sticky error: after the first malformed value every later
//     read returns the zero value, so a decoder reads all its fields and checks
//     [Reader.Err] once, or [Reader.Done] if nothing may follow.
//   - A Reader never allocates more than the bytes it was given: lengths and
//     counts are checked against the remaining input before anything is allocated.
//   - No input makes a Reader panic or loop.
//
// Duties of the caller: [Reader.Bytes] and [Reader.Rest] alias the input, so copy what
// has to outlive the frame. Take the number of elements from [Reader.Count] with a
// realistic minimum size, and allocate by nothing else.
//
// Varints may come in a longer form than necessary, so equal values need not mean equal
// bytes: never compare or hash received bytes, only decoded values.
package wire

// Reading order: wire, printable, askpath, system, metadata, traced, carried, order, node_end, failure.
