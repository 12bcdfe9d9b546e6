package sharding

import (
	"context"
	"fmt"
	"slices"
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
	// Waits is set while the shard is waiting for its lease, so none of its entities are running.
	Waits bool
	// Backup describes the copy of the shard's states. It is zero without [Config].Backups.
	Backup Backup
	// SharesDomain is set if the holder of the copy is in this node's failure domain, although a host in
	// another domain answers. A node's domain is its role "domain=NAME".
	SharesDomain bool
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
	// PerShard[i] is the number of entities in the shard Shards[i]. PerShard is nil if the node
	// didn't answer.
	PerShard []int
	// Why[i] explains why the shard Shards[i] was placed on this node, and what prevents it from
	// moving.
	Why []string
	// Backups[i] describes the copy of the shard Shards[i]. Backups is nil if the node didn't
	// answer, or if no host that answered has [Config].Backups.
	Backups []Backup
}

// State describes a type of entities in the whole cluster.
type State struct {
	// Coordinator is the node that runs the coordinator.
	Coordinator membership.Node
	// Active is set once the coordinator has received the reports of all hosts, and can assign
	// shards.
	Active bool
	// Regions are the regions of all nodes that have started sharding of this name,
	// sorted by node.
	Regions []RegionState
}

func (e *engine) hostedShards() []ShardState {
	e.need.NoteQuery()
	var shards []ShardState
	for shard := range e.config.Shards {
		route := e.host.Route(uint32(shard))
		if !route.Hosted {
			continue
		}
		s := ShardState{Shard: shard, Entities: route.Entities, Epoch: route.Epoch, Waits: route.WaitsForLease}
		if e.copier != nil {
			s.Backup = copyOf(e.copier, uint32(shard), route.Epoch).describe()
			s.SharesDomain = e.copier.SharesDomain(s.Backup.Holder)
		}
		shards = append(shards, s)
	}
	return shards
}

func (e *engine) entityIDs(shard int) []string {
	e.need.NoteQuery()
	if shard < 0 || shard >= e.config.Shards {
		return nil
	}
	return e.host.EntityIDs(uint32(shard))
}

// Place describes where an entity is, as far as this node knows.
type Place struct {
	// Shard is the entity's shard.
	Shard int
	// Node is the node that hosts the shard; zero if this node doesn't know it.
	Node membership.Node
	// Why is a human-readable explanation of how the entity's location is known, or why it isn't.
	Why string
}

func (e *engine) locate(id string) Place {
	e.need.NoteQuery()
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
	e.need.NoteQuery()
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
		unreachable[m.Node] = true // don't ask these nodes, which would only time out
	}
	why, answers := map[uint32]string{}, map[membership.Node]counts{}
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
				answers[l.Node] = c
				r.count(c)
				explainNeverIdle(why, l.Node, c)
			}
		}
		state.Regions = append(state.Regions, r)
	}
	state.addBackups(answers)
	for i := 0; i < len(state.Regions) && len(why) > 0; i++ {
		r := &state.Regions[i]
		for _, shard := range r.Shards {
			r.Why = append(r.Why, why[uint32(shard)])
		}
	}
	return state, nil
}

// explainNeverIdle extends why, which holds a diagnostic text for each shard, with the lingering
// entities that haven't had an idle moment yet. on is the node that runs them, and c is its report.
func explainNeverIdle(why map[uint32]string, on membership.Node, c counts) {
	for _, entities := range c.NeverIdle {
		if account, known := why[entities.Shard]; known {
			why[entities.Shard] = fmt.Sprintf("%s; entities not yet idle on %s: %v", account, on.Addr, entities)
		}
	}
}

// count fills in r.Entities and r.PerShard from the node's own answer c. The shards in c may differ
// from r.Shards, which the coordinator reported earlier.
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

// Stats holds the statistics of one entity type on this node.
type Stats struct {
	// Shards and Entities are the numbers of shards and entities that this node currently hosts.
	// Waiting is the number of messages that are waiting for the home of a shard or the start of an
	// entity.
	Shards, Entities, Waiting int
	// Delivered counts the messages that were sent to entities on this node. A message that is
	// still waiting for its entity when the shard moves is counted on both nodes.
	Delivered uint64
	// Activated counts the entity starts on this node. Passivated counts the entities that were
	// stopped because they were idle, asked to be, or had to make way for others. Failed counts
	// those that failed.
	Activated, Passivated, Failed uint64
	// ShardsStarted and ShardsStopped count how often this node has started and stopped hosting a
	// shard. ShardsStuck counts the shards that couldn't be stopped.
	ShardsStarted, ShardsStopped, ShardsStuck uint64
	// Homes counts how often this node had to buffer messages for a shard, because the shard's home
	// was unknown or the shard was moving. FindingHomes is the total duration of those waits, each
	// measured for the first buffered message.
	Homes        uint64
	FindingHomes time.Duration
	// HandOffs counts the shards that this node has stopped on request. HandingOff is the total
	// time that those shards took to stop their entities.
	HandOffs   uint64
	HandingOff time.Duration
	// HeldBytes is the size of the copies that this node holds for other hosts. CopiesLost counts
	// the events [CopyLost] of this node. Both are 0 without [Config].Backups.
	HeldBytes  int
	CopiesLost uint64
	// WhenSafeSkipped counts the functions of [WhenSafe] that never ran, because the copy or the save
	// failed, or the actor stopped first.
	WhenSafeSkipped uint64
	// Save describes this node's use of the store. It is zero without [Config].Save.
	Save SaveStats
}

func (e *engine) stats() Stats {
	e.need.NoteQuery()
	s := e.host.Stats()
	stats := Stats{
		Shards: s.Shards, Entities: s.Entities, Waiting: s.Waiting, Delivered: s.Delivered,
		Activated: s.Activated, Passivated: s.Passivated, Failed: s.Failed,
		ShardsStarted: s.ShardsStarted, ShardsStopped: s.ShardsStopped, ShardsStuck: s.ShardsStuck,
		Homes: s.Homes, FindingHomes: s.FindingHomes, HandOffs: s.HandOffs, HandingOff: s.HandingOff,
		Save: SaveStats(e.host.SaveStats()),
	}
	if e.copier != nil {
		stats.HeldBytes, stats.CopiesLost = e.copier.HeldBytes(), e.copier.Lost()
	}
	if e.outlets != nil {
		stats.WhenSafeSkipped = e.outlets.Skipped()
	}
	return stats
}

// addBackups fills in the Backups of the regions that have answered. If any host has the setting, it
// does so for all of them, because the operator must also see the shards of the hosts that lack it.
func (s *State) addBackups(answers map[membership.Node]counts) {
	if !slices.ContainsFunc(s.Regions, func(r RegionState) bool { return answers[r.Node].hasBackups() }) {
		return
	}
	for i := range s.Regions {
		r := &s.Regions[i]
		if c, answered := answers[r.Node]; answered {
			r.Backups = backupsOf(r.Shards, c)
		}
	}
}
