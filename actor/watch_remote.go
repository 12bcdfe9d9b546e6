package actor

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/troupe-go/troupe/internal/load/overload"
)

// nodeKey identifies one incarnation of another node.
type nodeKey struct {
	addr string
	uid  uint64
}

// pair is one watch across nodes: either the watcher or the watched actor is remote.
type pair struct{ watcher, watched *process }

// remoteWatches records which actors here watch actors on other nodes, and which are
// watched from there, so that all of them can be told when a node is gone.
type remoteWatches struct {
	clock Clock
	pacer *overload.Pacer

	mu       sync.Mutex
	outbound map[nodeKey]map[pair]struct{}
	inbound  map[nodeKey]map[pair]struct{}
}

func (r *remoteWatches) add(out bool, k nodeKey, p pair) {
	r.mu.Lock()
	defer r.mu.Unlock()
	m := r.table(out)
	if m[k] == nil {
		m[k] = map[pair]struct{}{}
	}
	m[k][p] = struct{}{}
}

func (r *remoteWatches) remove(out bool, k nodeKey, p pair) {
	r.mu.Lock()
	defer r.mu.Unlock()
	m := r.table(out)
	delete(m[k], p)
	if len(m[k]) == 0 {
		delete(m, k)
	}
}

func (r *remoteWatches) table(out bool) map[nodeKey]map[pair]struct{} {
	if r.outbound == nil {
		r.outbound = map[nodeKey]map[pair]struct{}{}
		r.inbound = map[nodeKey]map[pair]struct{}{}
	}
	if out {
		return r.outbound
	}
	return r.inbound
}

func (r *remoteWatches) watched(addr string, uid uint64) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.outbound[nodeKey{addr, uid}]) > 0 || len(r.outbound[nodeKey{addr, 0}]) > 0
}

// watchEndsPerSecond limits the rate at which actors are notified when a node with many watches is
// gone. Each notification costs a turn.
const watchEndsPerSecond = 200_000

// gone is called when the incarnation uid of the node at addr is gone. It sends Terminated to the
// local watchers of that node's actors, and removes that node's watches on local actors.
func (r *remoteWatches) gone(addr string, uid uint64) {
	r.endAll(r.take(true, nodeKey{addr, uid}, nodeKey{addr, 0}), func(p pair) {
		if !r.isRenewed(p) {
			p.watcher.t.signal(signal{kind: signalTerminated, from: p.watched})
		}
	})
	r.endAll(r.take(false, nodeKey{addr, uid}), func(p pair) {
		p.watched.t.signal(signal{kind: signalUnwatch, from: p.watcher, as: p.watched})
	})
}

// isRenewed reports whether the watch p was registered again after take removed it. The new watch
// may refer to the node's next incarnation, so it must not receive the pending Terminated.
func (r *remoteWatches) isRenewed(p pair) bool {
	there := p.watched.t.location()
	r.mu.Lock()
	defer r.mu.Unlock()
	_, renewed := r.outbound[nodeKey{there.Addr, there.UID}][p]
	return renewed
}

// take removes and returns the watches that involve the nodes in keys. out selects the watches by
// local actors on remote ones, rather than the reverse.
func (r *remoteWatches) take(out bool, keys ...nodeKey) (sets []map[pair]struct{}) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, k := range keys {
		sets = append(sets, r.table(out)[k])
		delete(r.table(out), k)
	}
	return sets
}

// endAll calls end for each watch: at once if there are few, and otherwise in paced steps.
func (r *remoteWatches) endAll(sets []map[pair]struct{}, end func(pair)) {
	count := 0
	for _, set := range sets {
		count += len(set)
	}
	if count <= overload.FewUnits {
		var all []pair
		for _, set := range sets {
			all = slices.AppendSeq(all, maps.Keys(set)) //det:ok sorted below
		}
		slices.SortFunc(all, comparePairs)
		for _, p := range all {
			end(p)
		}
		return
	}
	r.pacer.Add(overload.Job{Units: 1, Start: func(int, int, overload.Step) int {
		all := oldestFirst(sets, count)
		due := r.clock.Now().Add(time.Duration(count) * time.Second / watchEndsPerSecond)
		r.pacer.Add(overload.Job{Due: due, Units: count, Start: func(from, to int, _ overload.Step) int {
			for _, p := range all[from:to] {
				end(p.pair)
			}
			return 0
		}})
		return 0
	}})
}

func comparePairs(a, b pair) int {
	if c := compareProcesses(a.watcher, b.watcher); c != 0 {
		return c
	}
	return compareProcesses(a.watched, b.watched)
}

// numberedPair is a pair with the IDs of its actors, which are much cheaper to compare than their
// paths.
type numberedPair struct {
	pair
	watcherID, watchedID uint64
}

// oldestFirst returns the watches in sets, sorted by the watcher's id, oldest first. The runtime's
// actors therefore tend to be notified before entities.
func oldestFirst(sets []map[pair]struct{}, count int) []numberedPair {
	idOf := func(p *process) uint64 {
		if c, ok := p.t.(*cell); ok {
			return c.id
		}
		return p.t.location().ID
	}
	all := make([]numberedPair, 0, count)
	for _, set := range sets {
		for p := range set { //det:ok sorted below
			all = append(all, numberedPair{p, idOf(p.watcher), idOf(p.watched)})
		}
	}
	slices.SortFunc(all, func(a, b numberedPair) int {
		if c := cmp.Or(cmp.Compare(a.watcherID, b.watcherID), cmp.Compare(a.watchedID, b.watchedID)); c != 0 {
			return c
		}
		return comparePairs(a.pair, b.pair)
	})
	return all
}
