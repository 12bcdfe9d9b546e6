package assoc

import (
	"fmt"
	"strings"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/remote/internal/proto"
)

// Effect is an action that an [Association] asks its caller to perform, such as [Dial], or an event
// that it reports, such as [Ended].
type Effect interface{ text() string }

// Text describes effects in a few words each, for tests and logs.
func Text(effects []Effect) string {
	all := make([]string, 0, len(effects))
	for _, e := range effects {
		all = append(all, e.text())
	}
	return strings.Join(all, "; ")
}

type (
	// Dial asks the caller to open a connection for Lane, and to start its handshake.
	Dial struct{ Lane proto.LaneID }
	// Close asks the caller to close the outbound connection of Lane.
	Close struct {
		Lane       proto.LaneID
		Gentle     bool // close only after the peer has read everything that was sent
		Unanswered bool // set if the reason for closing is a handshake timeout
	}
	// Lost reports that the connection of Lane counts as broken, because the peer doesn't answer on
	// it. A [Close] follows.
	Lost struct {
		Lane proto.LaneID
		UID  uint64
	}
	// Open asks the caller to start sending the queued messages of Lane, whose handshake with the
	// incarnation UID is complete.
	Open struct {
		Lane  proto.LaneID
		UID   uint64
		Again bool // set if the connection was reopened after a failure
	}
	// DropWaiting asks the caller to report the messages queued on Lane as dead letters.
	DropWaiting struct {
		Lane   proto.LaneID
		Reason actor.DropReason
	}
	// Write asks the caller to queue a protocol frame on Lane. The zero Lane is the control lane.
	Write struct {
		Lane  proto.LaneID
		Frame []byte
	}
	// Reply asks the caller to send Frame back on the inbound connection Conn.
	Reply struct {
		Conn  uint64
		Frame []byte
	}
	// Welcome asks the caller to accept the handshake of the inbound connection Conn.
	Welcome struct{ Conn uint64 }
	// Refuse asks the caller to refuse the handshake of the inbound connection Conn.
	Refuse struct {
		Conn uint64
		Code proto.RefusalCode
		Text string
	}
	// Met reports that Peer has become the known incarnation at the address.
	Met struct{ Peer proto.Identity }
	// Unmet reports that system messages have begun to wait for a first handshake with the
	// incarnation UID. It is emitted only if failure detection is left to the cluster.
	Unmet struct{ UID uint64 }
	// Ended reports that an incarnation is permanently gone.
	Ended struct {
		UID   uint64 // incarnation that is gone; 0 if the address never answered
		Why   Reason
		Again bool // set if the incarnation had already been reported as gone
	}
	// Deliver asks the caller to pass a received system message to the local actor system.
	Deliver struct {
		From    proto.Identity
		Message proto.SystemFrame
	}
	// DeclaredDead reports that the incarnation UID has declared this node dead.
	DeclaredDead struct {
		UID  uint64
		Text string
	}
	// Incompatible reports that the two nodes can't connect, because their settings or protocol
	// versions don't match.
	Incompatible struct{ Text string }
	// Left reports that the shutdown handshake started by [Association.Leave] has finished.
	Left struct{}
	// Forget reports that the association has no state left, so the caller may discard it.
	Forget struct{}
)

func (e Dial) text() string         { return fmt.Sprintf("dial %v", e.Lane) }
func (e Close) text() string        { return fmt.Sprintf("close %v", e.Lane) }
func (e Lost) text() string         { return fmt.Sprintf("lost %v", e.Lane) }
func (e Open) text() string         { return fmt.Sprintf("open %v to %d", e.Lane, e.UID) }
func (e DropWaiting) text() string  { return fmt.Sprintf("drop %v: %v", e.Lane, e.Reason) }
func (e Write) text() string        { return fmt.Sprintf("write %v %s", e.Lane, frameText(e.Frame)) }
func (e Reply) text() string        { return fmt.Sprintf("reply %d %s", e.Conn, frameText(e.Frame)) }
func (e Welcome) text() string      { return fmt.Sprintf("welcome %d", e.Conn) }
func (e Refuse) text() string       { return fmt.Sprintf("refuse %d code %d", e.Conn, e.Code) }
func (e Met) text() string          { return fmt.Sprintf("peer %d", e.Peer.UID) }
func (e Unmet) text() string        { return fmt.Sprintf("unmet %d", e.UID) }
func (e Ended) text() string        { return fmt.Sprintf("gone %d: %v", e.UID, e.Why) }
func (e Deliver) text() string      { return fmt.Sprintf("deliver %d", e.Message.Seq) }
func (e DeclaredDead) text() string { return fmt.Sprintf("refused by %d", e.UID) }
func (Incompatible) text() string   { return "misfit" }
func (Left) text() string           { return "left" }
func (Forget) text() string         { return "forget" }

// frameText returns a short description of the protocol frame b, such as "ack 3".
func frameText(b []byte) string {
	kind, body := proto.Kind(b[proto.HeaderSize]), b[proto.HeaderSize+1:]
	switch kind {
	case proto.KindGoodbye:
		return "goodbye"
	case proto.KindGoodbyeAck:
		return "goodbye-ack"
	}
	n, err := proto.ReadNumber(body) // for a system message, this is its sequence number
	if err != nil {
		return fmt.Sprintf("kind %d", kind)
	}
	name := map[proto.Kind]string{
		proto.KindSystem: "system", proto.KindAck: "ack", proto.KindNack: "nack", proto.KindPing: "ping", proto.KindPong: "pong",
	}[kind]
	return fmt.Sprintf("%s %d", name, n)
}

// Reason is why an incarnation is gone.
type Reason uint8

// The reasons why an incarnation can be gone.
const (
	Replaced    Reason = iota + 1 // another incarnation is at the address
	Stopped                       // the peer has announced that its actor system has stopped
	Unreachable                   // the failure detector has given up on the peer's heartbeats
	Overflow                      // too many system messages are unacknowledged
	GaveUp                        // system messages were unacknowledged for too long
	Refused                       // the peer has declared this node dead
	Quarantined                   // the application or the cluster has quarantined the peer
	Unused                        // the peer was idle for a long time, and didn't answer a probe
)

// String describes the reason.
func (r Reason) String() string {
	return [...]string{"?", "replaced by a new incarnation", "its system has stopped", "no heartbeat",
		"too many system messages unacknowledged", "system messages unacknowledged for too long", "it has declared this node dead", "declared dead",
		"unused for long, and it does not answer"}[r]
}

// IsVerdict reports whether r is this node's own decision to give up on an incarnation that may
// still be running.
func (r Reason) IsVerdict() bool {
	switch r {
	case Unreachable, Overflow, GaveUp, Quarantined, Unused:
		return true
	}
	return false
}
