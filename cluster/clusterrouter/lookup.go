package clusterrouter

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/membership"
)

const (
	// probeTimeout is how long a group waits to learn whether a node has a routee. After that it
	// assumes that the node has one, because the Identify request may be waiting in the mailbox of
	// a busy routee.
	probeTimeout = 500 * time.Millisecond
	// minProbe and maxProbe are the bounds of the backoff with which a node without a routee is
	// probed again.
	minProbe, maxProbe = 100 * time.Millisecond, 2 * time.Second
)

// lookup is the actor that finds the routees of a group, and publishes them to the router whenever
// they change. It omits the nodes that have no actor at any of the group's paths, such as a
// lighthouse.
type lookup struct {
	nodeSelector
	cfg     GroupConfig
	publish func([]actor.PID)

	probes    map[membership.Node]*probe
	published bool
	nodes     []membership.Node // nodes whose routees were last published to the router
}

// presence records whether a node has an actor at one of the group's paths.
type presence uint8

const (
	unknown presence = iota
	present
	absent
)

// probe is the state of the search for a group's routees on one node. The search is repeated until
// it finds a routee.
type probe struct {
	node     membership.Node
	presence presence
	attempts int
}

type (
	probeDue     struct{ *probe }
	probeOverdue struct{ *probe }
)

func (l *lookup) PreStart(ctx *actor.Context) error {
	l.probes = map[membership.Node]*probe{}
	l.cfg.Cluster.Subscribe(ctx.Self())
	return nil
}

func (l *lookup) Receive(ctx *actor.Context) {
	switch m := ctx.Message().(type) {
	case cluster.Change:
		l.changed(m)
		l.update(ctx)
	case noNodesDue:
		why := l.why()
		if len(l.probes) > 0 {
			why = fmt.Sprintf("no member has an actor at %q; start the routees, or correct the Paths", l.cfg.Paths)
		}
		l.warn(ctx, why, l.published)
		l.update(ctx)
	case probeDue:
		if l.probes[m.node] == m.probe {
			l.identify(ctx, m.probe, l.cfg.Paths)
		}
	case probeOverdue:
		if m.presence == unknown {
			m.presence = present
			l.update(ctx)
		}
	default:
		ctx.Unhandled()
	}
}

// identify sends Identify to each of paths on p's node in turn, until it finds an actor, and
// records the result in p. If it finds none, it schedules another attempt.
func (l *lookup) identify(ctx *actor.Context, p *probe, paths []string) {
	actor.AskAsThen(ctx, routeeAt(ctx.System(), p.node, paths[0]), actor.Identify{}, func(_ actor.ActorIdentity, err error) {
		letter, dropped := errors.AsType[*actor.DeadLetterError](err)
		missing := dropped && letter.Reason == actor.DropStopped
		if missing && len(paths) > 1 {
			l.identify(ctx, p, paths[1:])
			return
		}
		before := p.presence
		if err == nil || dropped && letter.Reason == actor.DropMailboxFull {
			p.presence = present
		} else {
			if missing {
				p.presence = absent
			}
			ctx.After(actor.Backoff{Min: minProbe, Max: maxProbe}.Delay(p.attempts, nil), probeDue{p})
			p.attempts++
		}
		if p.presence != before {
			l.update(ctx)
		}
	})
}

// candidates returns the eligible members of this zone. If OtherZones is set and all of them are
// known to lack a routee, it adds the eligible members of the other zones.
func (l *lookup) candidates() []membership.Node {
	candidates := l.inZone(l.view)
	if l.otherZones && !slices.ContainsFunc(candidates, func(n membership.Node) bool { return l.presenceOf(n) != absent }) {
		candidates = append(candidates, l.inOtherZones(l.view)...)
	}
	return candidates
}

// update starts to look for routees on newly eligible members, and passes the group's routees to
// the router if they have changed. The first list is held back until each eligible member has
// answered or timed out.
func (l *lookup) update(ctx *actor.Context) {
	candidates := l.candidates()
	l.probeAll(ctx, candidates)
	nodes := slices.DeleteFunc(slices.Clone(candidates), func(n membership.Node) bool { return l.presenceOf(n) != present })
	probing := slices.ContainsFunc(candidates, func(n membership.Node) bool { return l.presenceOf(n) == unknown })
	l.setEmpty(ctx, len(nodes) == 0)
	if !l.published && (probing || len(nodes) == 0 && l.incomplete()) {
		return
	}
	// Fall back to nodes without a known routee. One may start there at any moment, and until then
	// the node reports the missing actor to askers.
	if len(nodes) == 0 {
		nodes = slices.DeleteFunc(candidates, func(n membership.Node) bool { return probing && l.presenceOf(n) == absent })
	}
	if l.published && slices.Equal(nodes, l.nodes) {
		return
	}
	l.published, l.nodes = true, nodes
	l.publish(l.routees(ctx.System()))
}

func (l *lookup) presenceOf(n membership.Node) presence {
	if p := l.probes[n]; p != nil {
		return p.presence
	}
	return unknown
}

// probeAll starts a probe for each of nodes that has none yet, and discards the probes of all nodes
// that aren't in the list.
func (l *lookup) probeAll(ctx *actor.Context, nodes []membership.Node) {
	maps.DeleteFunc(l.probes, func(n membership.Node, _ *probe) bool { return !slices.Contains(nodes, n) })
	for _, n := range nodes {
		if l.probes[n] == nil {
			p := &probe{node: n}
			l.probes[n] = p
			ctx.After(probeTimeout, probeOverdue{p})
			l.identify(ctx, p, l.cfg.Paths)
		}
	}
}

// routees returns the refs of the group's routees, up to Total: the first path on every node, then
// the second path on every node, and so on.
func (l *lookup) routees(sys *actor.System) []actor.PID {
	var refs []actor.PID
	for _, path := range l.cfg.Paths {
		for _, n := range l.nodes {
			if len(refs) == l.cfg.Total {
				return refs
			}
			refs = append(refs, routeeAt(sys, n, path))
		}
	}
	return refs
}

func routeeAt(sys *actor.System, n membership.Node, path string) actor.PID {
	return sys.RefOf(actor.Location{System: sys.Name(), Addr: n.Addr, UID: n.UID, Path: path})
}
