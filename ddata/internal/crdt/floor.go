package crdt

import "slices"

// A replica's part of a counter only grows, and a merge keeps the larger totals. In a map, the
// removal of a key breaks that rule: the replica would count from zero again, while a concurrent
// write of another replica still carries its earlier totals, which would then hide the new ones.
//
// A Keyed therefore has a floor, the largest total in any counter that it has lost. A replica that
// writes a counter first raises both totals of its part to the floor, which doesn't change their
// difference. The new part then supersedes every part that the replica wrote before the removal.
// The floor grows only by the removed amounts, and takes the same memory however many keys were
// removed.
//
// The floor isn't replicated. Each replica has seen all of its own writes, so its own floor covers
// them.

// maxFloor is the largest total that raises the floor. A higher floor would make the totals of all
// counters in the map overflow.
const maxFloor = 1 << 62

// noteLost raises k's floor above the counters in was that the writes in now don't include. was and
// now are the earlier and the current writes to one key.
func (k *Keyed) noteLost(was, now cells) {
	for _, x := range was {
		lost, ok := x.value.(Counter)
		if !ok {
			return
		}
		if slices.ContainsFunc(now, func(y cell) bool { c, _ := y.value.(Counter); return c.covers(lost) }) {
			continue
		}
		for _, p := range lost.parts {
			// The part of replica 0 is a sum over retired replicas, which never write again.
			if total := max(p.up, p.down); p.replica != 0 && total <= maxFloor {
				k.floor = max(k.floor, total)
			}
		}
	}
}

// raised returns value with both totals of replica at or above floor, if value is a counter to which
// replica has contributed. The count stays the same.
func raised(value Value, replica Replica, floor uint64) Value {
	c, _ := value.(Counter)
	at := slices.IndexFunc(c.parts, func(p part) bool { return p.replica == replica && min(p.up, p.down) < floor })
	if at < 0 || replica == 0 {
		return value
	}
	c.parts = slices.Clone(c.parts)
	p := &c.parts[at]
	by := floor - min(p.up, p.down)
	p.up, p.down = p.up+by, p.down+by
	return c
}

// floorReplica is the replica id under which [WithFloor] records the floor in a causal context.
const floorReplica = ^Replica(0)

// WithFloor returns v in a form whose encoding includes the floor of a map of counters. It is for
// the snapshots of a replica that keeps its id when it restarts. The floor becomes an entry of the
// causal context, which releases that know no floor preserve and otherwise ignore.
func WithFloor(v Value) Value {
	k, ok := v.(Keyed)
	if !ok || k.floor == 0 {
		return v
	}
	k.seen.first = k.seen.union(Context{first: dots{{floorReplica, k.floor}}}).first
	return k
}

// RestoreFloor undoes [WithFloor] for a value that was decoded.
func RestoreFloor(v Value) Value {
	k, _ := v.(Keyed)
	floor, at, ok := k.seen.upTo(floorReplica)
	if !ok {
		return v
	}
	k.floor, k.seen.first = floor, k.seen.first[:at:at] // no id sorts after floorReplica
	return k
}
