// Package remote connects actor systems over TCP or TLS, so that refs work across processes.
// Package cluster starts remoting itself; a program without a cluster calls [Start].
//
// # Usage
//
// [Start] attaches remoting to an actor system. From then on, the system's refs include its network
// address, so they can be sent inside messages and used on other nodes. actor.System.RefAt creates
// a ref from an address and a path. The events [Connected], [Gone], [DeclaredDead], [NotConnected]
// and [ConnectionLost] are published on the system's event stream.
//
// A node dials several connections to each peer. The control connection carries heartbeats, system
// messages (watch, unwatch, terminated and stop) and control messages, which are messages whose
// types are registered as such, for example gossip. One or more connections carry ordinary
// messages, and another one is opened if there are large messages. Messages only travel from the
// node that dialed a connection; the opposite direction carries acknowledgements.
//
// # Guarantees
//
//   - A message to an actor on another node arrives at most once. Messages from one sender to one
//     receiver keep their order, regardless of their sizes and of [Config.Connections]. Within
//     remoting, only control messages overtake other messages. docs/concepts/delivery.md lists the
//     exceptions, such as selections, or first messages between nodes that differ in
//     [Config.FrameMax].
//   - No message is lost silently, and none is lost while its connection stays open. When a
//     connection breaks, [ConnectionLost] reports how many of its messages were not read, or may
//     not have been read. Messages that can't be sent become dead letters with a reason. Tell
//     applies backpressure: it waits for a slow peer as long as that peer keeps accepting messages
//     ([Config.BackpressureTimeout]).
//   - A connection that the network has dropped silently is replaced within seconds if a watched
//     node doesn't answer heartbeats, or if a cluster misses a member's answers.
//   - System messages between two incarnations arrive exactly once and in order, unless one of the
//     incarnations is declared gone. Terminated arrives after the messages that the stopped actor
//     had sent. At most 128 KiB of system messages are in flight, and the rest are queued without
//     blocking their senders, so a million watches may be added or removed at once. An unwatch
//     cancels a watch that is still queued, and neither is sent.
//   - A watcher receives exactly one Terminated for each watched incarnation, even if the watched
//     actor's node dies, restarts or is quarantined.
//   - An incarnation of a node is identified by its uid. Messages for one incarnation are never
//     delivered to the next incarnation at the same address. Quarantine applies permanently to one
//     uid, and the next incarnation can connect immediately. To learn which incarnation is at an
//     address, a node dials the address; it never relies on a message, which may have been delayed.
//   - Control messages, system messages and heartbeats never queue behind ordinary messages. Large
//     messages are sent in parts ([Config.LargeMax]), and delay only those small messages whose
//     receivers are also waiting for a large message.
//   - For a cluster with proof of death, a node keeps lifelines: idle connections that a running
//     process only ever closes with a reset. An orderly close therefore proves that the process has
//     exited, provided that both ends of the lifeline see the same addresses and ports. A
//     lifeline's failures don't affect other connections, and cause no events.
//   - No input on the port makes the process panic or stop accepting other connections. Input can
//     make it allocate at most one frame and a read buffer of 256 KiB per connection, plus four
//     large messages in total. A connection that a secret encrypts has a second read buffer. For a
//     member, [Config.Decoders] also hold up to 384 KiB of messages, and two more messages of any
//     size. Memory is only allocated for bytes that have arrived. A complete message needs a second
//     copy for a moment, while its pieces are joined.
//   - Buffers of up to 8 MiB are reused by all connections of the process, until two garbage
//     collections have found them unused. No decoded message refers to such a buffer.
//   - With [Config.Secrets] or TLS, a node reads nothing from an unauthenticated peer except a TLS
//     handshake and two frames, each with a fixed layout and at most 4 KiB. Both ends authenticate
//     on every connection.
//   - With [Config.Secrets], every transport carries messages in TLS 1.3, unless both nodes have set
//     [Config.Plaintext], or a transport reports that it encrypts by itself. Nobody on the way can
//     bring that about.
//   - The memory for each peer is bounded. Ordinary and control messages use twice
//     [Config.BufferMax] and [Config.ControlBufferMax], or up to four times while the messages of a
//     broken connection are encoded again. Large messages use [Config.LargeBufferMax], plus
//     BufferMax for the small messages queued behind them. System messages use 512 MiB, or 128 MiB
//     once the peer has acknowledged none for 30 s; beyond these two limits the peer is declared
//     gone. Peers that have disappeared are eventually forgotten ([Config.ForgetAfter]).
//
// # Duties
//
//   - Register every message type with the system's registry on both nodes.
//   - Choose how peers are authenticated. By default, remoting listens on the loopback interface
//     only, and on Linux talks only to processes of its own user. [Config.Secrets] and TLS (package
//     transport) each authenticate both ends, and encrypt. Cluster names prevent mistakes, not
//     attacks.
//   - Give the class [Member] only to nodes that you trust. Such a node may send to every actor,
//     and may claim that a message is from any actor on a third node. Give programs that you don't
//     control the class [Client] or [Observer]; see [Access].
//   - Stop the system, or call [Remote.Close], so that other nodes are notified instead of having
//     to detect a failure.
//   - In a cluster, leave failure detection to the cluster; see [Config.IgnoreFailures] and
//     [Remote.Quarantine].
//
// # Goroutines
//
// This package has no long-running goroutines. Its code runs inside calls from the transport
// (package [github.com/troupe-go/troupe/remote/transport]), from timers and from senders. That is
// why the same code runs on TCP, in memory (testkit/memnet) and in the simulator (testkit/simtest).
// While a connection is busy, temporary goroutines help to decode its messages ([Config.Decoders]).
package remote

