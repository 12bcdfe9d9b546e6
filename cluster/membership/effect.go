package membership

import "fmt"

// Input is an event for a [Core]. It is one of the types below.
type Input interface{ input() }

type (
	// Tick says that time has passed; see [Core.Next].
	Tick struct{}
	// Start joins through the seeds in the config. It does nothing if there are none.
	Start struct{}
	// JoinNode joins through the member at Addr, and keeps asking until that member admits
	// this node. With this node's own address, it forms a cluster at once. It replaces all
	// other seeds, and is ignored once the node has joined.
	JoinNode struct{ Addr string }
	// JoinSeeds joins through these seeds instead of those in the config. It is ignored
	// once the node has joined.
	JoinSeeds struct{ Addrs []string }
	// SetVersion sets the version of the application. It is ignored once the node has
	// started to join.
	SetVersion struct{ AppVersion string }
	// AddSetting adds a setting to those of the config, or replaces the one with its key.
	AddSetting struct{ Setting Setting }
	// Received is a message from another core.
	Received struct{ Message Message }
	// NoAnswer says that this node couldn't connect to the node at Addr. It only matters
	// for seeds.
	NoAnswer struct {
		Addr string
		UID  uint64 // of the incarnation there, 0 if unknown
		// Why describes the failure, as in "refuses the connection".
		Why string
		// Refused means that no node runs there. Self means that the address leads to this
		// node, which is known by another address. Gone means that the node there has
		// declared this incarnation dead.
		Refused, Self, Gone bool
		// OtherProtocol means that the node there has no protocol version in common with
		// this one. A joining node ends as [Incompatible] if that holds for all other seeds.
		OtherProtocol bool
	}
	// Lost says that an open connection to the node at Addr has ended.
	Lost struct{ Addr string }
	// Met says that this incarnation has answered at its address.
	Met struct{ Node Node }
	// Discovered says that service discovery has found Node, which is in a cluster of this name.
	// If that is another cluster, the two clusters learn of each other.
	Discovered struct{ Node Node }
	// Deferred is the request of a node that may not be admitted yet. The request still proves that
	// an older incarnation at the node's address has ended.
	Deferred struct{ Join Join }
	// Referred makes a node that waits for its admission repeat its request at once, to the member To. Only
	// the first referral of an attempt changes the member, so members with different views can't pass
	// the node back and forth.
	Referred struct{ To Node }
	// JournalRead reports the creation stamp of the newest cluster that this node's journal has seen. A stamp
	// later than that of this cluster ends all members, unless their settings conflict with this node's. A
	// node that reports a stamp should repeat the report every second after an [OtherCluster] event, and
	// once after a [MemberRemoved] event.
	JournalRead struct {
		Stamp int64
		// Setting is the key of the setting that identifies the journal, or "". A node may have a copy of the
		// cluster's journal, so its first report ends no cluster in which an older member has that setting.
		Setting string
	}
	// Observed is a report by this node's failure detector. Nodes that aren't members are
	// ignored.
	Observed struct{ Unreachable, Reachable []Node }
	// Quarantined says that this node will never hear from Node again. A member that is
	// Exiting may only have left.
	Quarantined struct{ Node Node }
	// QuarantinedBy says that Node has quarantined this node. If Node is a member, this
	// node downs itself, since the others have gone on without it. A node that is still
	// joining shuts down.
	QuarantinedBy struct{ Node Node }
	// Leave asks the member at Addr, often this node itself, to leave.
	Leave struct{ Addr string }
	// PrepareShutdown says that the whole cluster is about to shut down.
	PrepareShutdown struct{}
	// DownAt declares the member at Addr dead, whatever its incarnation.
	DownAt struct{ Addr string }
	// DownNodes declares members dead in a single change.
	DownNodes struct{ Nodes []Node }
	// Retain names the members that this node doesn't remove while they are Down, because they may still be
	// running. Nodes replaces the earlier list.
	Retain struct{ Nodes []Node }
	// ExitDone says that this node has finished its hand-over after [ExitStarted].
	ExitDone struct{}
)

func (Tick) input()            {}
func (Start) input()           {}
func (JoinNode) input()        {}
func (JoinSeeds) input()       {}
func (SetVersion) input()      {}
func (AddSetting) input()      {}
func (Received) input()        {}
func (NoAnswer) input()        {}
func (Lost) input()            {}
func (Met) input()             {}
func (Discovered) input()      {}
func (Deferred) input()        {}
func (Referred) input()        {}
func (JournalRead) input()     {}
func (Observed) input()        {}
func (Quarantined) input()     {}
func (QuarantinedBy) input()   {}
func (Leave) input()           {}
func (DownAt) input()          {}
func (PrepareShutdown) input() {}
func (DownNodes) input()       {}
func (Retain) input()          {}
func (ExitDone) input()        {}

// Effect is an action that the owner of a [Core] must carry out, in the order returned. It
// is one of the types below.
type Effect interface{ effect() }

type (
	// Send sends a message to the core of a node. If To has UID 0, it goes to any
	// incarnation at the address.
	Send struct {
		To      Node
		Message Message
	}
	// Changed says that the view has changed. Events may be empty.
	Changed struct {
		View   View
		Events []Event
	}
	// Joined says that this node has joined or formed a cluster. It must start to send
	// heartbeats now.
	Joined struct{}
	// ExitStarted says that this node is Exiting: it must hand over its remaining work and
	// then report [ExitDone].
	ExitStarted struct{}
	// Shutdown is the last effect of a core: the node is no longer in a cluster and must
	// stop its work.
	Shutdown struct {
		Reason Reason
		// Detail explains the reason in words. It may be empty.
		Detail string
	}
	// Look asks which node is at an address. The answer is [Met] for an incarnation that
	// wasn't known yet, or [NoAnswer] if no node answers.
	Look struct{ Addr string }
	// Warning is a log message about a problem.
	Warning struct{ Text string }
	// Note is a log message for information.
	Note struct{ Text string }
)

func (Send) effect()        {}
func (Changed) effect()     {}
func (Joined) effect()      {}
func (ExitStarted) effect() {}
func (Shutdown) effect()    {}
func (Look) effect()        {}
func (Warning) effect()     {}
func (Note) effect()        {}

// Reason says why a node is no longer in a cluster.
type Reason uint8

// The reasons.
const (
	// Left: the node was asked to leave and did.
	Left Reason = iota + 1
	// Downed: the node was declared dead, by itself or by others.
	Downed
	// Evicted: the other members removed the node, which found out afterwards.
	Evicted
	// Incompatible: the node doesn't fit the cluster; see Detail.
	Incompatible
	// NotJoined: the node found no cluster to join in time; see Detail.
	NotJoined
	// Failed: the owner of the core failed. A [Core] never gives this reason itself.
	Failed
	// Superseded: the cluster has given way to another one of the same name; see Detail.
	Superseded
)

// String returns the reason in lower case.
func (r Reason) String() string {
	switch r {
	case Left:
		return "left"
	case Downed:
		return "downed"
	case Evicted:
		return "removed by the others"
	case Incompatible:
		return "incompatible with the cluster"
	case NotJoined:
		return "found no cluster"
	case Failed:
		return "failed"
	case Superseded:
		return "gave way to another cluster"
	}
	return fmt.Sprintf("reason %d", uint8(r))
}
