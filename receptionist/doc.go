// Package receptionist extends service discovery and publish-subscribe to the whole cluster.
// Programs use services through package actor/receptionist, and topics through package pubsub,
// which have the same API without a cluster. After [Start], an actor that registers on one node is
// found on all nodes, and a topic reaches its subscribers on every node.
//
// # Guarantees
//
//   - Other nodes learn of a registration within milliseconds, or within seconds if a message was
//     lost. The cost of a registration or deregistration on each node is constant for an actor, and
//     grows only logarithmically with the number of entries for an entity.
//   - Actors that have stopped, or whose node was removed, disappear from all listings. Listings
//     show actors on unreachable nodes separately. A node that still answers this one counts as
//     reachable while only one member, or at most half of those that monitor it, report it.
//   - An actor's own node applies its registrations and deregistrations sequentially, wherever the
//     calls were made.
//   - An entity or a singleton stays registered until it is deregistered, as long as any node that
//     knows the registration is running. It is listed once, however many nodes have registered it.
//   - A published message reaches each subscriber at most once, in the order of the publisher. The
//     message is sent once to each node with ordinary subscribers, however many the node has. It is
//     also sent once for each subscriber group, in which one subscriber receives it, and once for
//     each entity.
//   - Nodes identify the message type of a key by its wire name. A type without a wire name, such
//     as an interface, is identified by its Go name.
//   - A node that hasn't received the cluster's registrations yet doesn't return empty listings:
//     look-ups and messages wait for up to 10 s.
//   - Members that don't call Start, such as lighthouses, don't affect other members.
//   - If the cluster has zones, a listing contains the actors of the local zone, or the actors of
//     the other zones if the local zone has none. A publication is sent to the subscribers in
//     all zones.
//   - Publications, and messages to services, still reach other nodes for 2.5 s after this node has
//     left the cluster, while its actors stop. Later ones are counted as dead letters.
//
// # Duties
//
//   - Call [Start] on every node that uses topics or service keys, before the first use.
//   - Register the message types of services and topics with the system's registry, before the
//     first use.
package receptionist

// # Design
//
// Package internal/receptionist/directory holds each node's table of registrations and sends the
// messages. This package replicates that table through distributed data (package ddata), with two
// actors on each node. The replicator writes the local changes and applies those of other nodes. It
// owns all state of this package, so there are no locks. The relayActor passes publications from
// other nodes to the local subscribers.
//
// Each registration is encoded as a string, called an element, and stored in a replicated set.
// There are two kinds of sets:
//
//   - A chunk holds a bounded number of one node's elements, and only that node writes it. After
//     the node's removal, another member deletes its chunks.
//   - A bucket holds registrations of entities and singletons, which belong to no node. Any node
//     may write it.
//
// A cluster that has been updated node by node for long may also carry obsolete keys that begin with
// "at". They are ignored.
//
// Replication is eventually consistent, but a pubsub.Stream must know when its subscription is in
// effect. Its node therefore also asks each member directly to pin the subscription for a while
// (announce.go). A stream must also know when it has missed a publication. A node therefore
// advertises its streams, and the other nodes count what they publish for them (tallies.go).
//
// Start reading with replicator.go, then chunks.go and peers.go.
