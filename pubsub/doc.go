// Package pubsub provides publish-subscribe on typed topics, within a process or across a cluster.
// A message that is published to a [Topic] reaches all its subscribers. Publishers and subscribers
// don't know each other, and topics needn't be created.
//
// # Usage
//
// Most programs need only [Topic.Subscribe] and [Topic.Publish]. Subscribers that join a group with
// [Topic.SubscribeGroup] divide the messages among themselves. [Topic.Stream] subscribes code
// outside actors, such as an HTTP handler.
//
// [Topic.Count] and [CountTopics] count subscribers and topics.
//
// To send to one actor by name, or to all actors with that name, register the actors under a
// receptionist.ServiceKey and call its Send or SendToAll.
//
// # Guarantees
//
//   - A message reaches each subscriber at most once, and the messages of one publisher stay in
//     order, with the exceptions that docs/concepts/delivery.md lists. In each subscriber group,
//     one subscriber receives the message.
//   - A message that is too large or can't be encoded is refused with an error if it may go to
//     another process, and then reaches no subscriber. Local subscribers alone can receive any
//     message.
//   - A message without subscribers doesn't count as lost: it has its own metric, and isn't counted
//     as a dead letter. The message is still published as an actor.DeadLetter event.
//   - Topics are typed: a subscriber receives only messages of its own type. Between nodes, the
//     wire name identifies the type.
//   - A subscriber that stops is unsubscribed from all topics. An entity or a singleton stays
//     subscribed until it is unsubscribed, and a publication starts the entity on its host.
//   - A slow subscriber delays neither the publisher nor other subscribers. If its mailbox is full,
//     its copy becomes a dead letter.
//   - When [Topic.Stream] returns, all reachable nodes know of the subscription. From then on, the
//     [Stream] yields every publication of its topic, or ends with [ErrGap] instead of skipping
//     one. That covers a slow reader, and every loss between two nodes, such as a broken connection,
//     a full buffer or a message that can't be decoded. If no publication follows the lost one, the
//     stream ends about a second after the two nodes can communicate again. Streams of other topics
//     stay open. The exceptions are listed below.
//   - A publication is also sent to a node that is reported as unreachable, and arrives if that node
//     returns within remote.Config.DeliverBy. A publisher doesn't begin to wait for such a node. Once
//     the buffer for that node is half full, further publications become dead letters, which leaves
//     room for other messages.
//   - What actors publish while their node stops is delivered until 2.5 s after the node has left
//     its cluster. Later, and on a node that was downed, the copies for other nodes become dead
//     letters. If one of them is for a stream, Publish returns actor.ErrStopped.
//   - In a cluster, other nodes learn of a subscription within milliseconds, or within seconds if a
//     message was lost. A publication is sent once to each node with subscribers, however many
//     subscribers the node has, and once for each group.
//
// A topic retains no messages: a subscriber misses those that are published before it subscribes,
// or while its node is cut off for long. If no message may be lost, use package delivery.
//
// # Limits
//
//   - On a node that has just started and knows no remote subscriber, up to 10,000 messages wait up
//     to 10 s for the cluster's subscriptions. If those don't arrive, or the node stops first, the
//     messages count as dead letters even if local subscribers have received them, unless the node
//     is alone and its only seed is itself.
//   - If such a node publishes a message that can't be encoded, [Topic.Publish] waits up to 10 s for
//     the subscriptions, and refuses the message if they don't arrive. A node whose only seed is
//     itself doesn't wait. A node that hasn't joined 10 s after its start counts as cut off: it stops
//     waiting, and delivers the message to its local subscribers, or refuses it if there are none.
//     Should it join within the next 10 s, the copies for other nodes become dead letters.
//   - A message counts as going to another process if a subscriber or any member of a group is there,
//     or is a client of this node's gateway. In a cluster of several nodes, so does a message for an
//     entity or a singleton that isn't running on this node, unless no other node has its role.
//     Publish doesn't know where other subscribers, such as routers, forward a message, nor that a
//     client or another node accepts less than this node. Those copies become dead letters.
//   - A topic costs one small entry per node with subscribers, so a cluster can have many thousands
//     of topics.
//   - A topic whose name, including the group, exceeds 4,096 bytes works only locally.
//   - A group prefers its subscribers in the publisher's zone. A node of that zone whose connection
//     has broken, or that has been silent for about a second, is chosen only if no other subscriber
//     accepts the message. A node that is reported as unreachable is the last choice.
//   - A topic's first open stream on a node needs an answer from every other node. On a link that is
//     full of small messages, [Topic.Stream] therefore takes seconds, or fails.
//   - In the simulator, end a stream with [Stream.Close], because cancelling a standard context
//     starts a goroutine outside the simulation.
//
// # What a stream can't know
//
//   - A node that crashes or is downed can't report its last publications. About 6 s after its
//     removal, the streams of the topics to which it is known to have published end with [ErrGap].
//     If all its publications to a topic were lost, that topic's streams stay open.
//   - If a node stops gracefully, but its last report doesn't arrive because the connection is broken
//     or slow, the streams of all topics end, even if they have missed nothing. So do they if a node
//     disappears after its zone was unreachable.
//   - A stream stays open if a node disappears before the two nodes have heard of each other, for
//     example because it has joined and stopped while its zone was cut off, or has never joined.
//   - A stream doesn't wait for a node that has just left. Within 2.5 s, that node reports the topics
//     to which it has published while leaving, and their new streams end, even if they opened after
//     its last publication. The stream stays open if that report is lost, and it doesn't notice later
//     publications of that node.
//   - While a publishing node is cut off, a stream stays open and receives nothing from it.
//   - A node that was unreachable or starting when a stream opened learns of the stream late. If it
//     has published to the topic before that, the stream ends, even if it has missed nothing. A node
//     remembers its topics in a table of fixed size, so after thousands of topics it may also take
//     others for them.
//   - A client's message becomes a publication when the gateway receives it. Streams don't notice
//     a loss before that. Clients themselves subscribe actors, and have no streams.
//
// # Entities and singletons as subscribers
//
// The subscription of an entity's ref, a singleton's ref or the ref of a daemon's worker survives
// passivation, moves and crashes. If an entity subscribes ctx.Self() instead, the subscription ends
// when that instance stops.
//
//   - The subscription is only in memory, and is lost once all nodes that know of it have stopped.
//     Subscribing is idempotent, so subscribe at every start.
//   - [Topic.Unsubscribe] has no effect if it races with Subscribe, or if the calling node hasn't
//     learned of the subscription.
//   - A crash can lose publications. Publications become dead letters if a buffer is full, if no
//     reachable node has started the entity type, or if the subscribed worker no longer exists
//     because its daemon was rescaled.
//   - A node that hasn't started the entity type publishes through another node that has. Messages
//     may be reordered when it switches to a different one. If that other node is overloaded while
//     it leaves the cluster, the publications that it hasn't passed on are lost. To avoid both,
//     start the entity type on the publishing node too, with sharding.Config.ProxyOnly if that node
//     shouldn't host entities.
//   - The subscription refers to the entity or singleton in the subscribing node's zone, unless
//     Sharding.RefIn or singleton.Proxy names another zone.
//   - Other virtual refs, such as the result of Sharding.ByID, stay subscribed only until their
//     node stops.
//
// # Duties
//
//   - Call receptionist.Start on every node of a cluster that uses topics, before the first use.
//     Otherwise a topic reaches only the subscribers in its own process, and a warning is logged.
//   - Register the message types with the system's registry if messages are sent to other
//     processes.
package pubsub

// This package is a typed layer over package internal/receptionist/directory, which stores the
// subscriptions and sends the messages. Only Stream has state of its own. It subscribes a virtual
// ref that appends to a bounded queue, guarded by Stream.mu. Once a stream has ended it queues
// nothing more, so a reader never sees a message that follows an overflow. The directory detects
// the losses between nodes, and ends the stream before it delivers a later message.
//
// Start reading with topic.go, then stream.go.
