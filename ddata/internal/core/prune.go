package core

import (
	"errors"
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/ddata/internal/crdt"
)

// replicaScan is the result of the periodic scan of all values for metadata about removed nodes.
type replicaScan struct {
	at time.Time // when to next scan the values for metadata of removed nodes
	// since maps each non-member that appears in the values' metadata to the time at which a scan
	// first found it.
	since map[crdt.Replica]time.Time
	// sets holds the ids of the sets of removed nodes that the scanned values refer to. A pruned
	// value keeps one such id instead of metadata for each removed node.
	sets map[uint64]bool
}

// pruneRound is the state of a pruning round on the node that leads it. The round checks that all
// members have identical metadata about a set of removed nodes, before that metadata is pruned.
type pruneRound struct {
	set   uint64
	trace uint64
	// pending lists the members that haven't yet confirmed that they have the same metadata as this
	// node about the removed nodes.
	pending []membership.Node
}

// scanReplicas searches all values for metadata about removed nodes, if a scan is due. On the
// replica with the lowest address, it starts a pruning round for the nodes that have been gone for
// PruneAfter.
func (c *Core) scanReplicas(now time.Time, out *Output) {
	if now.Before(c.scan.at) {
		return
	}
	was := c.scan
	c.scan = replicaScan{now.Add(max(c.cfg.PruneAfter/10, c.cfg.GossipEvery)), map[crdt.Replica]time.Time{}, map[uint64]bool{}}
	alive := map[crdt.Replica]bool{}
	for _, n := range c.members {
		alive[crdt.Replica(n.UID)] = true
	}
	for _, e := range c.entries.All() {
		crdt.Origins(e.Value, func(r crdt.Replica) {
			if alive[r] {
				return
			}
			since, ok := was.since[r]
			if !ok {
				since = now
			}
			c.scan.since[r] = since
		}, func(set uint64) { c.scan.sets[set] = true })
	}
	// Keep an unused set for one more scan, because messages in flight may still refer to it.
	c.retired.Keep(func(set uint64) bool { return c.scan.sets[set] || was.sets[set] || set == c.promised })
	before := func(n membership.Node) bool { return n.Compare(c.cfg.Self) < 0 && !c.isAbsent(n) }
	if c.up && !slices.ContainsFunc(c.peers, before) && !slices.ContainsFunc(c.crossZone.nodes, before) && !c.crossZone.unknown {
		c.beginPruning(now, out)
	}
}

// beginPruning starts a pruning round for the nodes that have been gone for PruneAfter, if there
// are any and pruning them is worthwhile. It asks every replica for a digest of its metadata about
// these nodes.
func (c *Core) beginPruning(now time.Time, out *Output) {
	var gone []crdt.Replica
	for r, since := range c.scan.since { //det:ok a set, which is sorted
		if now.Sub(since) >= c.cfg.PruneAfter {
			gone = append(gone, r)
		}
	}
	if len(gone) == 0 {
		return
	}
	// The round's set includes all sets that the values already refer to, because planPruning derives
	// its budget for exact sets from the number of all retired replicas.
	for set := range c.scan.sets { //det:ok a set, which is sorted
		replicas, err := c.retired.Get(set)
		if err != nil {
			return // the set's members aren't known yet; retry at the next scan
		}
		gone = append(gone, replicas...)
	}
	set := c.retired.Add(gone)
	if len(c.planPruning(set)) == 0 {
		return
	}
	c.round = &pruneRound{set: set, trace: c.trace(set)}
	gone, _ = c.retired.Get(set)
	for _, n := range c.members {
		if n != c.cfg.Self && !c.isAbsent(n) {
			c.round.pending = append(c.round.pending, n)
			out.send(n, Count{Replicas: gone, Members: c.memberSum()})
		}
	}
	c.endPruning(out)
}

// trace returns a digest of the metadata that all values hold about a set of removed nodes. set is
// the id of that set in c.retired.
func (c *Core) trace(set uint64) uint64 {
	h := xxhash.New()
	var b []byte
	for key, e := range c.entries.All() {
		if e.Value == nil {
			continue
		}
		b = crdt.Trace(b[:0], e.Value, set, &c.retired)
		if len(b) > 0 {
			_, _ = h.WriteString(key) // never fails
			_, _ = h.Write(b)
		}
	}
	return h.Sum64()
}

func (c *Core) memberSum() uint64 {
	var b []byte
	for _, n := range c.members {
		b = n.Append(b)
	}
	return xxhash.Sum64(b)
}

// answerCount replies to a pruning round with a digest of this node's metadata about the removed
// nodes. It stays silent if its member list differs from the sender's, because this node might then
// still accept changes from the removed nodes.
func (c *Core) answerCount(from membership.Node, m Count, out *Output) {
	if m.Members == c.memberSum() {
		c.promised = c.retired.Add(m.Replicas)
		out.send(from, Counted{Set: c.promised, Trace: c.trace(c.promised)})
	}
}

func (c *Core) counted(from membership.Node, m Counted, out *Output) {
	switch {
	case c.round == nil || c.round.set != m.Set:
	case c.round.trace != m.Trace:
		c.round = nil // the nodes haven't converged yet; retry at the next scan
	default:
		c.round.pending = slices.DeleteFunc(c.round.pending, func(n membership.Node) bool { return n == from })
		c.endPruning(out)
	}
}

// endPruning completes the pruning round if all members have reported the same digest: it prunes
// the local data, and tells the members to prune theirs. This is safe because no member accepts
// messages from the removed nodes, so no further changes by those nodes can appear.
func (c *Core) endPruning(out *Output) {
	if c.round == nil || len(c.round.pending) > 0 {
		return
	}
	for _, n := range c.members {
		if n != c.cfg.Self && !c.isAbsent(n) {
			out.send(n, Prune{c.round.set})
		}
	}
	c.prune(c.round.set)
	c.round = nil
}

// prune removes the metadata about a set of removed nodes from the values that [Core.planPruning]
// selects. all is the id of that set in c.retired. Nodes that miss the [Prune] message receive the
// pruned values by gossip.
func (c *Core) prune(all uint64) {
	for _, g := range c.planPruning(all) {
		set := c.retired.Add(append(g.earlier(&c.retired), g.gone...))
		for _, e := range g.entries {
			value, err := crdt.Prune(e.Value, set, &c.retired)
			if err == nil && !crdt.Same(e.Value, value) {
				e.Value = value
				c.newVersion(e)
			}
		}
	}
}

// requestRetired reports whether err is a [crdt.UnknownSetError]. If so, it requests the unknown
// set of retired replicas from the node that sent the value, unless out has that request already.
func requestRetired(from membership.Node, err error, out *Output) bool {
	var unknown *crdt.UnknownSetError
	if !errors.As(err, &unknown) {
		return false
	}
	requested := func(s Send) bool {
		want, ok := s.Msg.(WantRetired)
		return ok && want.Set == unknown.Set && s.To == from
	}
	if !slices.ContainsFunc(out.Sends, requested) {
		out.send(from, WantRetired{unknown.Set})
	}
	return true
}

// sendRetired sends a set of retired replicas to another node, if this node knows the set.
func (c *Core) sendRetired(to membership.Node, set uint64, out *Output) {
	if replicas, err := c.retired.Get(set); err == nil {
		out.send(to, Retired{replicas})
	}
}
