package core

import (
	"errors"
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/ddata/internal/crdt"
)

// replicaScan is what a node finds in its data from time to time.
type replicaScan struct {
	at    time.Time                  // when the next one is due
	since map[crdt.Replica]time.Time // replicas that aren't members, and when that was first seen
	sets  map[uint64]bool            // sets of retired replicas to which values refer
}

// pruneRound asks all members whether they know the same of some retired replicas.
type pruneRound struct {
	set     uint64
	trace   uint64
	pending []membership.Node // those that haven't answered yet
}

// scanReplicas looks for traces of nodes that have been removed. If they have been gone for
// long enough, the first member begins a pruning round.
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
	// Messages on their way may still refer to sets that this node has just given up.
	c.retired.Keep(func(set uint64) bool { return c.scan.sets[set] || was.sets[set] || set == c.promised })
	before := func(n membership.Node) bool { return n.Compare(c.cfg.Self) < 0 && !c.isAbsent(n) }
	if c.up && !slices.ContainsFunc(c.peers, before) && !slices.ContainsFunc(c.crossZone.nodes, before) && !c.crossZone.unknown {
		c.beginPruning(now, out)
	}
}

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
	for set := range c.scan.sets { //det:ok a set, which is sorted
		replicas, err := c.retired.Get(set)
		if err != nil {
			return // it was merged just now, and its replicas are on the way
		}
		gone = append(gone, replicas...)
	}
	set := c.retired.Add(gone)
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

// trace returns a digest of everything that the replicas of a set have left in the data.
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

// answerCount answers a pruning round. It doesn't if this node knows other members, because it might
// still get changes from those that are gone.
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
		c.round = nil // a change is still on its way; the next one will do
	default:
		c.round.pending = slices.DeleteFunc(c.round.pending, func(n membership.Node) bool { return n == from })
		c.endPruning(out)
	}
}

// endPruning makes all nodes prune their data when all of them have the same trace. From then
// on nothing can be added to it: no member takes messages from those that are gone.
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

// prune removes the traces of the replicas of a set. Nodes that miss this get the pruned
// values by gossip.
func (c *Core) prune(set uint64) {
	for _, e := range c.entries.All() {
		if e.Value == nil {
			continue
		}
		value, err := crdt.Prune(e.Value, set, &c.retired)
		if err == nil && !crdt.Same(e.Value, value) {
			e.Value = value
			c.newVersion(e)
		}
	}
}

// requestRetired asks for the set of retired replicas that a message refers to, if err says that it
// is unknown.
func requestRetired(from membership.Node, err error, out *Output) bool {
	var unknown *crdt.UnknownSetError
	if !errors.As(err, &unknown) {
		return false
	}
	out.send(from, WantRetired{unknown.Set})
	return true
}