// # Design
//
// Remoting has to keep messages in order and account for every loss, although connections break and
// peers restart at the same address. The decisions are separated from the I/O. internal/proto
// encodes and decodes frames, internal/queue buffers outgoing frames, and internal/assoc is a
// protocol core that decides when to dial, retry or give up. This package connects the three to the
// transport and to the actor system. If a secret encrypts, internal/tlslayer sits between each
// connection and its handler, and the handshake switches it on (greeting.go, introduction.go).
//
// The traffic to a peer is divided into lanes: one for control traffic, one or more for ordinary
// messages, and one for large messages. A lane is a send queue together with its current
// connection, which is also called a stream. The queue outlives its connections. The probe lane has
// no queue: it only performs a handshake, to find out which incarnation is at the address.
//
// An endpoint implements Remote. It consists of a node (settings and state shared by all parts),
// the table of peers, the acceptor and the lifelines.
//
// To send, a remote ref calls its link, which encodes the message on the sender's goroutine and
// appends the frame to one of the peer's sendQueues. An outbound connection passes the frames to
// the transport. On the receiving node, an inbound connection splits the bytes into frames, and its
// delivery checks permissions, decodes the messages and puts them into mailboxes, all on the
// transport's goroutine. While a connection is open, user messages bypass the association.
// Under load, the reader passes messages for entities and answers on to decoders (decoders.go).
//
// Large payloads travel in recycled buffers (internal/base/recycle). The sender picks one by the
// size of the previous message, and the send queue recycles it when it has been written. On the
// receiving node, a member's decompressed bodies and long frames are recycled after their delivery,
// so the codec gives the application's decoders copies (delivery.deliverBorrowed). A race build
// overwrites each buffer that is recycled, so run the tests with -race after a change to this.
//
// Everything else, including system messages, timers and changes of connections, is an input for
// the association, and goes through peer.post. The goroutine that finds no other goroutine applying
// inputs becomes the peer's runner, and applies them until none are left. The association therefore
// needs no lock, and its effects can post further inputs. Senders read the peer's state from atomic
// snapshots, such as sendQueues.known. Each mutex guards fields of its own type, and none is held
// while user encoders or decoders run.
//
// Four invariants preserve the order of messages:
//
//   - Messages with the same key go to one decoder at a time, and any frame without a key waits for
//     all decoders (decoders.message).
//   - A replacement connection is welcomed only after the reader and the decoders of the old
//     connection have stopped (acceptor.welcome).
//   - A large message waits until the earlier ordinary messages have been read, and later small
//     messages for its receiver use the lane for large messages until it has been read
//     (link.sendLarge, link.follow).
//   - A Terminated records how many messages had been queued on the other lanes, and the receiving
//     node holds it back until they have arrived or those lanes fall silent (link.SendSystem).
//
// Start reading with link.go, then peer.go and inbound.go.
