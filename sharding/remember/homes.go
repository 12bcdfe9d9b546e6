package remember

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/ddata"
	"github.com/troupe-go/troupe/sharding"
)

// Homes is a [sharding.Strategy] that returns shards to their previous hosts. Create one with
// [KeepHomes].
type Homes struct {
	next sharding.Strategy
	sys  *actor.System
	key  ddata.Key[homes]

	// sent contains the shards that the current rebalance has moved off their recorded homes, so
	// that Allocate doesn't send them back. It is used only during the coordinator's turn.
	sent    map[int]bool
	writing atomic.Bool
}

// homes maps each shard to the address of its host at the last time that the shards were balanced.
type homes = ddata.LWWMap[int, string]

// KeepHomes returns a placement strategy for the entity type called entities, which records the
// host of each shard in data. When a node returns at the same address, it receives the shards that
// it had, and the other nodes keep theirs. Use it if nodes keep local data for their entities, such
// as files or a warm cache.
//
// next decides how many shards each host receives, and places the shards that have no recorded
// home; nil means [sharding.LeastShards]. Pass the result as Placement in the [sharding.Config] of
// all nodes.
//
// The recorded homes are only hints: a lost or outdated record costs just an extra move. To keep
// them when all nodes stop, configure the keys that begin with "homes/" as durable.
func KeepHomes(cl *cluster.Cluster, data *ddata.Data, entities string, next sharding.Strategy) (*Homes, error) {
	key, err := ddata.Use[homes](data, "homes/"+entities)
	if err != nil {
		return nil, fmt.Errorf("keep the homes of %q: %w", entities, err)
	}
	if next == nil {
		next = sharding.LeastShards{}
	}
	return &Homes{next: next, sys: cl.System(), key: key, sent: map[int]bool{}}, nil
}

// known returns this node's local copy of the recorded homes. It doesn't block.
func (h *Homes) known() homes {
	// homes are only hints, so an error can be ignored.
	all, _ := h.key.Peek()
	return all
}

// homeIndexes returns, for each shard, the index in hosts of its recorded home, or -1 if it has
// none or that node isn't in hosts.
func homeIndexes(hosts []sharding.Host, known homes, shards int) []int {
	index := map[string]int{}
	for i, h := range hosts {
		index[h.Node.Addr] = i
	}
	at := make([]int, shards)
	for shard := range at {
		at[shard] = -1
		if addr, ok := known.Get(shard); ok {
			if i, there := index[addr]; there {
				at[shard] = i
			}
		}
	}
	return at
}

// Allocate returns the index of the shard's previous host. If that host is unavailable or already
// has its share, the strategy that was passed to [KeepHomes] decides.
func (h *Homes) Allocate(shard int, hosts []sharding.Host) int {
	known := h.known()
	addr, ok := known.Get(shard)
	i := slices.IndexFunc(hosts, func(h sharding.Host) bool { return ok && h.Node.Addr == addr })
	if i >= 0 && !h.sent[shard] && !hosts[i].Outdated {
		if hosts[i].Shards < share(known.Len(), hosts, i) {
			return i
		}
	}
	return h.next.Allocate(shard, hosts)
}

// share returns the part of shards that hosts[host] should have according to its weight, rounded
// up.
func share(shards int, hosts []sharding.Host, host int) int {
	var total int64
	for _, h := range hosts {
		total += int64(max(1, h.Weight))
	}
	return int((int64(shards)*int64(max(1, hosts[host].Weight)) + total - 1) / total)
}

// Rebalance moves as many shards off each host as the strategy passed to [KeepHomes] would, but
// prefers shards whose recorded home is another host. When nothing needs to move, it records the
// current hosts as the homes.
func (h *Homes) Rebalance(owners []int, hosts []sharding.Host) []int {
	known := h.known()
	at := homeIndexes(hosts, known, len(owners))
	moves := h.next.Rebalance(owners, expected(known.Len(), at, owners, hosts))
	if len(moves) == 0 {
		h.learn(known, at, owners, hosts)
		return nil
	}
	moves = displacedFirst(at, moves, owners)
	for _, shard := range moves {
		if at[shard] == owners[shard] {
			h.sent[shard] = true // or Allocate would bring it back
		}
	}
	return moves
}

// expected returns hosts with the shard counts that they will have once each unassigned shard has
// returned to its previous host. For each shard, at and owners hold the index of its recorded and
// its current host, or a negative number if there is none.
//
// A host that has just restarted after a crash has no shards yet. Without this correction it would
// look underloaded, and other hosts' shards would be moved to it.
func expected(shards int, at, owners []int, hosts []sharding.Host) []sharding.Host {
	placed := 0
	for _, h := range hosts {
		placed += h.Shards
	}
	if placed >= shards {
		return hosts
	}
	hosts = slices.Clone(hosts)
	for shard, i := range owners {
		if i < 0 && at[shard] >= 0 {
			hosts[at[shard]].Shards++
		}
	}
	return hosts
}

// displacedFirst returns an alternative to moves that takes the same number of shards from each
// host, but prefers shards whose recorded home is another host. at and owners hold the index of
// each shard's recorded home and current host.
func displacedFirst(at, moves, owners []int) []int {
	from := map[int]int{} // how many shards each host has to give up
	for _, shard := range moves {
		from[owners[shard]]++
	}
	var chosen []int
	take := func(shard int) {
		if i := owners[shard]; i >= 0 && from[i] > 0 {
			from[i]--
			chosen = append(chosen, shard)
		}
	}
	for shard, i := range owners {
		if at[shard] >= 0 && at[shard] != i {
			take(shard)
		}
	}
	displaced := len(chosen)
	for _, shard := range moves {
		if _, found := slices.BinarySearch(chosen[:displaced], shard); !found {
			take(shard)
		}
	}
	return chosen
}

// learn records the current host of each shard as its home, in the background. It is called when
// the shards are balanced.
func (h *Homes) learn(known homes, at, owners []int, hosts []sharding.Host) {
	if slices.ContainsFunc(hosts, func(h sharding.Host) bool { return h.Outdated }) {
		return // a rolling update suspends rebalancing, so this placement is temporary
	}
	clear(h.sent)
	changes := moved(known, at, owners, hosts)
	if len(changes) == 0 || h.writing.Swap(true) {
		return
	}
	h.sys.Executor().Go(func() {
		defer h.writing.Store(false)
		_, _ = h.key.Update(context.Background(), ddata.Local, func(all homes) homes { // if it fails, the next call repeats it
			for _, shard := range slices.Sorted(maps.Keys(changes)) {
				all = all.Put(shard, changes[shard])
			}
			return all
		})
	})
}

// moved returns the new address for each shard whose recorded home should change. While there are
// fewer hosts than recorded, shards keep their homes on absent hosts, which may only be restarting.
func moved(known homes, at, owners []int, hosts []sharding.Host) map[int]string {
	before := map[string]bool{}
	for _, addr := range known.All() {
		before[addr] = true
	}
	missing := len(hosts) < len(before)
	all := map[int]string{}
	for shard, i := range owners {
		_, hasHome := known.Get(shard)
		away := hasHome && at[shard] < 0
		if i >= 0 && i != at[shard] && !(away && missing) {
			all[shard] = hosts[i].Node.Addr
		}
	}
	return all
}
