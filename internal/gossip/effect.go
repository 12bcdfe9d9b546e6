package gossip

import "github.com/troupe-go/troupe/cluster/membership"

// Input is an event for a [Core]. It is one of the types below.
type Input interface{ input() }

type (
	// Tick lets the core run the work that is due. Pass it at the time that [Core.Next] returns.
	Tick struct{}
	// Start tells the core to join a cluster through the configured seeds. It does nothing if there
	// are none.
	Start struct{}
	// JoinNode joins through the member at Addr, and keeps asking until that member admits
	// this node. With this node's own address, it forms a cluster at once. It replaces all
	// other seeds, and is ignored once the node has joined.
	JoinNode struct{ Addr string }
	// JoinSeeds tells the core to join through the seeds in Addrs instead of the configured ones.
	// It is ignored once the node has joined.
	JoinSeeds struct{ Addrs []string }
	// HoldForming keeps the core from forming a cluster while Held is set; see [Core.WantsToForm].
	// The node keeps trying to join. Config.GiveUpAfter doesn't end this wait unless Refused is set,
	// which means that a cluster is known to be running. With AnyNode, the node wants to form a
	// cluster even if it isn't the first seed, because the sender lets only one node do that.
	HoldForming struct{ Held, Refused, AnyNode bool }
	// SetVersion sets the version of the application. It is ignored once the node has
	// started to join.
	SetVersion struct{ AppVersion string }
	// AddSetting adds Setting to Config.Settings, replacing any setting with the same key.
	AddSetting struct{ Setting membership.Setting }
	// Received passes a message from another node to the core.
	Received struct{ Message Message }
	// NoAnswer reports that this node couldn't connect to Addr. The core uses it mainly to track
	// the seeds.
	NoAnswer struct {
		Addr string
		UID  uint64 // UID of the node at Addr, or 0 if unknown
		// Why describes the failure, as in "refuses the connection".
		Why string
		// Refused is true if the connection was refused, so no node runs at Addr. Self is true if
		// Addr leads to this node, which advertises another address. Gone is true if the node at
		// Addr has declared this incarnation dead.
		Refused, Self, Gone bool
		// OtherProtocol is true if the node at Addr has no protocol version in common with this
		// node. If that holds for all other seeds, a joining node shuts down with the reason
		// [membership.Incompatible].
		OtherProtocol bool
		// Required is true if this node is joining, and won't be admitted until it has reached the
		// member at Addr.
		Required bool
	}
	// Lost reports that an established connection to the node at Addr has closed.
	Lost struct{ Addr string }
	// Met reports that a connection to Node has been established, which shows which incarnation
	// runs at its address.
	Met struct{ Node membership.Node }
	// Discovered reports that discovery has found Node, which the core then invites. If Node is a
	// member of another cluster with the same name, the two clusters learn of each other.
	Discovered struct{ Node membership.Node }
	// Deferred carries the join request of a node that hasn't passed the admission check yet. The
	// core doesn't admit the node, but takes the request as evidence that an older incarnation at
	// the same address has terminated.
	Deferred struct{ Join Join }
	// Referred tells a joining node to resend its join request at once, to the member To. Only the
	// first referral of a join attempt changes the receiver, so that members with different views
	// can't redirect the node back and forth.
	Referred struct{ To membership.Node }
	// JournalRead reports the newest cluster creation stamp that is recorded in this node's
	// journal. If Stamp is later than this cluster's stamp, the journal has fenced this cluster,
	// and all members shut down, unless their settings conflict with this node's. A node that
	// reports a stamp should repeat the report every second after an [membership.OtherCluster] event, and once
	// after a [membership.MemberRemoved] event.
	JournalRead struct {
		Stamp int64
		// Setting is the key of the setting that identifies the journal, or "". If an older member
		// also has this setting, the node's first JournalRead doesn't shut the cluster down,
		// because the node might be connected to a copy of the cluster's journal.
		Setting string
	}
	// Observed is a report by this node's failure detector. Nodes that aren't members are
	// ignored.
	Observed struct{ Unreachable, Reachable []membership.Node }
	// Quarantined reports that this node's association with Node has closed permanently. The core
	// marks Node as Terminated, unless it is Exiting and may simply have left.
	Quarantined struct{ Node membership.Node }
	// QuarantinedBy reports that Node has quarantined this node. If Node is a member and isn't
	// Down, this node downs itself, because the cluster has continued without it. A node that
	// hasn't joined yet shuts down if Node is a seed, or the member that it has asked to admit it.
	QuarantinedBy struct{ Node membership.Node }
	// Leave asks the member at Addr, often this node itself, to leave.
	Leave struct{ Addr string }
	// PrepareShutdown tells the core to announce that the whole cluster is about to shut down.
	PrepareShutdown struct{}
	// DownAt declares the member at Addr dead, whatever its incarnation.
	DownAt struct{ Addr string }
	// DownNodes declares members dead in a single change.
	DownNodes struct{ Nodes []membership.Node }
	// Retain lists the members that this node, as the leader, must not remove even if they are
	// Down, or Exiting and unreachable, because they may still be running. Each Retain replaces the
	// previous list.
	Retain struct{ Nodes []membership.Node }
	// ExitDone reports that this node has finished handing over its work after [ExitStarted].
	ExitDone struct{}
)

func (Tick) input()            {}
func (Start) input()           {}
func (JoinNode) input()        {}
func (JoinSeeds) input()       {}
func (HoldForming) input()     {}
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
		To      membership.Node
		Message Message
	}
	// Changed reports a new view, and the events that led to it. Events may be empty.
	Changed struct {
		View   membership.View
		Events []membership.Event
	}
	// Joined reports that this node has joined or formed a cluster. The core's owner must start
	// sending heartbeats.
	Joined struct{}
	// ExitStarted reports that this node has become Exiting. The core's owner must hand over the
	// node's remaining work, and then pass [ExitDone].
	ExitStarted struct{}
	// Shutdown is the last effect of a core: the node is no longer in a cluster and must
	// stop its work.
	Shutdown struct {
		Reason membership.Reason
		// Detail explains the reason in words. It may be empty.
		Detail string
	}
	// Look asks the core's owner to probe Addr by connecting to it. The owner reports [Met] if it
	// finds an incarnation that wasn't known yet, or [NoAnswer] if no node answers.
	Look struct{ Addr string }
	// Warning is a log message about a problem.
	Warning struct{ Text string }
	// Note is an informational log message.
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
