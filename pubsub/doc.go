// Package pubsub provides publish-subscribe on typed topics, within a process or across a cluster.
// A message that is published to a [Topic] reaches all its subscribers. Publishers and subscribers
// don't know each other, and topics needn't be created.
//
// # Guarantees
//
//   - A message reaches each subscriber at most once, and the messages of one publisher stay in
//     order. In each subscriber group, one subscriber gets the message.
//   - A message without subscribers doesn't count as lost: it has its own metric, and isn't counted
//     as a dead letter. The message is still published as an actor.DeadLetter event.
//   - Topics are typed: a subscriber only gets messages of its own type. Between nodes, the
//     registered name identifies the type.
//   - A subscriber that stops is unsubscribed from all topics. An entity or a singleton stays
//     subscribed until it is unsubscribed, and a publication starts the entity wherever it lives.
//   - A slow subscriber delays neither the publisher nor other subscribers. If its mailbox is full,
//     its copy becomes a dead letter.
//   - A [Stream] is subscribed on all reachable nodes when it is returned. A stream ends with
//     [ErrGap] rather than skip messages for a slow reader, or continue after a partition.
//   - In a cluster, other nodes learn of a subscription within milliseconds, or within seconds if a
//     message was lost. A publication travels once to each node with subscribers, however many
//     subscribers the node has, and once for each group.
//
// A topic retains no messages: a subscriber misses what is published before it subscribes, or while
// its node is cut off. If no message may be lost, use package delivery.
//
// # Duties
//
//   - Call receptionist.Start on every node of a cluster that uses topics, before the first use.
//     Otherwise a topic reaches only the subscribers in its own process, and the log says so.
//   - Register the messages with the system's registry if they leave the process.
//
// # Tour
//
// [Topic.Subscribe] and [Topic.Publish] are all that most programs need. The subscribers of
// [Topic.SubscribeGroup] share the messages. [Topic.Count] and [CountTopics] count subscribers and
// topics. [Topics] and [PublishTo] let operators list topics and publish messages.
//
// [Topic.Stream] subscribes code outside actors, such as an HTTP handler.
//
// To send to one actor by name, or to all actors with that name, register the actors under a
// receptionist.ServiceKey and call its Send or SendToAll.
package pubsub
