package remote

import (
	"cmp"
	"net"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/phi"
	"github.com/troupe-go/troupe/remote/internal/assoc"
	"github.com/troupe-go/troupe/remote/internal/proto"
	"github.com/troupe-go/troupe/remote/transport"
)

// Config has the settings of remoting. The zero value listens on a free port of the
// loopback interface. Sizes are in bytes; the size of a message includes its envelope.
type Config struct {
	// Listen is the "host:port" to accept connections at. An empty host means the
	// loopback interface; anything wider needs TLS, or Secrets with Plaintext. Port 0
	// means a free one. Default "127.0.0.1:0".
	Listen string
	// Advertise is the "host:port" by which other nodes know and reach this one. It is required if
	// Listen names all interfaces. Default: the address bound, with the host name if Listen has one.
	Advertise string
	// Cluster is a name that both ends of a connection must have in common. It keeps
	// clusters apart that share a network, but is no protection. Default empty.
	Cluster string
	// Secrets are the secrets that all nodes share. Both ends of a connection prove to each other that
	// they know one before they read anything else. A node proves itself with the first
	// and accepts the second as well; see [Remote.SetSecrets]. At most two. A secret
	// keeps untrusted peers out but encrypts nothing. Default none: every node that reaches the
	// port is let in.
	Secrets []Secret
	// Plaintext permits listening beyond the loopback interface with a secret but without
	// TLS. Anyone on the network path can then read all traffic, and change it after the
	// handshake. Default false: Start refuses. It has no effect without a secret.
	Plaintext bool
	// Keys are the keys whose TLS method made TCP.TLS. If set, their files are watched:
	// when they change they are loaded again, connections with certificates that are no
	// longer valid end, and the others are replaced within a minute, without a loss.
	// Default nil: call Keys.Reload, [Remote.RevalidateCertificates] and
	// [Remote.RotateConnections] yourself.
	Keys *transport.Keys
	// KeysEvery is how often the files of Keys are checked. Default 10 s. With a shorter
	// time, a revocation takes effect sooner.
	KeysEvery time.Duration
	// RotateEvery is how often this node replaces its outbound
	// connections and revalidates all certificates. Every peer then has to
	// authenticate again, as after [Remote.RotateConnections]. It applies where there are certificates or
	// secrets. Default 24 h; negative: only when Keys change. Shorter limits how long a
	// leaked key is of use.
	RotateEvery time.Duration
	// Access says which nodes are members, clients or observers, and what each of them may do here.
	// Default: every node that is let in is a member.
	Access Access
	// Transport is the network transport between nodes. Default [transport.TCP], which encrypts if its TLS is set.
	Transport transport.Transport

	// FrameMax is the largest message that travels on the ordinary connections. Both
	// nodes must allow its size. Larger frames delay the messages behind them and let a
	// peer claim more memory. At least 4 KiB. Default 256 KiB.
	FrameMax int
	// LargeMax is the largest message that is sent or accepted at all. Both nodes must
	// allow its size. Messages larger than FrameMax travel in parts on a separate
	// connection. They keep their order with the other messages for their receiver, and don't delay other receivers.
	// A node grants all its peers together room for four such messages at a time. Types
	// have their own limits, see codec.MaxSize. Default 64 MiB; negative: none are sent
	// or accepted.
	LargeMax int
	// LargeBufferMax is how many bytes of large messages may wait for one
	// node; 256 messages at most. Default LargeMax.
	LargeBufferMax int
	// LargeTo are paths of actors whose messages all travel on the connection for large
	// messages, whatever their size. That saves round trips if sizes alternate. "/user/images/*"
	// means all children, "/user/images/**" everything below. At most 64. Default none.
	LargeTo []string
	// Connections is how many connections carry ordinary messages to one node. A receiver
	// always uses the same one, so its messages keep their order; all entities of a type count as one receiver.
	// More connections let a
	// node with many processors decode in parallel; they share BufferMax. From 1 to 16. Default 1.
	Connections int
	// CompressFrom is the minimum size of bodies to compress (s2), if that makes
	// them smaller and the other node accepts it. Lower saves network and costs processor
	// time. Default 1 KiB; negative: never, and nothing compressed is accepted.
	CompressFrom int
	// BackpressureTimeout is how long Tell waits when the buffer for a node is full and
	// the node takes no messages. While the node takes messages, however slowly, Tell
	// waits as long as it has to, so nothing is lost by sending too fast. Once a node has
	// taken none for this long, Tell doesn't wait for it again until it does. TryTell and
	// Ask never wait. Default 500 ms; negative: Tell doesn't wait either.
	BackpressureTimeout time.Duration
	// BufferMax is the size of the outbound buffer for ordinary messages to one node. When the
	// buffer is full, Tell waits (see BackpressureTimeout) and TryTell returns
	// [actor.ErrBackpressure]. Asks and their answers may exceed a full buffer by a quarter.
	// Larger hides slow nodes for longer, and costs up to twice
	// as much memory for each of them. Default 4 MiB.
	BufferMax int
	// ControlBufferMax is the size of the outbound buffer for control messages to one node. Default 8 MiB.
	ControlBufferMax int

	// MemoryMax is the memory budget of this process. While a garbage
	// collection would leave less than a tenth of it free, user messages from other nodes
	// become dead letters here, with the reason DropOverloaded, and their askers get
	// [actor.ErrOverloaded]. Control and system messages, types registered with
	// codec.HighPriority and answers to asks of this node still pass. Other messages pass
	// again once 15 % are free, after a second at least; see [Overloaded]. Lower leaves
	// more to other processes, and refuses sooner. Default: the limit that the system's
	// Memory has (GOMEMLIMIT) when remoting starts. If there is none, or MemoryMax is
	// negative, nothing is refused.
	MemoryMax int64

	// HandshakeTimeout bounds connecting and the handshake. Default 5 s.
	HandshakeTimeout time.Duration
	// FrameTimeout is how long a frame may take from its first byte to its last. A
	// connection that exceeds it is closed after once to twice that time. Shorter ends
	// slow attackers sooner, and slow networks too. Default 10 s.
	FrameTimeout time.Duration
	// AcceptRate is how many connections are accepted each second, half as many from one
	// host. Connections beyond that are closed at once, and their nodes try again. Lower
	// spares the processor, higher lets more nodes start at the same moment. Default 200;
	// negative: no limit.
	AcceptRate int
	// DeliverBy is how long messages wait for a connection before they become dead
	// letters. Longer survives longer outages, and delivers older messages after them.
	// Default 20 s.
	DeliverBy time.Duration
	// GiveUpAfter is how long system messages (watch, terminated, stop) may stay
	// unacknowledged before the peer is quarantined. Default 10 min, or 24 h in a cluster with zones.
	GiveUpAfter time.Duration
	// ReconnectMax is the longest pause between attempts to connect. The first pause is
	// 50 ms, each further one twice as long, less a random part of up to half. Shorter
	// finds a node that is back sooner, and bothers one that isn't more often. Default 1
	// s.
	ReconnectMax time.Duration
	// StreamTimeout detects connections that stay open but deliver nothing, as behind a faulty
	// proxy. The kernel doesn't notice such a fault. StreamTimeout is the time between pings on
	// connections in use; a connection whose ping stays unanswered for as long is
	// replaced. Shorter loses less, but must leave enough time for BufferMax bytes to get
	// through the slowest line. Default 1 min.
	StreamTimeout time.Duration
	// IdleAfter is how long a connection without traffic stays open. It is closed within
	// twice that time. Shorter frees sockets sooner, and the next message waits for a
	// handshake. Default 5 min.
	IdleAfter time.Duration
	// ForgetAfter is how long a peer may be idle before this node checks that the peer still exists. A peer that doesn't
	// answer is declared gone. After twice that time its address is forgotten,
	// together with the incarnations there that were declared gone: if one of them were
	// still alive, it would be let in again. Connected nodes and members of a cluster are
	// not probed. Shorter frees the memory of nodes that come and go sooner. Once 10 000
	// addresses are known, nodes idle for twice IdleAfter are probed at once. Default 6
	// h.
	ForgetAfter time.Duration
	// IgnoreFailures switches off the heartbeats that find nodes with watched actors
	// dead. Package cluster sets it: it judges failures itself, and calls
	// [Remote.Quarantine].
	IgnoreFailures bool
	// Heartbeat is the time between heartbeats to nodes with watched actors. Shorter
	// finds deaths sooner and costs traffic. Default 1 s.
	Heartbeat time.Duration
	// AcceptablePause is how much longer than usual a node's heartbeats may be missing
	// before it is declared dead. Longer tolerates longer stalls, and finds deaths later
	// by as much. Default 10 s.
	AcceptablePause time.Duration
	// FlushTimeout is how long [Remote.Flush] and [Remote.Close] wait while no peer
	// accepts any messages. Then it bounds, at 1 s or more, the end of connections. Longer
	// tolerates longer pauses of other nodes, and delays the stop if one is dead. Default 1 s.
	// With the default, Flush on a member of a cluster waits as long as the failure detector does.
	FlushTimeout time.Duration

	// OrdinaryLanes is the former name of Connections, and applies if that field isn't set.
	//
	// Deprecated: Use Connections.
	OrdinaryLanes int `setting:"-"`
	// Patience is the former name of BackpressureTimeout, and applies if that field isn't set.
	//
	// Deprecated: Use BackpressureTimeout.
	Patience time.Duration `setting:"-"`
	// RenewEvery is the former name of RotateEvery, and applies if that field isn't set.
	//
	// Deprecated: Use RotateEvery.
	RenewEvery time.Duration `setting:"-"`
}

