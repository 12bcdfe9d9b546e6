// Package gateway lets clients into a cluster: processes that are no members and use package
// [github.com/troupe-go/troupe/client]. Start a gateway on each node that clients may
// connect to. It has a port of its own, so the port of the cluster can stay closed to them.
//
// # Guarantees
//
//   - Clients reach what Config.Allow names, and nothing else. By default that is nothing. Refs that
//     they were given make no difference, except that an actor's ask can be answered.
//   - They can't stop actors, start actors, search for them, or send messages whose types
//     demand a permission.
//   - Other machines can only connect with TLS, by a certificate that the gateway's
//     authorities have issued.
//   - Whatever arrives at the port, the process doesn't panic. Each client has limits of its
//     own, for requests, senders and bytes; one that exceeds them harms only itself.
//   - A gateway that stops sends its clients to others, and answers what it was asked.
//
// # Duties
//
//   - Start it after what it allows, so that the first messages find it.
//   - Treat clients as untrusted: check what they send. A ref inside a message is data, and
//     may point at any actor.
//   - If clients get refs to actors of other nodes, start a gateway and package receptionist on
//     all nodes. So gateways know which addresses are nodes, some seconds after a node has joined;
//     they send to no others on behalf of a client.
//   - Issue certificates for clients by an authority of their own, or set TLS.Allow at the
//     cluster's own port: otherwise a client could join the cluster as a node.
//
// # Tour
//
// [Start] takes a Config, whose Allow is a list of targets: [Actor], [Singleton],
// [Entities], [Service], [Publish], [Subscribe]. [ClientConnected] and [ClientGone] are
// published on the system's event stream, and [Gateway.Clients] lists who is connected.
//
// Each connection has a session. It handles frames where they are read, so the messages of
// a client keep their order. An answer goes to the ask or to the tunnel that stands for the
// client's actor, since nothing in the cluster can reach the client itself.
//
// Reading order: config, target, gateway, announcer, session, version, refs, ask, tunnel, watch.
package gateway
