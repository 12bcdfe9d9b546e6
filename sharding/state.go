package sharding

import (
	"context"
	"fmt"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/started"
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

// Region is one type of entities as seen by a node, whatever the type of their messages.
// Every [Sharding] is one.
//
// Region is for Troupe's own package management. It keeps working and gets no further methods;
// programs use [Sharding].
type Region interface {
	// Name returns the type of the entities; see [Sharding.Name].
	Name() string
	// Config returns the settings in force; see [Sharding.Config].
	Config() Config[any]
	// Stats returns the figures of this node; see [Sharding.Stats].
	Stats() Stats
	// Shards returns the shards on this node; see [Sharding.Shards].
	Shards() []ShardState
	// Coordinator returns the coordinator's node; see [Sharding.Coordinator].
	Coordinator() (node membership.Node, registered bool)
	// Locate returns where an entity is; see [Sharding.Locate].
	Locate(id string) Place
	// State asks the whole cluster; see [Sharding.State].
	State(ctx context.Context) (State, error)
	// Drain moves all shards away from this node; see [Sharding.Drain].
	Drain(ctx context.Context) error
	// Resume lets this node host shards again; see [Sharding.Resume].
	Resume()
	// Move moves a shard to another node; see [Sharding.Move].
	Move(ctx context.Context, shard int, to membership.Node) error
	// VerifyRemembered compares the store of remembered entities with those that run, and
	// rebuilds it; see [Sharding.VerifyRemembered].
	VerifyRemembered(ctx context.Context, rebuild bool) (Remembered, error)
}

// Regions returns all types of entities that were started on a system, sorted by name.
func Regions(sys *actor.System) []Region {
	var all []Region
	for _, e := range started.All[*engine](sys) {
		all = append(all, &Sharding[any]{engine: e})
	}
	return all
}

// Shards returns the shards that this node hosts, sorted by number. It doesn't block.
func (s *Sharding[M]) Shards() []ShardState { return s.engine.table.counts() }

// EntityIDs returns the sorted ids of the entities of a shard; none if this node doesn't
// host it. It doesn't block.
func (s *Sharding[M]) EntityIDs(shard int) []string {
	if shard < 0 || shard >= len(s.engine.table.slots) {
		return nil
	}
	return s.engine.table.ids(uint32(shard))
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

// Locate returns where an entity is. It uses only what this node knows, and doesn't
// block.
func (s *Sharding[M]) Locate(id string) Place {
	e := s.engine
	p := Place{Shard: s.ShardOf(id)}
	if p.Shard < 0 {
		_, err := e.table.shardOf(id)
		p.Why = err.Error()
		return p
	}
	if why := e.table.misfit.Load(); why != nil {
		p.Why = (*why).Error()
		return p
	}
	slot := &e.table.slots[p.Shard]
	slot.mu.Lock()
	defer slot.mu.Unlock()
	_, registered := s.Coordinator()
	switch {
	case slot.closed:
		p.Why = "this node has ended, or leaves"
	case slot.local != nil && slot.local.stopping:
		p.Node, p.Why = e.self, "this node hosts the shard and is handing it over"
	case slot.local != nil && !slot.local.mayRun():
		p.Node, p.Why = e.self, "this node hosts the shard, which waits for its lease"
	case slot.local != nil:
		p.Node, p.Why = e.self, "this node hosts the shard"
	case slot.open:
		at := slot.target.Location()
		p.Node, p.Why = membership.Node{Addr: at.Addr, UID: at.UID}, "the coordinator has said so"
	case !registered:
		p.Why = "there is no coordinator to ask at present"
	case len(slot.held) > 0:
		p.Why = fmt.Sprintf("the coordinator was asked; the shard is moving, or has no host yet, and %d messages wait", len(slot.held))
	default:
		p.Why = "nobody on this node has sent anything to the shard since it moved"
	}
	return p
}

// Waiting returns how many messages wait on this node for the home of a shard or the
// start of an entity.
func (s *Sharding[M]) Waiting() int { return int(s.engine.table.waiting.Load()) }

// Coordinator returns the node that runs the coordinator, and whether the coordinator has
// registered this node's region. Only then can the homes of unknown shards be found.
func (s *Sharding[M]) Coordinator() (membership.Node, bool) {
	k := s.engine.known.Load()
	if k == nil {
		return membership.Node{}, false
	}
	return k.node, k.registered
}

// State asks the coordinator and all regions for their state. It blocks until they have
// answered, for each of them at most until ctx is done or the system's ask timeout is
// over. It fails if there is no coordinator or the coordinator doesn't answer.
func (s *Sharding[M]) State(ctx context.Context) (State, error) {
	e := s.engine
	node, registered := s.Coordinator()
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
	for _, l := range a.Loads {
		r := RegionState{Node: l.Node, Entities: -1}
		for _, n := range l.Shards {
			r.Shards = append(r.Shards, int(n))
		}
		if !unreachable[l.Node] {
			if c, err := actor.AskAs[counts](ctx, e.regionAt(l.Node), any(getCounts{})); err == nil {
				r.count(c)
			}
		}
		state.Regions = append(state.Regions, r)
	}
	return state, nil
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

// regionAt returns the region on a node.
func (e *engine) regionAt(n membership.Node) actor.PID {
	if n == e.self {
		return e.region
	}
	return e.sys.RefOf(actor.Location{System: e.sys.Name(), Addr: n.Addr, UID: n.UID, Path: "/system/" + actorName(e.name)})
}

// askCoordinator passes a question to the coordinator, or fails if there is none on this
// node.
func (r *region) askCoordinator(ctx *actor.Context) {
	if r.coordinator.Load() == nil {
		ctx.Reply(actor.Failure{Err: fmt.Errorf("sharding %q: the coordinator is not on this node any more: %w", r.name, actor.ErrStopped)})
		return
	}
	r.toCoordinator(ctx)
}
