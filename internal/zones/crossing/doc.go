// Package crossing carries messages from one zone to another. The sending node, the "origin", sends
// them to an entrance: the node of the other zone that forwards them to an entity or a singleton.
// If the link to the entrance is broken, another member of that zone, a "relay", passes the
// messages on to the same entrance.
//
// Each node calls [Register] and [Start] once. Components then send through the ref that [Ref]
// returns.
//
// # Guarantees
//
//   - Messages from one node to one actor path on one entrance arrive in order, and at most once.
//     Each new route has a higher number, the route epoch, and the entrance turns late messages of
//     an earlier epoch into dead letters.
//   - Switching away from a working route loses nothing: new messages wait until a probe has
//     confirmed that the older ones have arrived. This also holds for a route that only seemed
//     broken because its entrance was paused.
//   - While a link to the zone is broken or not yet tested, the reply to an ask returns along the
//     route of the request.
//   - A relayed route applies backpressure like a connection: after each megabyte, the origin waits
//     for a probe to confirm arrival at the entrance.
//   - A leaving entrance or relay stays until its origins have sent their last messages, as long as
//     messages keep arriving, and for at most two minutes. An entrance also asks its relays, which
//     ask the origins and confirm that the last message has arrived.
//   - Messages wait for a route until there has been no progress for [Config.DeliverBy].
//
// Messages keep their type, sender and trace, because the route is encoded in the receiver's path
// instead of in a wrapper.
package crossing

// Design
//
// Changing the route of a stream of messages could reorder them, because messages on the old route
// may still arrive. Three types, one for each kind of node, work together to prevent that.
//
// On the origin, a channel sends to one Target. While its route is usable, Send passes messages
// straight on. Otherwise it queues them, and the state machine in channel.advance closes the old
// route with a probe, opens a new route with another probe, and empties the queue. On a relay, the
// type relay forwards messages through a backlog for each entrance. On the entrance, a gate
// compares each message's route epoch with a fence, and drops the message if one of a later epoch
// has been delivered.
//
// Links owns a node's channels, fences and backlogs, and Links.mu guards those maps. channel.mu
// guards a channel's current route, and is never held during a send. Only one call of advance is
// scheduled or running for a channel at a time, so the fields that only advance uses need no lock.
// fence.mu is held during a delivery, which makes checking the epoch and delivering atomic.
//
// Start reading with route.go, then channel.go and gate.go.
