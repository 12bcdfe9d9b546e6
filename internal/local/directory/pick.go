package directory

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/access"
	"github.com/troupe-go/troupe/internal/local/ref"
)

// pool is a set of recipients from which one is picked.
type pool struct {
	weight   int
	refs     *set[actor.PID]
	relayKey string
	durable  *durableRefs
}

// sendToOne picks a recipient in constant time. Only if that recipient is full or refuses, it tries the others.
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
	sent := m.insist(first, key, r)
	if !sent {
		var all []target
		d.mu.Lock()
		for _, tier := range d.tiers(key, r) {
			all = append(all, shuffled(tier, d.random)...)
		}
		d.mu.Unlock()
		sent = slices.ContainsFunc(all, func(t target) bool { return t != first && m.insist(t, key, r) })
	}
	m.heard = m.heard || sent
	return sent
}

// insist sends the message to a recipient, and reports whether the message was taken. While the way is full, another
// recipient of the preferred tier may take the message. The sender waits only if none can, and a publisher never
// waits for a client.
func (m *delivery) insist(t target, key Key, r reach) (taken bool) {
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
			impatient := *m
			impatient.mayBlock = false
			taken = impatient.offer(t)
			m.dropped = m.dropped || !taken
			return taken
		}
		_ = m.d.sys.Wait(context.Background(), retry) // the context never ends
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

// tiers returns the recipients under a key by preference, without empty tiers: for a service this
// node, this zone, and the other zones. For a group, this node is one of the nodes of its zone, and
// all nodes have the same weight. Suspected nodes come last, because their messages are lost if they
// have crashed.
func (d *Directory) tiers(key Key, r reach) [][]pool {
	const node, zone, otherZones, lastResort = 0, 1, 2, 3
	members, tiers := d.replication.members, make([][]pool, 3)
	var suspected []pool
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
			if member := members.Nodes[in.node.UID]; member.Reachable {
				tier := tierOf(member.Zone)
				if slices.Contains(d.replication.suspects, member.Node) {
					tier = lastResort
				}
				add(tier, pool{weight: in.refs.size, refs: &in.refs, relayKey: in.relayKey})
			}
		}
		for _, in := range e.durable {
			if slices.Contains(members.Zones, in.zone) {
				add(tierOf(in.zone), pool{weight: in.paths.size, durable: in})
			}
		}
	}
	if len(suspected) > 0 { // this tier is rare, so other messages don't pay for its allocation
		tiers = append(tiers, suspected)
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
	return target{ref: p.refs.pick(random), relayKey: p.relayKey}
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
			all = append(all, target{ref: ref, relayKey: p.relayKey})
		}
	}
	random.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all
}
