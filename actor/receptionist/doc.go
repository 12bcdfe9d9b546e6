// Package receptionist provides service discovery for the actors of one process.
//
// Actors register under a [ServiceKey]. Other actors look up the key, or subscribe to its changes.
//
// # Guarantees
//
//   - Keys are typed: a key for messages of one type never yields an actor that takes another
//     type, even if both types have the same name.
//   - An actor that stops is deregistered from all keys. An entity or a singleton stays registered
//     until it is deregistered.
//   - Registering, deregistering and sending to one actor take constant time, and don't wait for
//     look-ups or for a full mailbox.
//
// # Tour
//
// [ServiceKey] is all that most programs need. [Services] lists all services for operators.
//
// Each system has one receptionist, an actor that watches the registered actors and the subscribers
// of package pubsub. [Replace] chooses another actor, which then gets every call as a message, from
// [RegisterService] to [SendService]. These names, [Started] and [ToOne] keep working like every
// other exported name, but get no new features.
package receptionist

// Reading order: key, receptionist, default, list.
