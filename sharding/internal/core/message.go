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

// Hosted is a grant in use.
type Hosted struct {
	Grant
	// Stopping says that the entities are stopping for a hand-off.
	Stopping bool
}

// Home says which region hosts a shard, and under which epoch.
type Home struct {
	Shard uint32
	Node  Node
	Epoch actor.Epoch
}

// Head is the first part of every message between a region and a coordinator.
type Head struct {
	From Node
	// Term is the coordinator's term. In messages of a region it is the newest term that
	// the region knows.
	Term actor.Epoch
	// Seq grows with every message of a sender; for a coordinator, within its term.
	// Messages that arrive out of order are dropped, so the protocol only has to deal
	// with loss.
	Seq uint64
}

// Messages from a region to the coordinator.
type (
	// Register says what the region is and what it hosts. It is repeated, and sent at
	// once when a coordinator asks.
	Register struct {
		Head
		// Shards is the region's number of shards, which must be the same for all.
		Shards uint32
		// Proxy says that the region never hosts anything.
		Proxy bool
		// Leaving says that the region's shards must be handed over.
		Leaving bool
		Hosted  []Hosted
		// Draining says that the region gives up its shards if others can take them,
		// while its node stays.
		Draining bool
		// Session numbers the leases that the region has had; 0 means that it has none now.
		Session uint64
		// Weight is the region's relative capacity; 0 stands for 1.
		Weight uint32

		// ByEntity says that the region knows remnants. Release 0.4 neither sends nor reads this field and the following.
		ByEntity bool
		// NeverReady says that the region's node has never been ready.
		NeverReady bool
		// Warming says that the entities of the region's newest shards wait for their recoveries, and Recovers that such
		// recoveries take time, or that the region has so many entities that stopping them does.
		Warming, Recovers bool
		// LingerGroups are the region's own remnants. Release 0.4 reads them as shards that are stopping.
		LingerGroups []Grant
		// Awaits are the remnants for which the region's shards wait.
		Awaits []Home
		// Loads has the load of each of Hosted plus 1, or 0 if that is unknown. It is nil if the region measures nothing.
		Loads []uint32
		// Entities is about how many entities the region runs, if stopping them takes time and the region has that time; otherwise 0.
		Entities uint32
		// Journal is the id of the journal of the entities; empty if it is unknown. Release 0.5 neither sends nor reads the field.
		Journal string
		// Busy are the shards whose entities have long work. Releases before 0.6 neither send nor read the field.
		Busy []uint32
		// Failover says that the region's shards may get new homes as soon as its lease has ended. Releases before 0.6 neither send nor read the field.
		Failover bool
	}
	// GetHomes asks where shards are, because messages wait for them.
	GetHomes struct {
		Head
		Shards []uint32
	}
	// Started says that the region hosts the shard under the grant.
	Started struct {
		Head
		Grant Grant
	}
	// Stopped says that the region doesn't, or no longer, host the shard under the grant.
	Stopped struct {
		Head
		Grant Grant
		// Warm says that the region has states of the shard's entities for the next host.
		Warm bool
		// Unused says that the region has never hosted the shard under the grant. Release 0.3 neither sends nor reads the field.
		Unused bool
		// Lingers says that the region has a remnant of the grant. Only coordinators that know remnants get it.
		Lingers bool
	}
	// Held comes from the owner of the shards of a hand-off. It says that everything has
	// arrived that Region had sent to these shards before it began to hold messages back.
	// If HandOff is stillArriving, it only says that data from Region still arrives; release 0.3 ignores that.
	Held struct {
		Head
		HandOff uint64
		Region  Node
	}
	// Kept says that entities of the shard could not be stopped, so the region still
	// hosts it, under the same grant.
	Kept struct {
		Head
		Grant Grant
	}
)

