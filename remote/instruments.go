package remote

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// Stats are counts since the start, except where a field says otherwise.
type Stats struct {
	// Traffic sums up the traffic with all nodes.
	Traffic
	// BadInput counts connections that were closed because of bad input, Undecodable
	// messages that could not be decoded, and Skipped frames of kinds that this version
	// doesn't know.
	BadInput, Undecodable, Skipped uint64
	// Throttled counts connections that were closed because more than 100 messages a
	// second on them could not be decoded; see the event [Throttled]. BadInput includes
	// them.
	Throttled uint64
	// Shed counts connections that were closed at once because too many came in one second; see
	// Config.AcceptRate.
	Shed uint64
	// Refused counts handshakes that were refused: another cluster, a wrong secret, a certificate for
	// another address.
	Refused uint64
	// Forged counts messages that were dropped because the node that sent them can't
	// speak for the sender that they name.
	Forged uint64
	// Denied counts messages and requests that the class of the peer doesn't permit; see
	// [Access].
	Denied uint64
	// CertificateExpires is the earliest end in the chain of the certificate in use; zero without
	// Config.Keys.
	// Alert on it.
	CertificateExpires time.Time
	// Plaintext reports whether other machines can connect while traffic isn't encrypted.
	Plaintext bool
	// Overloaded reports whether new work from other nodes is refused because memory is
	// short. Overloads counts how often that has begun. Dropped includes the refused
	// messages.
	Overloaded bool
	Overloads  uint64
	// MemoryNeeded is how many bytes a garbage collection would not free, at most a
	// quarter of a second ago, and MemoryMax the limit; see Config.MemoryMax. Both are 0
	// without a limit.
	MemoryNeeded, MemoryMax int64
	// Peers is how many addresses are known, and Connections how many connections are open.
	Peers, Connections int
	// LargeReserved is how many bytes are reserved for incoming large messages, and
	// LargeWaiting how many such messages wait for memory.
	LargeReserved, LargeWaiting int

	// Barred is the former name of Throttled.
	//
	// Deprecated: Use Throttled.
	Barred uint64
}

// PeerStats are the counts of one peer since it became known; see Config.ForgetAfter.
type PeerStats struct {
	// Addr is the peer's address, and UID the incarnation known to be there, 0 if none.
	Addr string
	UID  uint64
	// OtherTypes reports whether the peer has registered other message types than this
	// node; see [TypesDiffer].
	OtherTypes bool
	// Unacknowledged is how many system messages (watch, terminated, stop) the peer has
	// not acknowledged yet. At 20 000, or 8 MiB of them, it is declared gone.
	Unacknowledged int
	// Phi is the failure detector's suspicion that the node is dead. A verdict at 1 would
	// be wrong once in ten times, and at 8, where the node is declared gone, once in a
	// hundred million. It is updated with every heartbeat. It is 0 if no actor here
	// watches one of that node, and with Config.IgnoreFailures: a cluster has its own
	// detectors.
	Phi float64
	Traffic
}

// Traffic counts the traffic between this node and another one, or all others.
type Traffic struct {
	// Sent counts user messages that were put into a queue, and Received those that were
	// delivered from a connection. Received is updated after every read.
	Sent, Received uint64
	// SentBytes and ReceivedBytes count the bytes of messages before encryption, with
	// their envelopes and the protocol's frames, but without the acknowledgements that go
	// the other way.
	SentBytes, ReceivedBytes uint64
	// Queued is how many user messages wait to be sent, and QueuedBytes how many bytes
	// all queues hold; see Config.BufferMax.
	Queued, QueuedBytes int
	// Dropped counts, by reason, the messages to and from that node that remoting here
	// made dead letters; nil if there were none.
	Dropped map[actor.DropReason]uint64
	// Encoding is how long it takes to encode the body of a message, and Decoding to
	// decode it.
	Encoding, Decoding Timing
	// InDoubt counts messages on broken connections that the node may or may not have
	// read. Those that it says it hasn't read are in Dropped.
	InDoubt uint64
	// Lost counts connections that broke while they were in use, Reconnects connections
	// that were opened again after a failure, and Failed the attempts that failed.
	Lost, Reconnects, Failed uint64
	// Quarantined counts incarnations that this node has declared gone without knowing
	// that they had ended: they were unreachable, too slow to acknowledge, or passed to
	// [Remote.Quarantine]. Gone counts all that have ended, including those that said
	// goodbye or were replaced.
	Quarantined, Gone uint64
}

