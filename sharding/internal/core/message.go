package core

import (
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
)

// Node is an incarnation of a node. Each node has one region per type of entities, so a
// Node identifies the region too.
type Node = membership.Node

// WeightMax is the largest weight of a region.
const WeightMax = 1 << 20

// Grant is the right to host a shard.
type Grant struct {
	Shard uint32
	Epoch actor.Epoch
}

// Hosted describes a shard that a region currently hosts.
type Hosted struct {
	Grant
	// Stopping is set if the shard's entities are stopping for a hand-off.
	Stopping bool
}

// Home identifies the node that hosts a shard, and the epoch of its grant. A linger group is
// identified by the shard's former Home.
type Home struct {
	Shard uint32
	Node  Node
	Epoch actor.Epoch
}

// Header is the header of every message between a region and a coordinator.
type Header struct {
	From Node
	// Term identifies the coordinator by the epoch of its singleton instance. A region sends the
	// newest term that it knows.
	Term actor.Epoch
	// Seq increases with every message of a sender; each new coordinator starts again at 1.
	// Messages that arrive out of order are dropped, so the protocol only has to deal with loss.
	Seq uint64
}

// Messages from a region to the coordinator.
type (
	// Register reports a region's settings, state and hosted shards to the coordinator. It is sent
	// periodically, and at once when a coordinator asks for it.
	Register struct {
		Header
		// Shards is the configured total number of shards, which must be the same on all regions.
		Shards uint32
		// Proxy is set if the region only routes messages, and never hosts shards.
		Proxy bool
		// Leaving is set if the region's node is leaving, so its shards must be handed off.
		Leaving bool
		Hosted  []Hosted
		// Draining is set if the region wants to hand off its shards, as far as other hosts can
		// accept them, while its node stays in the cluster.
		Draining bool
		// Session increases each time that the region acquires a lease. It is 0 while the region
		// has none.
		Session uint64
		// Weight is the region's capacity relative to other regions; 0 means 1.
		Weight uint32

		// NeverReady is set if the region's node has never passed its readiness checks.
		NeverReady bool
		// Warming is set while the entities of the region's newest shards are still waiting to
		// recover. Recovers is set if moves are expensive for the region, because recoveries are
		// slow or it has very many entities to stop.
		Warming, Recovers bool
		// LingerGroups are the linger groups that run on the region's node.
		LingerGroups []Grant
		// Awaits are the linger groups that the region's shards are waiting for.
		Awaits []Home
		// Loads[i] is the load of the shard Hosted[i] plus 1, or 0 if that load is unknown. Loads
		// is nil if the region doesn't measure loads.
		Loads []uint32
		// Entities is the approximate number of the region's running entities, if the region wants
		// to hand off its shards in small batches. It is 0 if the region has too few entities, or
		// too little time, for that.
		Entities uint32
		// Journal is the id of the journal of the entities; empty if it is unknown.
		Journal string
		// Busy lists the shards whose entities have long-running work.
		Busy []uint32
		// Failover is set if the region's shards may be reassigned as soon as its lease expires.
		Failover bool
		// Offers lists the former grants whose states and messages wait on the region's node for the
		// next host. It repeats [Stopped].Warm, which may be lost or have gone to an earlier
		// coordinator.
		Offers []Grant
	}
	// GetHomes asks the coordinator for the homes of shards for which the region has buffered
	// messages.
	GetHomes struct {
		Header
		Shards []uint32
	}
	// Started confirms that the region hosts the shard under Grant.
	Started struct {
		Header
		Grant Grant
	}
	// Stopped reports that the region has stopped hosting the shard under Grant, or refuses that
	// grant.
	Stopped struct {
		Header
		Grant Grant
		// Warm is set if the region has saved states of the shard's entities, which the next host
		// can fetch.
		Warm bool
		// Unused is set if the region never hosted the shard under the grant.
		Unused bool
		// Lingers is set if some of the shard's entities keep running on the region as a linger
		// group.
		Lingers bool
	}
	// Held reports progress of a hand-off to the coordinator, and is sent by the host that is
	// giving up the shards. It confirms that the node named in the field Region is buffering its
	// messages for those shards, and that all its earlier messages have arrived.
	//
	// If the field HandOff is [stillArriving], the message only reports that data from that node is
	// still arriving.
	Held struct {
		Header
		HandOff uint64
		Region  Node
	}
	// Kept reports that some entities of the shard couldn't be stopped, so the region continues to
	// host it under the same grant.
	Kept struct {
		Header
		Grant Grant
	}
)

// MarkPollEcho keeps troupetest from counting this message as activity of an idle node.
func (Register) MarkPollEcho() {}

