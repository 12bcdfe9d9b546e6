// Package remote connects actor systems over TCP or TLS, so that refs work across processes.
// Package cluster starts remoting itself; a program without a cluster calls [Start].
//
// # Guarantees
//
//   - A message to an actor of another node arrives at most once. Messages between one sender and
//     one receiver keep their order, whatever their sizes and [Config.Connections]. On the connections,
//     only control messages overtake others. docs/concepts/delivery.md lists the exceptions that arise
//     elsewhere, such as with selections.
//   - No message is lost silently, and none is lost while a connection lasts. When a connection
//     ends, [ConnectionLost] reports how many of its messages were not read, or may not have been
//     read. Messages that never leave become dead letters with a reason. Tell applies backpressure:
//     it waits for a node that is slower than its senders, as long as the node accepts any messages
//     ([Config.BackpressureTimeout]).
//   - A connection that the network has dropped silently is replaced within seconds if a watched
//     node doesn't answer, or a missing answer is reported to [Remote.CheckConnection].
//   - System messages (watch, unwatch, terminated, stop) between two incarnations arrive exactly
//     once and in order, or one of the incarnations is declared gone. Terminated comes after the
//     messages that the actor had sent before. A burst waits for room in a window of 128 KiB, without
//     blocking its senders, so a million watches may begin or end at once. An unwatch cancels a watch that
//     still waits, and neither is sent.
//   - A watcher gets exactly one Terminated for each watched incarnation, even if its node dies, restarts
//     or is quarantined.
//   - An incarnation of a node is identified by its uid. Messages for one incarnation are never
//     delivered to the next incarnation at the same address. Quarantine applies permanently to one
//     uid, and the next incarnation is admitted immediately. To learn which incarnation is at an
//     address, a node probes the address, and never relies on a delayed message.
//   - Control messages, system messages and heartbeats have a separate connection, so they never queue behind
//     ordinary messages. Large messages travel in parts ([Config.LargeMax]), and delay only small messages
//     for receivers of large ones.
//   - For a cluster with proof of death, a node keeps lifelines: idle connections that a running process ends only
//     with a reset. Only an orderly end of a lifeline whose two ends see the same addresses and ports counts as
//     the end of a process. A lifeline's failures don't affect other connections, and cause no events.
//   - Whatever arrives at the port, the process doesn't panic, keeps accepting other connections,
//     and allocates no more than one frame and a read buffer of 256 KiB for each connection, and
//     four large messages in all.
//   - With [Config.Secrets] or TLS, an unauthenticated peer gets no further than a greeting and a
//     proof, each of fixed layout and at most 4 KiB. Both ends authenticate on every connection.
//   - Memory for each peer is bounded: twice [Config.BufferMax] and [Config.ControlBufferMax], up to four
//     times while the messages of a broken connection are encoded again; [Config.LargeBufferMax], and BufferMax behind large messages; and
//     512 MiB of system messages, or 128 MiB once the peer has acknowledged none for 30 s; beyond those limits the peer is declared gone. Nodes
//     that come and go are forgotten ([Config.ForgetAfter]).
//
// # Duties
//
//   - Register every message type with the system's registry on both nodes.
//   - Choose how peers are authenticated. By default there is no authentication, and remoting
//     listens on the loopback interface only. TLS (package transport) provides encryption and
//     mutual authentication. [Config.Secrets] authenticates both ends with a shared secret, and
//     encrypts nothing. The names of clusters prevent mistakes, not attacks.
//   - Trust members. A member may send to every actor, and name any sender that lives on a third
//     node. Admit programs that you don't control as a [Client] or an [Observer]; see [Access].
//   - Stop the system, or call [Remote.Close], so that other nodes are notified instead of having
//     to detect a failure.
//   - In a cluster, let the cluster judge failures: [Config.IgnoreFailures] and [Remote.Quarantine].
//
// # Tour
//
// [Start] attaches remoting to a system. From then on refs have an address, travel inside messages
// and work where they arrive; actor.System.RefAt makes a ref from an address and a path. A node
// dials each of its peers with one connection for control messages, one or more for ordinary
// messages, and one for large messages if there are any. Only acknowledgements travel in the
// opposite direction. [Connected], [Gone], [DeclaredDead], [NotConnected] and [ConnectionLost] are
// published on the system's event stream.
//
// No goroutine of this package outlives a call. The package runs inside calls of its transport
// (package [github.com/troupe-go/troupe/remote/transport]), of timers and of senders, which is why
// the same code runs on TCP, in memory (testkit/memnet) and in the simulator (testkit/simtest).
package remote

// Reading order: from the bottom layer up. A file uses files of lower layers, and files listed before it
// in its own:
//
//	remote     remote, endpoint, spawn, close, revalidate, rotate, credentials, stats, start
//	incoming   frame_deadline, reply_stream, greeting, parts, indexes, delivery, inbound, accept
//	sending    header, link, peers, lifeline_conn, lifelines
//	peer       outbox, announcer, unwritten, introduction, outbound, peer_class, route, outbox_drop, postponed, peer, receipt
//	node       gate, undecodable, instruments, secret_table, node, names, admission
//	settings   patterns, secret, access, address, config, validate, event, unconnected, conn, nonce, budget, last_messages, spawner
//
// Below them are the packages internal/queue (messages that wait to be sent, and when to write them) and
// internal/assoc (decisions about one address), both on internal/proto (bytes), and transport, which
// knows none of these.
