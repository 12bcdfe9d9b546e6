// Package client connects a process to a cluster without making the process a member. Typical
// clients are command-line tools, web servers in another network, and devices behind NAT. A client
// gets refs to actors, singletons, entities, services and topics, and uses them like any other ref.
//
// # Guarantees
//
//   - A client reaches only what the cluster allows; by default, the cluster allows nothing. See
//     package [github.com/troupe-go/troupe/client/gateway].
//   - Only the client dials. The cluster never needs to reach the client's address.
//   - A message arrives at most once. Messages from one sender to one ref stay in order, as
//     long as the connection lasts.
//   - When the connected node dies, the client notices within 1.25 times Config.Timeout (2.5 s by
//     default; immediately if the connection breaks), and fails over to another node. Requests in
//     flight fail with [ErrDisconnected]. A node that shuts down gracefully answers its requests
//     first, so no request fails.
//   - Messages wait while there is no connection, up to Config.BufferMax. A message that doesn't
//     fit becomes a dead letter, and an asker learns the cause.
//   - Tell waits while the gateway, or the way from there to the target, is behind.
//   - A message sent with Tell is acknowledged by the gateway, or becomes a dead letter.
//     [Client.Close] waits for the acknowledgements, and returns an error if a message was lost.
//   - An ask keeps its deadline, and gets the same errors as inside the cluster. If the ask times
//     out without a connection, the error says why there is no connection. If the ask has stayed open
//     after a failure of its handler, the timeout names that failure.
//
// # Duties
//
//   - Configure more than one contact point, or let the gateways announce themselves.
//   - Register the types of messages under the same names as in the cluster.
//   - Keep messages below 1 MiB in their encoded form.
//   - Inside the cluster, use the cluster's own refs, which bypass the gateway.
//
// # Refs and watches
//
//   - The cluster can answer the sender of a message until the sender has sent nothing for 30 s.
//   - If a message contains a ref to an actor of the client, the cluster can use and watch that ref
//     until it has been unused for 10 minutes, or the connection ends. When such a ref is sent back
//     to the client, it refers to the client's own actor again.
//   - Refs made by [Actor] can be watched. Their actors also count as terminated when the client
//     fails over. A watch on an entity, a singleton, a service or a topic ends immediately, because
//     these targets never terminate. A client can watch 1000 refs at a time; further watches end immediately.
//   - Refs in messages from the cluster work in the client, if the gateway's Config.Allow lists
//     their targets. These refs can be told, asked, watched, compared and sent back, and stay valid
//     after a failover.
//   - Streams (package stream) work in both directions, and end when the client fails over.
//   - The cluster can ask actors of the client. Other senders can be answered if Config.Allow lists
//     them.
//
// # Tour
//
// [Start] returns a [Client] immediately, and connects in the background. [Actor], [Singleton],
// [Entity], [Service] and [Topic] return refs, and [Subscribe] subscribes an actor to a topic.
// [Connected], [Disconnected], [ContactsChanged], [Refused] and [Closed] are published on the
// system's event stream.
//
// An actor, the connector, owns the connection. Messages don't pass through the connector: the
// sendQueue sends them on the goroutines of their senders, and the inbox delivers incoming messages.
// Clients don't use package remote, whose nodes dial each other: one connection carries both
// directions.
package client

// Reading order: config, events, client, refs, queue, outbox, acks, inbox, connector,
// watch; then internal/core, which has
// the protocol as values, and internal/framing, which carries its frames.
