// Package receptionist extends service discovery and publish-subscribe to the whole cluster.
// Programs use services through package actor/receptionist, and topics through package pubsub,
// which have the same API without a cluster. After [Start], an actor that registers on one node is
// found on all nodes, and a topic reaches its subscribers on every node.
//
// # Guarantees
//
//   - Other nodes learn of a registration within milliseconds, or within seconds if a
//     message was lost. The cost of a registration or deregistration on each node is constant for an
//     actor, and grows only logarithmically with the number of entries for an entity.
//   - Actors that have stopped, or whose node was removed, disappear from all listings. Listings
//     show actors on unreachable nodes separately.
//   - An actor's own node applies its registrations and deregistrations sequentially, wherever the
//     calls were made.
//   - An entity or a singleton stays registered until it is deregistered, as long as any node that
//     knows the registration runs. The entity or singleton is registered once, however many nodes
//     have registered it.
//   - A published message reaches each subscriber at most once, in the order of the publisher. The
//     message is sent once to each node with ordinary subscribers, however many the node has. It is
//     also sent once for each subscriber group, in which one subscriber gets it, and once for each entity.
//   - Nodes identify the message type of a key by its registered name. A type without a registered
//     name, such as an interface, is identified by its Go name.
//   - A node that hasn't received the cluster's registrations yet doesn't return empty listings:
//     look-ups and messages wait for up to 10 s.
//   - Members that don't call Start, such as lighthouses, don't affect other members.
//   - If the cluster has zones, a listing has the actors of the local zone, or the actors of the
//     other zones if the local zone has none. A publication reaches the subscribers in all
//     reachable zones.
//
// # Duties
//
//   - Call [Start] on every node that uses topics or service keys, before the first use.
//   - Register the messages of services and topics with the system's registry, before the first use.
//
// # Design
//
// Package internal/local/directory has the table and sends the messages. This package replicates the
// table through distributed data, and relays publications. The data has three kinds of keys: the
// chunks of each node, the buckets with entities and singletons, and the legacy keys for nodes of
// release 0.2.
package receptionist

// Read start.go, relay.go, replicator.go, members.go, chunks.go, peers.go, durable.go, cleanup.go,
// announce.go, probe.go, legacy.go, wire.go.
