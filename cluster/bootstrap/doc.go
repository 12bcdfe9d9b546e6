// Package bootstrap forms a cluster through service discovery, exactly once. Use the package on
// platforms where addresses aren't known in advance, such as Kubernetes. Elsewhere,
// cluster.Config.Seeds is simpler.
//
// # How it works
//
// Each node looks up its contact points: the addresses where nodes answer probes over HTTP. The
// node probes all contact points once a second, and joins a cluster that any of them belongs to.
// Otherwise the node with the lowest address forms a cluster, once enough nodes answer and nothing
// has changed for some seconds. Akka's Cluster Bootstrap works in the same way. In addition, nodes
// tell each other which contact points they know, so lookups may be incomplete.
//
// # Guarantees
//
//   - Nodes form at most one cluster, even if lookups are slow, fail, or return only some of the
//     contact points. [Config.Required] must be more than half of the nodes, and nodes that find
//     each other must be able to reach each other. When nodes have been replaced, lookups must have
//     shown each node to another within the stable margin. Two clusters can still form if a process
//     is frozen just as it forms a cluster.
//   - If two clusters have formed anyway, one of them stops within a minute once lookups show both and
//     their nodes can reach each other: each leader probes all contact points every ten seconds.
//   - With the default settings, all nodes are in one cluster 30 seconds after the last node was
//     started and listed, if all contact points answer.
//   - A node in no cluster logs what it sees and why it waits, in one line that is repeated only
//     when it changes. [Bootstrap.Pending] returns the same information.
//
// # Duties
//
//   - A node must find itself among the contact points. List nodes before they are ready:
//     a headless service in Kubernetes needs publishNotReadyAddresses.
//   - A contact point that is listed and doesn't answer prevents a new cluster, because it may
//     belong to an existing cluster. Remove the contact point from the list, or set
//     [Config.IgnoreSilent]. In Kubernetes, that includes a terminating pod, until its containers
//     have ended or it is deleted by force.
//   - The port belongs in a private network. Anybody who can send requests to the port can delay
//     the formation of a cluster, and make nodes send requests to other addresses. With
//     [Config.Token], only holders of the token can do so. [Config.TLS] encrypts the traffic.
//   - With [Etcd], each node has to call [Etcd.Register]. With [Consul], the nodes have to be
//     registered externally.
//
// # Failed lookups
//
//   - Kubernetes and etcd: the statuses 429 and 5xx, and broken connections, are retried within
//     [Config.LookupTimeout]. Retry-After is honoured up to 30 s.
//   - DNS: an empty result is an error if the query for any search domain or address family failed.
//   - Consul: a list filtered by ACLs is an error. An empty list is an error if the server has no leader,
//     or if no token is set and ACLs deny by default.
//
// # Tour
//
// Set the Bootstrap of cluster.Config to a [Config]. A [Discovery] finds contact points: [Static],
// [DNS], [Kubernetes], [Consul], [Etcd], [FirstOf] several, or a [DiscoveryFunc] of your own. With
// [Config.Listen], the node answers probes on its own port. Otherwise package management answers
// the probes, or the program's own HTTP server does, with the [Bootstrap] that [Of] returns as the
// handler for [Path].
package bootstrap

// Read config.go, discovery.go, dns.go, kubernetes.go, consul.go, etcd.go, register.go, bootstrap.go, seeker.go,
// survey.go, question.go, answer.go.
