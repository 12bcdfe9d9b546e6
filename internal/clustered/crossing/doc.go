// Package crossing carries messages to an entrance: the node of another zone that passes them on to an entity or
// a singleton. If the link to the entrance is broken, another member of that zone relays them to the same entrance.
//
// # Guarantees
//
//   - Messages of one node to one path of one entrance arrive in order, at most once. Each route has an epoch, and
//     the entrance makes the messages of an earlier epoch dead letters.
//   - A route that works is given up without loss: new messages wait until a probe has followed the older messages.
//     That includes a route that only seemed broken while its entrance was paused.
//   - While a link to the zone is broken or untested, the reply to an ask returns along the route of its request.
//   - Senders wait for a relay as for a connection: after each megabyte, a probe confirms the arrival at the entrance.
//   - A leaving entrance or relay stays until its origins have sent their last messages, while those move, for at most
//     two minutes. An entrance also asks its relays, which ask the origins and confirm the arrival of the last message.
//   - Messages wait for a route until nothing has moved for [Config.DeliverBy].
//
// Messages keep their type, sender and trace, because the route is encoded in the receiver's path. A node of
// release 0.3 can't decode the probe. Such a node relays nothing, and gets its messages directly, without epochs.
package crossing

// Read wire.go, route.go (which route to take), channel.go (the sender), gate.go (the entrance), relay.go, links.go,
// leave.go, ending.go (a relay whose entrance leaves), then follow.go (a change of the entrance).
