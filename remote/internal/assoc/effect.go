package assoc

import (
	"fmt"
	"strings"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/remote/internal/proto"
)

// Effect is something for the shell to do; it is one of the types below.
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
	// Dial connects a lane and says hello.
	Dial struct{ Lane proto.LaneID }
	// Close ends the connection of a lane.
	Close struct {
		Lane       proto.LaneID
		Gentle     bool // after everything on it has been read
		Unanswered bool // the handshake has taken too long
	}
	// Lost reports that the connection of a lane is as good as broken. A Close follows.
	Lost struct {
		Lane proto.LaneID
		UID  uint64
	}
	// Open lets messages flow on a lane to the incarnation UID.
	Open struct {
		Lane  proto.LaneID
		UID   uint64
		Again bool // earlier attempts had failed
	}
	// DropWaiting drops the messages that wait on a lane.
	DropWaiting struct {
		Lane   proto.LaneID
		Reason actor.DropReason
	}
	// Write puts a frame on a lane.
	Write struct {
		Lane  proto.LaneID
		Frame []byte
	}
	// Reply sends a frame back on a connection that the peer has dialed.
	Reply struct {
		Conn  uint64
		Frame []byte
	}
	// Welcome lets in a connection that has knocked.
	Welcome struct{ Conn uint64 }
	// Refuse turns away a connection that has knocked.
	Refuse struct {
		Conn uint64
		Code proto.RefusalCode
		Text string
	}
	// Met reports which incarnation is at the address.
	Met struct{ Peer proto.Identity }
	// Ended reports that an incarnation is permanently gone.
	Ended struct {
		UID   uint64 // 0: one that has never answered
		Why   Reason
		Again bool // it was gone before
	}
	// Deliver hands over a system message.
	Deliver struct {
		From    proto.Identity
		Message proto.SystemFrame
	}
	// DeclaredDead reports that the incarnation UID has declared this node dead.
	DeclaredDead struct {
		UID  uint64
		Text string
	}
	// Incompatible reports that the two nodes can't talk to each other with their settings.
	Incompatible struct{ Text string }
	// Left reports that this node's goodbye is over.
	Left struct{}
	// Forget reports that there is nothing left to remember about the address.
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
func (e Ended) text() string        { return fmt.Sprintf("gone %d: %v", e.UID, e.Why) }
func (e Deliver) text() string      { return fmt.Sprintf("deliver %d", e.Message.Seq) }
func (e DeclaredDead) text() string { return fmt.Sprintf("refused by %d", e.UID) }
func (Incompatible) text() string   { return "misfit" }
func (Left) text() string           { return "left" }
func (Forget) text() string         { return "forget" }

// frameText names a frame of the protocol itself.
func frameText(b []byte) string {
	kind, body := proto.Kind(b[proto.HeaderSize]), b[proto.HeaderSize+1:]
	switch kind {
	case proto.KindGoodbye:
		return "goodbye"
	case proto.KindGoodbyeAck:
		return "goodbye-ack"
	}
	n, err := proto.ReadNumber(body) // of a system message: its sequence number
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

// The reasons.
const (
	Replaced    Reason = iota + 1 // another incarnation is at the address
	Stopped                       // its system has stopped
	Unreachable                   // the failure detector says so
	Overflow                      // too many system messages are unacknowledged
	GaveUp                        // system messages were unacknowledged for too long
	Refused                       // it has declared this node dead
	Quarantined                   // the user or the cluster has demanded it
	Unused                        // it was unused for a long time, and doesn't answer
)

// String describes the reason.
func (r Reason) String() string {
	return [...]string{"?", "replaced by a new incarnation", "its system has stopped", "no heartbeat",
		"too many system messages unacknowledged", "system messages unacknowledged for too long", "it has declared this node dead", "declared dead",
		"unused for long, and it does not answer"}[r]
}

// IsVerdict reports whether this node has declared the incarnation gone, without knowing
// that it has ended.
func (r Reason) IsVerdict() bool {
	switch r {
	case Unreachable, Overflow, GaveUp, Quarantined, Unused:
		return true
	}
	return false
}
