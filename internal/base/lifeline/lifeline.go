package lifeline

// Peer is an incarnation of a node.
type Peer struct {
	Addr string
	UID  uint64
}

// Keeper maintains lifelines. Remoting registers a Keeper as an extension of its actor system.
// The methods don't block, and are safe for concurrent use.
type Keeper interface {
	// Enable lets this node accept lifelines. Without the call, the node declines them.
	Enable()
	// Keep sets the peers to which this node maintains a lifeline, and ends the lifelines to other peers.
	Keep(peers []Peer)
	// Reports returns the state of the lifeline to each of those peers, in their order.
	Reports() []Report
}

// State says whether a lifeline can prove the end of its peer.
type State uint8

// The states of a lifeline.
const (
	// Connecting means that no lifeline is established.
	Connecting State = iota
	// Direct means that both ends see the same addresses and ports, so the lifeline can yield proof.
	Direct
	// Indirect means that a proxy or address translation lies between the nodes, or that the transport can't tell.
	Indirect
	// Declined means that the peer accepts no lifelines, because of its release or its settings.
	Declined
)

// Report describes the lifeline to a peer.
type Report struct {
	Peer
	State State
	// Detail names the addresses that differ, if the lifeline is indirect.
	Detail string
}

// Ended is published on the system's event stream when a direct lifeline has ended without notice:
// the process of the peer has ended.
type Ended struct{ Peer }
