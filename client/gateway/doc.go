// Package gateway is the server side of package [github.com/troupe-go/troupe/client]: it gives
// processes that aren't members restricted access to a cluster. Start a gateway on each node that
// clients may connect to. A gateway has its own port, so the cluster's port can stay closed to
// clients.
//
// # Guarantees
//
//   - Clients reach only the targets in Config.Allow, which is empty by default. Holding a ref
//     grants no further access, except that a client can answer an actor's ask, and can take part in
//     a stream that it was given (package stream).
//   - Clients can't stop, start or search for actors, or send messages whose types require a
//     permission.
//   - Other machines can only connect with TLS, with a certificate from one of the gateway's
//     certificate authorities.
//   - No input on the port makes the process panic. Each client has its own limits for requests,
//     senders and bytes, so a client that exceeds them affects no other client.
//   - A client that keeps reading stays connected. On the gateway's node, Tell waits for an actor of the client that is
//     50,000 messages behind, or earlier if memory is short, until that backlog has not shrunk for a minute. To
//     publishers and other nodes, the client is an actor with a mailbox of 100,000 messages. The end of a watched actor
//     reaches the client after that actor's messages.
//   - Offer, TryTell and topics never wait for a client, and with Config.DropWhenBehind neither does Tell. The messages
//     without room become dead letters. Once senders have waited 3 s for a client, the log warns, once for each connection.
//   - A stopping gateway redirects its clients to other gateways, answers its pending requests, and sends the messages
//     that wait for their actors. Waiting publications precede the redirection; see [Gateway.Close].
//
// # Duties
//
//   - Start the gateway after its targets, so that the first messages find them.
//   - Treat clients as untrusted: validate their messages. A ref inside a message is data, and may
//     point at any actor. An actor that must not wait for a slow client sends with Offer.
//   - If clients get refs to actors of other nodes, start a gateway and package receptionist on all
//     nodes. Gateways then know each node's address some seconds after the node has joined. They
//     send to no other address on behalf of a client.
//   - Issue certificates for clients from a separate certificate authority, or set TLS.Allow at the
//     cluster's own port: otherwise a client could join the cluster as a node.
//
// # Tour
//
// [Start] takes a Config, whose Allow is a list of targets: [Actor], [Singleton], [Entities],
// [Service], [Publish], [Subscribe]. [ClientConnected] and [ClientGone] are published on the
// system's event stream, and [Gateway.Clients] lists the connected clients.
//
// Each connection has a session. The session handles frames on the reading goroutine, so the
// messages of a client keep their order. An answer goes to the ask or to the tunnel that stands for
// the client's actor, since nothing in the cluster can reach the client itself.
package gateway

// Reading order: config, target, gateway, announcer, session, metadata, backpressure, version, refs, ask, lag, front, tunnel, watch, stream, goodbye.