// withDefaults fills in what isn't set. In the result, 0 means that something is switched off.
func (c Config) withDefaults() Config {
	c = c.withFallbacks()
	c.Listen = listenAddr(c.Listen)
	c.KeysEvery = cmp.Or(c.KeysEvery, 10*time.Second)
	c.RotateEvery = orOff(c.RotateEvery, 24*time.Hour)
	c.FrameMax = cmp.Or(c.FrameMax, proto.FrameMaxDefault)
	c.LargeMax = orOff(c.LargeMax, 64<<20)
	c.LargeBufferMax = cmp.Or(c.LargeBufferMax, c.LargeMax)
	c.Connections = cmp.Or(c.Connections, 1)
	c.CompressFrom = orOff(c.CompressFrom, 1<<10)
	c.BackpressureTimeout = orOff(c.BackpressureTimeout, 500*time.Millisecond)
	c.BufferMax = cmp.Or(c.BufferMax, 4<<20)
	c.ControlBufferMax = cmp.Or(c.ControlBufferMax, 8<<20)
	c.HandshakeTimeout = cmp.Or(c.HandshakeTimeout, 5*time.Second)
	c.FrameTimeout = cmp.Or(c.FrameTimeout, 10*time.Second)
	c.AcceptRate = orOff(c.AcceptRate, 200)
	c.DeliverBy = cmp.Or(c.DeliverBy, 20*time.Second)
	c.GiveUpAfter = cmp.Or(c.GiveUpAfter, 10*time.Minute)
	c.ReconnectMax = cmp.Or(c.ReconnectMax, time.Second)
	c.StreamTimeout = cmp.Or(c.StreamTimeout, time.Minute)
	c.IdleAfter = cmp.Or(c.IdleAfter, 5*time.Minute)
	c.ForgetAfter = cmp.Or(c.ForgetAfter, 6*time.Hour)
	c.Heartbeat = cmp.Or(c.Heartbeat, time.Second)
	c.AcceptablePause = cmp.Or(c.AcceptablePause, 10*time.Second)
	c.FlushTimeout = cmp.Or(c.FlushTimeout, flushTimeoutDefault)
	return c
}

