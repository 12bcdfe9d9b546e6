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

// Homes is a [sharding.Strategy] that puts shards back where they were. Make one with [KeepHomes].
type Homes struct {
	next sharding.Strategy
	sys  *actor.System
	key  ddata.Key[homes]

	// sent are the shards that had to leave their homes for balance since all shares were
	// equal. It is owned by the coordinator's turn.
	sent    map[int]bool
	writing atomic.Bool
}

// homes has the address of the node on which each shard was when all shares were equal.
type homes = ddata.LWWMap[int, string]

// KeepHomes returns a placement for one type of entities that remembers in data where its shards
// are. When a node comes back at the same address, it gets the shards that it had, and the others
// keep theirs. Use it if nodes keep something for their entities, such as files or a warm cache.
//
// next decides how many shards each host gets, and where shards go that have no home; nil means
// [sharding.LeastShards]. Pass the result as Placement in the [sharding.Config] of all nodes.
//
// Homes are hints: they may be lost or outdated, and only cost a move then. To have them also after
// all nodes have stopped, make the keys durable that begin with "homes/".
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

// known returns the homes that this node has heard of. It doesn't wait.
func (h *Homes) known() homes {
	all, _ := h.key.Get(context.Background(), ddata.Local) // it has no error that matters for a hint
	return all
}

// homeIndexes returns the index of the host that each shard was on; -1 if it isn't there.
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

// Allocate returns the host that the shard was on, unless that has its share already.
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

// share returns how many shards a host gets for its weight, rounded up.
func share(shards int, hosts []sharding.Host, host int) int {
	var total int64
	for _, h := range hosts {
		total += int64(max(1, h.Weight))
	}
	return int((int64(shards)*int64(max(1, hosts[host].Weight)) + total - 1) / total)
}

// Rebalance takes as many shards from each host as the other strategy does, but first those that
// were elsewhere.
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

// expected returns hosts as if the shards without a host were at home. They will be soon, if their
// host has crashed and restarted, so nothing must move there to fill the gap.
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

// displacedFirst replaces moves by those of as many shards of the same hosts, first those whose
// home is another host.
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

// learn remembers where the shards are now that all shares are equal.
func (h *Homes) learn(known homes, at, owners []int, hosts []sharding.Host) {
	if slices.ContainsFunc(hosts, func(h sharding.Host) bool { return h.Outdated }) {
		return // that is how it looks in the middle of a rolling update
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

// moved returns the new homes of shards. A shard whose host is away keeps its home until there are
// as many hosts as before, since the host may only be restarting.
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