// Timing is how long something takes. Only a sample is measured, to keep the cost
// negligible.
type Timing struct {
	// Samples is the number of measurements, at least one for every 256 messages.
	Samples uint64
	// Total is the sum of all samples, and Longest the longest of them.
	Total, Longest time.Duration
}

// Mean returns the mean, or 0 if nothing was measured.
func (t Timing) Mean() time.Duration {
	if t.Samples == 0 {
		return 0
	}
	return t.Total / time.Duration(t.Samples)
}

func (t *Timing) add(o Timing) {
	t.Samples += o.Samples
	t.Total += o.Total
	t.Longest = max(t.Longest, o.Longest)
}

func (t *Traffic) add(o Traffic) {
	t.Sent += o.Sent
	t.Received += o.Received
	t.SentBytes += o.SentBytes
	t.ReceivedBytes += o.ReceivedBytes
	t.Queued += o.Queued
	t.QueuedBytes += o.QueuedBytes
	for reason, n := range o.Dropped { //det:ok adding commutes
		if t.Dropped == nil {
			t.Dropped = map[actor.DropReason]uint64{}
		}
		t.Dropped[reason] += n
	}
	t.Encoding.add(o.Encoding)
	t.Decoding.add(o.Decoding)
	t.InDoubt += o.InDoubt
	t.Lost += o.Lost
	t.Reconnects += o.Reconnects
	t.Failed += o.Failed
	t.Quarantined += o.Quarantined
	t.Gone += o.Gone
}

// sampleEvery is how many messages are encoded for each one that is timed.
const sampleEvery = 256

// sampling decides which messages are timed. One goroutine at a time uses it.
type sampling uint32

func (s *sampling) due() bool {
	*s++
	return *s%sampleEvery == 1
}

// stopwatch collects timings.
type stopwatch struct {
	mu sync.Mutex
	t  Timing
}

func (s *stopwatch) add(d time.Duration) {
	s.mu.Lock()
	s.t.add(Timing{Samples: 1, Total: d, Longest: d})
	s.mu.Unlock()
}

func (s *stopwatch) timing() Timing {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.t
}

// instruments count the traffic between this node and a peer. Single messages are counted
// where a lock is held anyway, or nothing is shared: see queue.Lane and
// inbound.delivered.
type instruments struct {
	received, sentBytes, receivedBytes, inDoubt  atomic.Uint64
	lost, reconnects, failed, quarantined, ended atomic.Uint64

	encoding, decoding stopwatch

	droppedMu sync.Mutex
	dropped   map[actor.DropReason]uint64
}

func (n *instruments) drop(reason actor.DropReason) { n.dropMany(reason, 1) }

func (n *instruments) dropMany(reason actor.DropReason, many uint64) {
	if many == 0 {
		return
	}
	n.droppedMu.Lock()
	defer n.droppedMu.Unlock()
	if n.dropped == nil {
		n.dropped = map[actor.DropReason]uint64{}
	}
	n.dropped[reason] += many
}

// traffic reads the instruments.
func (n *instruments) traffic() Traffic {
	t := Traffic{
		Received: n.received.Load(), SentBytes: n.sentBytes.Load(), ReceivedBytes: n.receivedBytes.Load(),
		Encoding: n.encoding.timing(), Decoding: n.decoding.timing(),
		InDoubt: n.inDoubt.Load(), Lost: n.lost.Load(), Reconnects: n.reconnects.Load(), Failed: n.failed.Load(),
		Quarantined: n.quarantined.Load(), Gone: n.ended.Load(),
	}
	n.droppedMu.Lock()
	defer n.droppedMu.Unlock()
	t.add(Traffic{Dropped: n.dropped})
	return t
}

// take reads the instruments and resets them.
func (n *instruments) take() Traffic {
	t := n.traffic()
	for _, c := range []*atomic.Uint64{&n.received, &n.sentBytes, &n.receivedBytes, &n.inDoubt, &n.lost, &n.reconnects, &n.failed, &n.quarantined, &n.ended} {
		c.Store(0)
	}
	for _, w := range []*stopwatch{&n.encoding, &n.decoding} {
		w.mu.Lock()
		w.t = Timing{}
		w.mu.Unlock()
	}
	n.droppedMu.Lock()
	n.dropped = nil
	n.droppedMu.Unlock()
	return t
}

// counters count what belongs to no single peer.
type counters struct {
	badInput, throttled, refused, forged, denied, undecodable, skipped, controlFull atomic.Uint64

	nobody instruments // of messages for addresses that have no peer
}