const flushTimeoutDefault = time.Second

// orOff returns the default for 0, and 0 for a negative value, which switches something off.
func orOff[T int | time.Duration](v, standard T) T { return max(cmp.Or(v, standard), 0) }

const largeShare = 4 // large messages of full size that may arrive at the same time

// largeRoom is how much memory all incoming large messages together may take.
func (c Config) largeRoom() int { return largeShare * c.LargeMax }

// capabilities returns what this node offers to others.
func (c Config) capabilities() proto.Capabilities {
	can := proto.Capabilities{Version: proto.Version, Features: proto.FeatureNotices | proto.FeatureCauses | proto.FeatureLifelines, LargeMax: c.LargeMax}
	if c.CompressFrom > 0 {
		can.Features |= proto.FeatureS2
	}
	return can
}

// window returns the limits for system messages. Heartbeats and gossip queue behind the window and behind resent
// messages, so both are small: on a link of 1 Mbit/s, the window takes a second.
func (c Config) window() assoc.WindowLimits {
	return assoc.WindowLimits{
		Count: 4096, Bytes: min(128<<10, c.ControlBufferMax/4),
		Resend: actor.Backoff{Min: 200 * time.Millisecond, Max: time.Second}, ResendSize: 2 << 10,
		Backlog: 512 << 20, SilentBacklog: 128 << 20, SilentAfter: 30 * time.Second,
	}
}

func (c Config) limits() assoc.Limits {
	l := assoc.Limits{
		Lanes:         c.Connections,
		Window:        c.window(),
		Handshake:     c.HandshakeTimeout,
		Redial:        actor.Backoff{Min: min(50*time.Millisecond, c.ReconnectMax), Max: c.ReconnectMax},
		CoolDown:      time.Second,
		DeliverBy:     c.DeliverBy,
		GiveUp:        c.GiveUpAfter,
		GiveUpUnknown: 30 * time.Second,
		Stuck:         5 * time.Second,
		Answer:        500 * time.Millisecond,
		HoldMax:       3 * time.Second,
		Silence:       c.StreamTimeout,
		Idle:          c.IdleAfter,
		Forget:        c.ForgetAfter,
	}
	if !c.IgnoreFailures {
		l.Heartbeat = c.Heartbeat
		l.Phi = phi.Settings{
			FirstEstimate: c.Heartbeat, MinStdDeviation: c.Heartbeat / 10,
			AcceptablePause: c.AcceptablePause, Samples: 200,
		}
	}
	return l
}

// listenAddr fills in the host: without one, only the loopback interface is opened.
func listenAddr(listen string) string {
	if listen == "" {
		return net.JoinHostPort(loopback, "0")
	}
	if host, port, err := net.SplitHostPort(listen); err == nil && host == "" {
		return net.JoinHostPort(loopback, port)
	}
	return listen
}
