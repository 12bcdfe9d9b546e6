package directory

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/messaging/ref"
)

// pool is a set of recipients, with its weight in the random choice of one recipient.
type pool struct {
	weight   int
	refs     *set[actor.PID]
	relayKey string
	durable  *durableRefs
	doubted  bool // the node is reported as unreachable
}

// sendToOne sends the message to one random recipient under key, and reports whether any accepted
// it. The first pick doesn't enumerate the recipients; the others are tried only if that one is
// full or refuses.
func (m *delivery) sendToOne(key Key, r reach) bool {
	d := m.d
	d.mu.Lock()
	tiers := d.tiers(key, r)
	var first target
	if len(tiers) > 0 {
		first = pick(tiers[0], d.random)
	}
	d.mu.Unlock()
	if len(tiers) == 0 {
		return false
	}
	sent := m.sendOrDivert(first, key, r)
	if !sent {
		var all []target
		d.mu.Lock()
		for _, tier := range d.tiers(key, r) {
			all = append(all, shuffled(tier, d.random)...)
		}
		d.mu.Unlock()
		sent = slices.ContainsFunc(all, func(t target) bool { return t != first && m.sendOrDivert(t, key, r) })
	}
	m.delivered = m.delivered || sent
	return sent
}

// sendOrDivert sends the message to t, and reports whether it was accepted. Under backpressure, it
// diverts the message to another recipient of the highest preference. It blocks only if none of
// them can accept the message, and never blocks a publisher for a slow client.
func (m *delivery) sendOrDivert(t target, key Key, r reach) (taken bool) {
	for {
		retry, err := m.try(t)
		if retry == nil {
			return err == nil
		}
		isClient := errors.Is(err, ref.ErrClientBehind)
		retry, err = m.spill(retry, t, key, r)
		if retry == nil {
			return err == nil
		}
		if isClient && key.Kind == Group {
			nonBlocking := *m
			nonBlocking.mayBlock = false
			taken = nonBlocking.offer(t)
			m.dropped = m.dropped || !taken
			return taken
		}
		_ = m.d.sys.Wait(context.Background(), retry) // can't fail: the context is never cancelled
	}
}

func (m *delivery) spill(full *actor.Latch, chosen target, key Key, r reach) (retry *actor.Latch, err error) {
	d := m.d
	var others []target
	d.mu.Lock()
	if tiers := d.tiers(key, r); len(tiers) > 0 {
		others = shuffled(tiers[0], d.random)
	}
	d.mu.Unlock()
	others = slices.DeleteFunc(others, func(t target) bool { return t == chosen || t.ref.IsZero() })
	runtime := access.System(d.sys)
	return ref.Choice{
		Count:   len(others),
		IsReady: func(i int) bool { return runtime.Refs.IsReady(others[i].ref) },
		Send:    func(i int) (*actor.Latch, error) { return m.try(others[i]) },
	}.SpillOrWait(d.sys.Clock(), full)
}

// tiers returns the recipients under key, grouped in order of preference and without empty tiers.
// For a service, the order is this node, this zone, and the other zones. For a subscriber group,
// this node ranks with the rest of its zone, and all nodes have the same weight. Suspected nodes
// come next, because a message to them is lost if they have crashed. For a group, nodes that are
// reported as unreachable come last.
func (d *Directory) tiers(key Key, r reach) [][]pool {
	const node, zone, otherZones, lastResort = 0, 1, 2, 3
	members, tiers := d.replication.members, make([][]pool, 3)
	var suspected, doubted []pool
	add := func(tier int, p pool) {
		if key.Kind == Group {
			tier = max(tier, zone)
			if p.durable == nil {
				p.weight = 1
			}
		}
		if tier == lastResort {
			suspected = append(suspected, p)
			return
		}
		tiers[tier] = append(tiers[tier], p)
	}
	tierOf := func(name string) int {
		if name == members.zone() {
			return zone
		}
		return otherZones
	}
	for e := range d.matching(key) {
		if r.local && e.local.size > 0 {
			add(node, pool{weight: e.local.size, refs: &e.local})
		}
		if !r.others {
			continue
		}
		for _, in := range e.remote {
			d.outlets.sentLate = d.startup.ended != nil
			switch member := members.Nodes[in.node.UID]; {
			case d.outlets.sealed:
			case member.Reachable:
				tier := tierOf(member.Zone)
				if slices.Contains(d.replication.suspects, member.Node) {
					tier = lastResort
				}
				add(tier, pool{weight: in.refs.size, refs: &in.refs, relayKey: in.relayKey})
			case key.Kind == Group && members.Doubted[in.node.UID]:
				doubted = append(doubted, pool{weight: 1, refs: &in.refs, relayKey: in.relayKey, doubted: true})
			}
		}
		for _, in := range e.durable {
			if slices.Contains(members.Zones, in.zone) {
				add(tierOf(in.zone), pool{weight: in.paths.size, durable: in})
			}
		}
	}
	if len(suspected)+len(doubted) > 0 { // these tiers are rare, so other messages don't pay for their allocation
		tiers = append(tiers, suspected, doubted)
	}
	return slices.DeleteFunc(tiers, func(tier []pool) bool { return len(tier) == 0 })
}

func pick(pools []pool, random *rand.Rand) target {
	total := 0
	for _, p := range pools {
		total += p.weight
	}
	n := random.IntN(total)
	for n >= pools[0].weight {
		n, pools = n-pools[0].weight, pools[1:]
	}
	p := pools[0]
	if p.durable != nil {
		return target{durable: Durable{p.durable.zone, p.durable.paths.pick(random)}}
	}
	return target{ref: p.refs.pick(random), relayKey: p.relayKey, doubted: p.doubted}
}

func shuffled(pools []pool, random *rand.Rand) (all []target) {
	for _, p := range pools {
		if p.durable != nil {
			for _, path := range p.durable.paths.all() {
				all = append(all, target{durable: Durable{p.durable.zone, path}})
			}
			continue
		}
		for _, ref := range p.refs.all() {
			all = append(all, target{ref: ref, relayKey: p.relayKey, doubted: p.doubted})
		}
	}
	random.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all
}