// Messages from the coordinator to a region.
type (
	// Query asks the region to register.
	Query struct{ Header }
	// Registered answers a Register.
	Registered struct{ Header }
	// Refused answers the Register of a region whose number of shards differs from that
	// of the others.
	Refused struct {
		Header
		Shards uint32
	}
	// Homes informs a region of the current hosts of some shards.
	Homes struct {
		Header
		Homes []Home
	}
	// HostShard grants a shard to the region.
	HostShard struct {
		Header
		Grant Grant
		// Session identifies the period of lease ownership for which the shard is granted. It is
		// the number that the region reported in Register.Session. The grant is invalid if the
		// region has lost its lease since.
		Session uint64
		// Former is the shard's previous home, if that region has entity states for the new host to
		// fetch. Otherwise it is zero.
		Former Home
		// LingerGroups lists the former hosts that still run entities of the shard.
		LingerGroups []Home
	}
	// BeginHandOff asks a region to buffer its messages for Shards, and to send [LastSent] to their
	// Owner. ID identifies the hand-off; each coordinator numbers its hand-offs in increasing
	// order.
	BeginHandOff struct {
		Header
		ID     uint64
		Owner  Node
		Shards []uint32
	}
	// HandOff asks the owner to stop the shard.
	HandOff struct {
		Header
		Grant Grant
		// Must is set if the owner may not cancel the hand-off, even if the shard's entities don't
		// stop.
		Must bool
		// ByEntity allows the owner to give up the shard while busy entities keep running as a
		// linger group.
		ByEntity bool
	}
	// LingerGroupsOver reports that the listed linger groups no longer run any entities.
	LingerGroupsOver struct {
		Header
		LingerGroups []Home
	}
	// Released tells a leaving region that it no longer owns anything.
	Released struct{ Header }
)

// MarkPollEcho keeps troupetest from counting this message as activity of an idle node.
func (Registered) MarkPollEcho() {}

// Messages between regions.
type (
	// LastSent is the marker that a region sends to the owner after its last message for
	// the shards of a hand-off. It travels on the same connection as the messages.
	LastSent struct {
		Header
		HandOff uint64
	}
	// Retired promises that the region hosts nothing, and never will again.
	Retired struct{ From Node }
)

// Effect is an action that a [Region] or [Coordinator] asks its actor to perform. Effects must be
// performed in order.
type Effect interface{ isEffect() }

type (
	// Send sends a protocol message to the region on a node, or to the coordinator on
	// that node.
	Send struct {
		To  Node
		Msg any
	}
	// Probe asks the actor to find out whether Node has a region for this entity type, and then to
	// call [Coordinator.Found] or [Coordinator.Absent].
	Probe struct{ Node Node }
	// Hold asks the actor to buffer the messages that this node's senders address to Shard.
	Hold struct{ Shard uint32 }
	// Open asks the actor to send the buffered messages for Shard to Node, in order, and to route
	// later messages there directly.
	Open struct {
		Shard uint32
		Node  Node
	}
	// Close asks the actor to drop the buffered messages for Shard and all later ones. This node is
	// no longer in the cluster, or it is leaving and no other node can host the shard.
	Close struct{ Shard uint32 }
	// StartShard asks the actor to start hosting a shard immediately. Entities that still run in
	// one of LingerGroups must not be started.
	StartShard struct {
		Grant        Grant
		LingerGroups []Home
	}
	// StopShard asks the actor to stop the entities of Shard, and then to call
	// [Region.ShardStopped]. If Now is set, the entities don't handle their mailboxes first. If
	// ByEntity is set, the actor may leave busy entities running and call [Region.ShardLingers]
	// instead.
	StopShard struct {
		Shard         uint32
		Now, ByEntity bool
	}
	// HurryLingerGroup asks the actor to stop a linger group on this node sooner, as Urgency
	// specifies. The actor calls [Region.LingerGroupStopped] when the group has stopped.
	HurryLingerGroup struct {
		Grant   Grant
		Urgency Urgency
	}
	// ReleaseLingerGroup allows the hosted shard to start the entities of a linger group that has
	// finished.
	ReleaseLingerGroup struct{ LingerGroup Home }
	// ResumeShard asks the actor to cancel the stop of a shard, because some of its entities didn't
	// stop.
	ResumeShard struct{ Shard uint32 }
	// ShardCountMismatch reports that the region is excluded from sharding, because the other
	// regions are configured with a different number of shards. Shards is the number of shards that
	// those regions use, or 0 if the exclusion is lifted.
	ShardCountMismatch struct{ Shards uint32 }
	// LeaveDone reports that the leaving region has nothing left to hand off.
	LeaveDone struct{}
	// Note is an event for the log.
	Note struct {
		Warn bool
		// Routine marks an event of every normal start, which is logged only at debug level.
		Routine bool
		Text    string
		Node    Node
		// Shard is the number of the shard that the log message concerns, or -1 if there is none.
		Shard int
	}
)

func (Send) isEffect()               {}
func (Probe) isEffect()              {}
func (Hold) isEffect()               {}
func (Open) isEffect()               {}
func (Close) isEffect()              {}
func (StartShard) isEffect()         {}
func (StopShard) isEffect()          {}
func (HurryLingerGroup) isEffect()   {}
func (ReleaseLingerGroup) isEffect() {}
func (ResumeShard) isEffect()        {}
func (ShardCountMismatch) isEffect() {}
func (LeaveDone) isEffect()          {}
func (Note) isEffect()               {}
