// Package receptionist provides service discovery for the actors of one process.
//
// Actors register under a [ServiceKey]. Other actors look up the key, or subscribe to its changes.
// Most programs need only the methods of ServiceKey. [Services] lists all services for operators.
//
// # Guarantees
//
//   - Keys are typed: a key for messages of one type never yields an actor that accepts another
//     type, even if both types have the same name.
//   - An actor that stops is deregistered from all keys. An entity or a singleton stays registered
//     until it is explicitly deregistered.
//   - Registering, deregistering and sending to one actor take constant time, and don't wait for
//     look-ups or for a full mailbox.
package receptionist

// This package is a typed front end for the internal package directory, which holds the
// registrations. The methods of ServiceKey call the directory on the caller's goroutine. The
// directory's own actor, the receptionist, watches the registered actors and notifies subscribers.
//
// Start reading with key.go.