// Messages from the coordinator to a region.
type (
	// Query asks the region to register.
	Query struct{ Head }
	// Registered answers a Register.
	Registered struct {
		Head
		// ByEntity says that the coordinator knows remnants. Release 0.4 neither sends nor reads the field.
		ByEntity bool
	}
	// Refused answers the Register of a region whose number of shards differs from that
	// of the others.
	Refused struct {
		Head
		Shards uint32
	}
	// Homes says where shards are.
	Homes struct {
		Head
		Homes []Home
	}
	// HostShard grants a shard to the region.
	HostShard struct {
		Head
		Grant Grant
		// Session is the region's session for which the grant counts.
		Session uint64
		// Former is the grant directly before this one, if its region has states of the entities.
		Former Home
		// LingerGroups are those of the shard. Only regions that know remnants get any.
		LingerGroups []Home
	}
	// BeginHandOff asks a region to hold back messages for some shards of one owner. ID
	// identifies the hand-off; it grows within a term.
	BeginHandOff struct {
		Head
		ID     uint64
		Owner  Node
		Shards []uint32
	}
	// HandOff asks the owner to stop the shard.
	HandOff struct {
		Head
		Grant Grant
		// Must says that the owner may not keep the shard, even if its entities don't
		// stop.
		Must bool
		// ByEntity says that the owner may give up the shard before all its entities have stopped.
		ByEntity bool
	}
	// LingerGroupsOver says that no entity of these remnants runs any more.
	LingerGroupsOver struct {
		Head
		LingerGroups []Home
	}
	// Released tells a leaving region that it no longer owns anything.
	Released struct{ Head }
)

// Messages between regions.
type (
	// LastSent is the marker that a region sends to the owner after its last message for
	// the shards of a hand-off. It travels on the same connection as the messages.
	LastSent struct {
		Head
		HandOff uint64
	}
	// Retired promises that the region hosts nothing, and never will again.
	Retired struct{ From Node }
)

// Effect is something that the actor around the core has to carry out. Effects are
// carried out in order.
type Effect interface{ isEffect() }

type (
	// Send sends a protocol message to the region on a node, or to the coordinator on
	// that node.
	Send struct {
		To  Node
		Msg any
	}
	// Probe finds out whether a node has a region at all. The actor answers by calling
	// Found or Absent.
	Probe struct{ Node Node }
	// Hold holds back messages for the shard that come from this node's actors.
	Hold struct{ Shard uint32 }
	// Open sends the held messages to the node, in order. Later messages follow directly.
	Open struct {
		Shard uint32
		Node  Node
	}
	// Close drops the held messages for the shard and all later ones: this node has
	// ended, or it leaves and no other node can take the shard.
	Close struct{ Shard uint32 }
	// StartShard starts to host the shard, at once. The entities of the remnants don't start.
	StartShard struct {
		Grant        Grant
		LingerGroups []Home
	}
	// StopShard stops the entities of the shard. The actor answers by calling
	// ShardStopped. Now means without handling the messages in their mailboxes. With
	// ByEntity, the actor may answer by calling ShardLingers.
	StopShard struct {
		Shard         uint32
		Now, ByEntity bool
	}
	// HurryLingerGroup shortens the time of a remnant on this node. At the remnant's end, the actor calls LingerGroupStopped.
	HurryLingerGroup struct {
		Grant   Grant
		Urgency Urgency
	}
	// ReleaseLingerGroup lets the hosted shard start the entities of a remnant that is over.
	ReleaseLingerGroup struct{ LingerGroup Home }
	// ResumeShard continues to host a shard some of whose entities didn't stop.
	ResumeShard struct{ Shard uint32 }
	// ShardCountMismatch says that the region takes no part, because the others have another number
	// of shards, which is Shards; 0 means that it takes part again.
	ShardCountMismatch struct{ Shards uint32 }
	// LeaveDone says that the region has nothing left to hand over.
	LeaveDone struct{}
	// Note is an event for the log.
	Note struct {
		Warn bool
		Text string
		Node Node
		// Shard is -1 if the note isn't about a shard.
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
