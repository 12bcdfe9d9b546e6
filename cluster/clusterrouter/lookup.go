package clusterrouter

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/clustered/suspicion"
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
// they change. It omits the paths at which a node has no actor, and watches the actors that it has
// found.
type lookup struct {
	nodeSelector
	cfg     GroupConfig
	publish func([]actor.PID)

	probed    []membership.Node            // keys of probes, oldest member first
	probes    map[membership.Node][]*probe // for each eligible member, one probe per path
	watched   map[actor.PID]*probe         // the probe that has found each actor
	published bool
	listed    []*probe // probes whose routees were last published to the router
	// updatePending is set while an updateDue is on its way.
	updatePending bool
}

// presence records whether a node has an actor at a path.
type presence uint8

const (
	unknown presence = iota
	present
	absent
)

// probe is the state of the search for an actor at one path on one node. The search is repeated
// until an actor answers, and starts again when that actor stops.
type probe struct {
	routee    actor.PID // ref of the path, which leads to whichever actor is there
	found     actor.PID // the actor that has answered and is watched, or zero
	presence  presence
	attempts  int
	discarded bool // set once the node is no longer eligible
}

type (
	probeDue     struct{ *probe }
	probeOverdue struct{ *probe }
	updateDue    struct{}
)

func (l *lookup) PreStart(ctx *actor.Context) error {
	l.probes, l.watched = map[membership.Node][]*probe{}, map[actor.PID]*probe{}
	l.follow(ctx, l.cfg.Cluster)
	return nil
}

func (l *lookup) Receive(ctx *actor.Context) {
	switch m := ctx.Message().(type) {
	case cluster.Change, suspicion.Set:
		if l.changed(m) {
			l.update(ctx)
		}
	case noNodesDue:
		why := l.why()
		if len(l.probes) > 0 {
			why = fmt.Sprintf("no member has an actor at %q; start the routees, or correct the Paths", l.cfg.Paths)
		}
		l.warn(ctx, why, l.published)
		l.update(ctx)
	case probeDue:
		if !m.discarded {
			l.identify(ctx, m.probe)
		}
	case probeOverdue:
		if m.presence == unknown {
			m.presence = present
			l.updateSoon(ctx)
		}
	case updateDue:
		l.updatePending = false
		l.update(ctx)
	case actor.Terminated:
		if p := l.watched[m.Ref]; p != nil {
			delete(l.watched, m.Ref)
			p.found, p.presence, p.attempts = actor.PID{}, absent, 0
			p.retry(ctx)
			l.updateSoon(ctx)
		}
	default:
		ctx.Unhandled()
	}
}

// identify sends Identify to p's path, and records the result in p. It watches the actor that
// answers, and otherwise schedules another attempt.
func (l *lookup) identify(ctx *actor.Context, p *probe) {
	actor.AskAsThen(ctx, p.routee, actor.Identify{}, func(identity actor.ActorIdentity, err error) {
		if p.discarded {
			return
		}
		before := p.presence
		letter, dropped := errors.AsType[*actor.DeadLetterError](err)
		switch {
		case err == nil, dropped && letter.Reason == actor.DropMailboxFull:
			p.presence = present
		case dropped && letter.Reason == actor.DropStopped:
			p.presence = absent
		}
		if err != nil {
			p.retry(ctx) // also after a full mailbox, because only an answer provides the ref to watch
		} else if identity.Ref.IsWatchable() {
			p.found, l.watched[identity.Ref] = identity.Ref, p
			ctx.Watch(p.found)
		}
		if p.presence != before {
			l.updateSoon(ctx)
		}
	})
}

func (p *probe) retry(ctx *actor.Context) {
	ctx.After(actor.Backoff{Min: minProbe, Max: maxProbe}.Delay(p.attempts, nil), probeDue{p})
	p.attempts++
}

// candidates returns the eligible members of this zone. If OtherZones is set and all of them are
// known to lack a routee, it adds the eligible members of the other zones.
func (l *lookup) candidates() []membership.Node {
	candidates := l.inZone(l.view)
	if l.otherZones && !slices.ContainsFunc(candidates, l.mayHaveRoutee) {
		candidates = append(candidates, l.inOtherZones(l.view)...)
	}
	return candidates
}

func (l *lookup) mayHaveRoutee(n membership.Node) bool {
	return l.probes[n] == nil || slices.ContainsFunc(l.probes[n], func(p *probe) bool { return p.presence != absent })
}

// updateSoon calls update after the messages that are already waiting. An update visits all probes,
// and thousands of them may change at once.
func (l *lookup) updateSoon(ctx *actor.Context) {
	if !l.updatePending {
		l.updatePending = true
		ctx.After(0, updateDue{})
	}
}

// update starts to look for routees on newly eligible members, and passes the group's routees to
// the router if they have changed. The first list is held back until each eligible member has
// answered or timed out.
func (l *lookup) update(ctx *actor.Context) {
	l.probeAll(ctx, l.candidates())
	listed, probing := l.choose(present), l.choose(unknown)
	l.setEmpty(ctx, len(listed) == 0)
	if !l.published && (len(probing) > 0 || len(listed) == 0 && l.incomplete()) {
		return
	}
	// Fall back to paths without a known routee. One may start there at any moment, and until then
	// the node reports the missing actor to askers.
	if len(listed) == 0 {
		listed = probing
	}
	if len(listed) == 0 {
		listed = l.choose(absent)
	}
	if l.published && slices.Equal(listed, l.listed) {
		return
	}
	l.published, l.listed = true, listed
	var routees []actor.PID
	for _, p := range listed {
		routees = append(routees, p.routee)
	}
	l.publish(routees)
}

// probeAll starts the probes for each of nodes that has none yet, and discards the probes of all
// nodes that aren't in the list.
func (l *lookup) probeAll(ctx *actor.Context, nodes []membership.Node) {
	for _, n := range l.probed {
		if !slices.Contains(nodes, n) {
			l.discard(ctx, n)
		}
	}
	l.probed = nodes
	for _, n := range nodes {
		if l.probes[n] != nil {
			continue
		}
		for _, path := range l.cfg.Paths {
			p := &probe{routee: routeeAt(ctx.System(), n, path)}
			l.probes[n] = append(l.probes[n], p)
			ctx.After(probeTimeout, probeOverdue{p})
			l.identify(ctx, p)
		}
	}
}

func (l *lookup) discard(ctx *actor.Context, n membership.Node) {
	for _, p := range l.probes[n] {
		p.discarded = true
		if !p.found.IsZero() {
			delete(l.watched, p.found)
			ctx.Unwatch(p.found)
		}
	}
	delete(l.probes, n)
}

// choose returns up to Total of the probes with the given presence: the first of every node, then
// the second of every node, and so on.
func (l *lookup) choose(wanted presence) []*probe {
	rounds := make([][]*probe, len(l.cfg.Paths))
	for _, n := range l.probed {
		round := 0
		for _, p := range l.probes[n] {
			if p.presence == wanted {
				rounds[round] = append(rounds[round], p)
				round++
			}
		}
	}
	all := slices.Concat(rounds...)
	return all[:min(len(all), l.cfg.Total)]
}

func routeeAt(sys *actor.System, n membership.Node, path string) actor.PID {
	return sys.RefOf(actor.Location{System: sys.Name(), Addr: n.Addr, UID: n.UID, Path: path})
}
