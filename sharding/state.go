package sharding

import (
	"context"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
)

// ShardState describes a shard on the node that hosts it.
type ShardState struct {
	// Shard is the number of the shard.
	Shard int
	// Entities is how many entities the shard has: running, stopping, or stopped after a
	// failure.
	Entities int
	// Epoch is the epoch of the grant under which the node hosts the shard.
	Epoch actor.Epoch
	// Waits says that the shard waits for its lease, so that none of its entities run.
	Waits bool
}

// RegionState describes the shards and entities of one node.
type RegionState struct {
	// Node is the node described.
	Node membership.Node
	// Shards are the numbers of the shards that the node hosts, sorted, as seen by the
	// coordinator; none for a proxy.
	Shards []int
	// Entities is the total number of entities on the node; -1 if the node didn't answer, or
	// can't be reached.
	Entities int
	// PerShard has the number of entities in each of Shards. It is nil if Entities is -1.
	PerShard []int
	// Why says in words, for each of Shards, why the shard has come to this node, and what keeps it there. It is nil if the
	// coordinator is of a release before 0.5.
	Why []string
}

// State describes a type of entities in the whole cluster.
type State struct {
	// Coordinator is the node that runs the coordinator.
	Coordinator membership.Node
	// Active says that the coordinator has heard from all hosts and assigns shards.
	Active bool
	// Regions are the regions of all nodes that have started sharding of this name,
	// sorted by node.
	Regions []RegionState
}

func (e *engine) hostedShards() []ShardState {
	e.need.NoteLook()
	var shards []ShardState
	for shard := range e.config.Shards {
		if route := e.host.Route(uint32(shard)); route.Hosted {
			shards = append(shards, ShardState{Shard: shard, Entities: route.Entities, Epoch: route.Epoch, Waits: route.WaitsForLease})
		}
	}
	return shards
}

func (e *engine) entityIDs(shard int) []string {
	e.need.NoteLook()
	if shard < 0 || shard >= e.config.Shards {
		return nil
	}
	return e.host.EntityIDs(uint32(shard))
}

// Place says where an entity is, as far as this node knows.
type Place struct {
	// Shard is the entity's shard.
	Shard int
	// Node is the node that hosts the shard; zero if this node doesn't know it.
	Node membership.Node
	// Why explains the answer in words.
	Why string
}

func (e *engine) locate(id string) Place {
	e.need.NoteLook()
	p := Place{Shard: e.shardOf(id)}
	if p.Shard < 0 {
		_, err := e.host.ShardOf(id)
		p.Why = err.Error()
		return p
	}
	if why := e.host.Excluded(); why != nil {
		p.Why = why.Error()
		return p
	}
	route := e.host.Route(uint32(p.Shard))
	_, registered := e.coordinatorNode()
	switch {
	case route.Closed:
		p.Why = "this node has ended, or leaves"
	case route.Stopping:
		p.Node, p.Why = e.self, "this node hosts the shard and is handing it over"
	case route.WaitsForLease:
		p.Node, p.Why = e.self, "this node hosts the shard, which waits for its lease"
	case route.Hosted:
		p.Node, p.Why = e.self, "this node hosts the shard"
	case route.Open:
		at := route.Target.Location()
		p.Node, p.Why = membership.Node{Addr: at.Addr, UID: at.UID}, "the coordinator has said so"
	case !registered:
		p.Why = "there is no coordinator to ask at present"
	case route.Buffered > 0:
		p.Why = fmt.Sprintf("the coordinator was asked; the shard is moving, or has no host yet, and %d messages wait", route.Buffered)
	default:
		p.Why = "nobody on this node has sent anything to the shard since it moved"
	}
	return p
}

func (e *engine) waiting() int { return e.host.Waiting() }

func (e *engine) coordinatorNode() (membership.Node, bool) {
	at := e.registration.load()
	return at.node, at.registered
}

func (e *engine) clusterState(ctx context.Context) (State, error) {
	e.need.NoteLook()
	node, registered := e.coordinatorNode()
	if !registered {
		return State{}, fmt.Errorf("state of sharding %q: no coordinator has been found yet", e.name)
	}
	a, err := actor.AskAs[allocation](ctx, e.regionAt(node), any(getAllocation{}))
	if err != nil {
		return State{}, fmt.Errorf("state of sharding %q: %w", e.name, err)
	}
	state := State{Coordinator: a.Coordinator, Active: a.Active}
	unreachable := map[membership.Node]bool{}
	for _, m := range e.cluster.State().Unreachable() {
		unreachable[m.Node] = true // asking it would only take time
	}
	why := map[uint32]string{}
	for _, account := range a.Accounts {
		why[account.Shard] = account.String()
	}
	for _, l := range a.Loads {
		r := RegionState{Node: l.Node, Entities: -1}
		for _, n := range l.Shards {
			r.Shards = append(r.Shards, int(n))
		}
		if !unreachable[l.Node] {
			if c, err := actor.AskAs[counts](ctx, e.regionAt(l.Node), any(getCounts{})); err == nil {
				r.count(c)
				explainNeverIdle(why, l.Node, c)
			}
		}
		state.Regions = append(state.Regions, r)
	}
	for i := 0; i < len(state.Regions) && len(why) > 0; i++ {
		r := &state.Regions[i]
		for _, shard := range r.Shards {
			r.Why = append(r.Why, why[uint32(shard)])
		}
	}
	return state, nil
}

// explainNeverIdle adds the entities that linger on a node to the explanations of their shards.
func explainNeverIdle(why map[uint32]string, on membership.Node, c counts) {
	for _, entities := range c.NeverIdle {
		if account, known := why[entities.Shard]; known {
			why[entities.Shard] = fmt.Sprintf("%s; not yet at rest on %s: %v", account, on.Addr, entities)
		}
	}
}

// count takes the numbers of entities from the node's own answer. It may host other shards
// by now than the coordinator has said.
func (r *RegionState) count(c counts) {
	in := map[int]int{}
	r.Entities, r.PerShard = 0, make([]int, len(r.Shards))
	for i, n := range c.Entities {
		r.Entities += int(n)
		in[int(c.Shards[i])] = int(n)
	}
	for i, shard := range r.Shards {
		r.PerShard[i] = in[shard]
	}
}

// Stats has figures about one type of entities on this node.
type Stats struct {
	// Shards and Entities are the numbers that this node hosts now. Waiting is how many
	// messages wait for the home of a shard or the start of an entity.
	Shards, Entities, Waiting int
	// Delivered counts the messages that entities on this node were sent. One that waits for an entity
	// while its shard moves away counts on both nodes.
	Delivered uint64
	// Activated counts the starts of entities since sharding has started here, Passivated
	// the entities that were stopped because they were idle or asked for it, Failed those
	// that failed.
	Activated, Passivated, Failed uint64
	// ShardsStarted and ShardsStopped count the shards that this node has started and
	// stopped to host, ShardsStuck those that could not be stopped.
	ShardsStarted, ShardsStopped, ShardsStuck uint64
	// Homes counts how many times messages of this node have waited for the home of a shard,
	// because it was unknown or the shard was moving. FindingHomes is how long the first of
	// them have waited, in total.
	Homes        uint64
	FindingHomes time.Duration
	// HandOffs counts the shards that this node was told to stop, and that have stopped.
	// HandingOff is how long their entities took, in total.
	HandOffs   uint64
	HandingOff time.Duration
}

func (e *engine) stats() Stats {
	e.need.NoteLook()
	return Stats(e.host.Stats())
}
