// Package assoc is the association of this node with one other address, as a value: which
// incarnation lives there, which ones are permanently gone, the state of the lanes to it, and the
// acknowledged stream of system messages.
//
// # Guarantees
//
//   - An incarnation that is gone never comes back. Quarantine is per uid.
//   - System messages are delivered exactly once and in order between two incarnations, or
//     one of the two is declared gone.
//   - A burst of system messages waits for room in the window. Only the window is ever ahead of a heartbeat.
//     An unwatch cancels a watch that still waits, and neither is sent.
//   - Who lives at an address is decided by asking that address, never by a delayed message.
//   - Everything that waits has a deadline and a bound.
//
// # Tour
//
// The methods of an [Association] are its inputs. All they do is add to the list of
// effects, which the shell takes with [Association.Effects] and carries out in order. Time is an
// argument: the shell calls [Association.Tick] when [Association.Next] says so.
//
// A [Lifeline] is a separate value, which decides whether the end of an idle connection proves the end of a process.
package assoc

// Reading order: association, lane, system, window, backlog, heartbeat, silence, leave, disuse, deadline, effect; lifeline.
