// Package client gives a process access to a cluster of which it is no member: a command
// line tool, a web server in another network, a device behind address translation. It gets
// refs to actors, singletons, entities, services and topics, which are told and asked like
// any other ref.
//
// # Guarantees
//
//   - A client reaches only what the cluster allows; by default that is nothing. See package
//     [github.com/troupe-go/troupe/client/gateway].
//   - Only the client dials. The cluster never needs to reach its address.
//   - A message arrives at most once. Messages from one sender to one ref stay in order, as
//     long as the connection lasts.
//   - When the node at the other end dies, the client notices within Config.Timeout and a
//     quarter more (2.5 s by default; at once if the connection breaks), and goes on with
//     another. Requests that were on their way fail with [ErrDisconnected]. A node that stops
//     in order answers them first, so none fails.
//   - Messages wait while there is no connection, up to Config.BufferMax. What has no room
//     becomes a dead letter, and an asker learns the cause.
//   - A told message is acknowledged by the gateway, or becomes a dead letter. [Client.Close] waits
//     for the acknowledgements, and returns an error if a message was lost.
//   - An ask keeps its deadline, and gets the same errors as inside the cluster. If it times out
//     without a connection, the error says why there is none.
//
// # Duties
//
//   - Name more than one contact point, or let the gateways announce themselves.
//   - Register the types of messages under the same names as in the cluster.
//   - Keep messages below 1 MiB in their encoded form.
//   - Inside the cluster, use the cluster's own refs: they need no detour.
//
// # Refs and watches
//
//   - The cluster can answer the sender of a message until the sender has sent nothing for 30 s.
//   - It can use and watch refs to actors of the client that a message contains, until they
//     weren't used for 10 minutes. They end with the connection. If such a ref comes back, it is
//     the ref to the client's own actor again.
//   - Refs made by [Actor] can be watched. Their actors also count as ended when the client
//     turns to another node. A watch on an entity, a singleton, a service or a topic ends at
//     once, because these have no end.
//   - Refs in messages from the cluster work here, if the gateway's Config.Allow names what they
//     lead to. They can be told, asked, watched, compared and sent back. They stay valid when the
//     client turns to another node.
//   - The cluster can ask actors of the client. Other senders can be answered if Config.Allow
//     names them.
//
// # Tour
//
// [Start] returns a [Client] at once, and connects in the background. [Actor], [Singleton],
// [Entity], [Service] and [Topic] return refs, and [Subscribe] makes an actor hear a topic.
// [Connected], [Disconnected], [ContactsChanged], [Refused] and [Closed] are published on
// the system's event stream.
//
// An actor, the connector, owns the connection. Messages don't pass through it: the outbox sends them
// on the goroutines of their senders, and the inbox passes on what arrives. Clients don't use
// package remote, whose nodes dial each other: one connection carries both directions.
//
// Reading order: config, events, client, refs, queue, outbox, acks, inbox, connector,
// watch; then internal/core, which has
// the protocol as values, and internal/framing, which carries its frames.
package client
