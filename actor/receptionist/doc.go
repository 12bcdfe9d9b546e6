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
//
// # Custom receptionists
//
// Each system has one receptionist, an actor that watches the registered actors and the subscribers
// of package pubsub. [Replace] installs a custom actor in its place. That actor receives each call
// of a ServiceKey method as a message, such as [RegisterService] or [SendService]. Replace, these
// messages, [Started] and [ToOne] remain supported like every other exported name, but won't gain
// new features.
package receptionist

// This package is a typed front end for the internal package directory, which holds the
// registrations. With the default receptionist, the methods of ServiceKey call the directory on the
// caller's goroutine, and the actor watches and notifies on the directory's behalf. After Replace,
// directory.Open returns no directory, and the methods send a message to the custom actor instead.
//
// Start reading with key.go, then receptionist.go.
