// Package bootstrap uses service discovery to join a node to its cluster, or to form exactly one
// cluster if none exists. Use it on platforms where addresses aren't known in advance, such as
// Kubernetes. Elsewhere, cluster.Config.Seeds is simpler.
//
// # How it works
//
// Each node looks up its contact points: the HTTP addresses at which nodes report whether they are
// in a cluster. A request to a contact point is called a probe. The node probes all contact points
// once a second, and joins a cluster that any of them belongs to. Otherwise the node with the
// lowest address forms a cluster, once enough nodes answer and nothing has changed for
// [Config.StableMargin]. Akka's Cluster Bootstrap works in the same way. In addition, nodes
// exchange the contact points that they know, so an incomplete lookup does no harm.
//
// # Tour
//
// Set the field Bootstrap of cluster.Config to a [Config]. A [Discovery] finds the contact points:
// use [Static], [DNS], [Kubernetes], [Consul], [Etcd] or a [DiscoveryFunc] of your own, or combine
// several with [FirstOf]. With [Config.Listen], the node answers probes on a separate port.
// Otherwise package management answers them. To use the program's own HTTP server instead, register
// the [Bootstrap] that [Of] returns as the handler for [Path].
//
// # Guarantees
//
//   - Nodes form at most one cluster, even if lookups are slow, fail, or return only some of the
//     contact points. For that, [Config.Required] must be more than half of the nodes, and nodes
//     that find each other must be able to reach each other. When nodes have been replaced, each
//     node must appear in another node's lookup within the stable margin. Two clusters can still
//     form if a process is frozen just as it forms a cluster.
//   - If two clusters have formed anyway, one of them stops within a minute, once lookups show both
//     and their nodes can reach each other. To detect this, each leader probes all contact points
//     every ten seconds.
//   - With the default settings, all nodes are in one cluster 30 seconds after the last node was
//     started and listed, if all contact points answer.
//   - A node that isn't in a cluster logs its contact points and the reason why it waits, in one
//     line that is repeated only when it changes. [Bootstrap.Pending] returns the same information.
//
// # Duties
//
//   - A node must find itself among the contact points, so nodes must be listed before they are
//     ready. A headless service in Kubernetes needs publishNotReadyAddresses.
//   - A contact point that is listed but doesn't answer prevents a new cluster, because it may
//     belong to an existing cluster. Remove the contact point from the list, or set
//     [Config.IgnoreSilent]. In Kubernetes, a terminating pod stays listed until its containers
//     have exited or it is deleted by force.
//   - Keep the port in a private network. Anybody who can send requests to it can delay the
//     formation of a cluster, and make nodes send requests to other addresses. With [Config.Token],
//     only clients that know the token can do so. [Config.TLS] encrypts the traffic.
//   - With [Etcd], each node has to call [Etcd.Register]. With [Consul], the nodes have to be
//     registered externally.
//
// # Failed lookups
//
//   - Kubernetes and etcd: the statuses 429 and 5xx, and broken connections, are retried within
//     [Config.LookupTimeout]. Retry-After is honoured up to 30 s.
//   - DNS: an empty result is an error if the query for any search domain or address family failed.
//   - Consul: a list filtered by ACLs is an error. An empty list is an error if the server has no
//     leader, or if no token is set and ACLs deny by default.
package bootstrap

// Design
//
// The danger in bootstrapping is that two groups of nodes each form a cluster. The rules that
// prevent this are in the protocol core, package internal/core, whose documentation explains why
// they work. This package performs the I/O for that core.
//
// The discoverer actor owns the core. It runs lookups and probes on other goroutines, passes their
// results to the core, and carries out the core's decision to wait, join or form a cluster.
// Bootstrap is the HTTP handler for the probes of other nodes. It shares no lock with the actor: it
// reads snapshots that the actor publishes through atomic pointers, and reports each prober to the
// actor in a message.
//
// A Discovery must report a failed lookup as an error, and not as an empty list. The core neither
// forgets contact points nor forms a cluster without a recent successful lookup, and a false empty
// list would defeat that protection.
//
// Start reading with config.go, then discoverer.go and internal/core/decision.go.
