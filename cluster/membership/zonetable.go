package membership

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"
)

const (
	// zoneAskEvery is the time between two rounds of questions about the other zones.
	zoneAskEvery = time.Second
	// zoneSeekEvery is the same for zones and contacts that don't answer.
	zoneSeekEvery = 5 * time.Second
	// zoneLostAfter is the silence after which a zone counts as unreachable.
	zoneLostAfter = 10 * time.Second
	// maxZones is how many other zones and contacts a table has.
	maxZones = 64
	// maxZoneRelays is how many nodes with news are remembered until the next round.
	maxZoneRelays = 8
)

// ZoneConfig configures a [ZoneTable]. Self and Rand are required.
type ZoneConfig struct {
	// Self is this node.
	Self Node
	// Zone is the name of its zone. Default "", which is a zone, too.
	Zone string
	// Contacts are addresses of nodes in other zones, at most 64.
	Contacts []string
	// Rand is the table's source of randomness. Nothing else may use it.
	Rand *rand.Rand
}

// ZoneTable is what one node knows of the other zones of its cluster, as a value like [Core].
//
// No zone ever changes the state of another. A node of another zone has a copy, and replaces
// it as a whole by a later one. The oldest members of each zone ask those of the others once
// a second, and all nodes ask the oldest of their own zone. Who knows of a zone that the
// asker doesn't is asked back, so it is enough if one side knows an address of the other.
type ZoneTable struct {
	cfg        ZoneConfig
	own        View
	ownHash    uint64 // digest of own; 0: not computed
	zones      []knownZone
	contacts   []contact
	zoneRelays []Node    // they know of a zone that this node doesn't hear from
	due        time.Time // of the next round
	begun      time.Time // when the first view came; questions count from then
	farewell   bool      // the other zones must be told that this one is shutting down
}

type knownZone struct {
	Zone
	hash  uint64    // digest of State
	heard time.Time // when a member of the zone last said something
	asked time.Time
}

// contact is an address in another zone.
type contact struct {
	addr  string
	asked time.Time
}

// ZonesChanged says that a [ZoneTable] has changed. Gone has the nodes that their zones have
// removed permanently.
type ZonesChanged struct {
	Zones  []Zone
	Events []Event
	Gone   []Node
}

func (ZonesChanged) effect() {}

// Validate returns an error that names every invalid field.
func (c ZoneConfig) Validate() error {
	errs := []error{ValidZone(c.Zone)}
	if err := ValidSeeds(c.Contacts); err != nil {
		errs = append(errs, fmt.Errorf("addresses in other zones: %w", err))
	}
	if len(c.Contacts) > maxZones {
		errs = append(errs, fmt.Errorf("%d addresses in other zones: at most %d are allowed", len(c.Contacts), maxZones))
	}
	return errors.Join(errs...)
}

// NewZoneTable returns the table of a node that knows nothing of other zones yet. cfg must be
// valid.
func NewZoneTable(cfg ZoneConfig) *ZoneTable {
	t := &ZoneTable{cfg: cfg}
	for _, addr := range cfg.Contacts {
		if addr != cfg.Self.Addr {
			t.contacts = append(t.contacts, contact{addr: addr})
		}
	}
	return t
}

// Zones returns the other zones, sorted by name, without those that have ended. It returns nil if
// the node has never heard of another zone.
func (t *ZoneTable) Zones() []Zone {
	if len(t.zones) == 0 {
		return nil
	}
	out := []Zone{}
	for _, z := range t.zones {
		if !z.ended() {
			out = append(out, z.Zone)
		}
	}
	return out
}

// ended reports whether the zone was shut down or forgotten: it is silent, and it has no members
// that weren't about to go. Its state stays in the table, so that other nodes come to the same conclusion.
func (z *knownZone) ended() bool { return z.Unreachable && closing(z.State) }

// closing reports whether all members of a zone are about to go.
func closing(s State) bool {
	return !slices.ContainsFunc(s.members, func(m Member) bool { return m.Status < ReadyForShutdown })
}

// SetView takes the current view of the node's own zone.
func (t *ZoneTable) SetView(now time.Time, v View) {
	was := closing(t.own.State)
	t.own, t.ownHash = v, 0
	if !was && closing(v.State) && t.representsZone() {
		t.farewell, t.due = true, now // the next question may come too late
	}
	if t.begun.IsZero() {
		t.begun, t.due = now, now
	}
}

// Next returns when the next [ZoneTable.Tick] is due; the zero time means never. That is so
// for all nodes of a cluster without zones.
func (t *ZoneTable) Next() time.Time {
	if !t.active() {
		return time.Time{}
	}
	return t.due
}

// active reports whether the node has to ask about other zones.
func (t *ZoneTable) active() bool {
	status := t.own.SelfMember().Status
	return status != Removed && status != Down && (t.cfg.Zone != "" || len(t.contacts)+len(t.zones)+len(t.zoneRelays) > 0)
}

// representsZone reports whether the node may speak for its zone. One that is still joining may not
// know much of it.
func (t *ZoneTable) representsZone() bool {
	self := t.own.SelfMember()
	return self.UpNumber > 0 && self.Status != Down
}

// Tick asks other nodes, if a round is due.
func (t *ZoneTable) Tick(now time.Time) (out []Effect) {
	if !t.active() || now.Before(t.due) {
		return nil
	}
	t.due = now.Add(zoneAskEvery)
	var lost []Event
	for i := range t.zones {
		if z := &t.zones[i]; !z.Unreachable && now.Sub(z.heard) >= zoneLostAfter {
			z.Unreachable = true
			lost = append(lost, UnreachableZone{z.Name})
		}
	}
	if len(lost) > 0 {
		out = append(out, ZonesChanged{Zones: t.Zones(), Events: lost})
	}
	out = append(out, t.announceEnd()...)
	for _, n := range t.targets(now) {
		out = append(out, Send{n, ZoneQuestion{t.cfg.Self, t.cfg.Zone, now.Sub(t.begun), t.marks()}})
	}
	return out
}

// announceEnd tells the other zones, once, that this one is shutting down. A node that knows of no
// other zone yet does so as soon as it hears of one.
func (t *ZoneTable) announceEnd() (out []Effect) {
	if !t.farewell || len(t.zones) == 0 {
		return nil
	}
	t.farewell = false
	report := ZoneReport{Zone: t.cfg.Zone, Created: t.own.Created, State: t.own.State}
	for _, z := range t.zones {
		for _, n := range z.View().Observers("") {
			out = append(out, Send{n, ZoneAnswer{t.cfg.Self, n, unasked, []ZoneReport{report}}})
		}
	}
	return out
}

// targets returns the nodes to ask in this round.
func (t *ZoneTable) targets(now time.Time) []Node {
	out := t.zoneRelays
	t.zoneRelays = nil
	inside := t.own.Observers("")
	if i := slices.Index(inside, t.cfg.Self); i >= 0 {
		inside = slices.Delete(inside, i, i+1)
		out = append(out, t.crossZoneTargets(now)...)
	}
	if len(inside) > 0 {
		out = append(out, inside[t.cfg.Rand.IntN(len(inside))])
	}
	return out
}

// crossZoneTargets returns a member of each other zone, and the contacts that belong to no zone that
// answers.
func (t *ZoneTable) crossZoneTargets(now time.Time) (out []Node) {
	answers := map[string]bool{}
	for i := range t.zones {
		z := &t.zones[i]
		v := z.View()
		who := v.Observers("")
		if z.Unreachable || len(who) == 0 { // others may be the oldest by now
			who = nil
			for _, m := range v.members {
				who = append(who, m.Node)
			}
		}
		for _, m := range v.members {
			answers[m.Addr] = !z.Unreachable
		}
		if len(who) > 0 && (!z.Unreachable || now.Sub(z.asked) >= zoneSeekEvery) {
			z.asked = now
			out = append(out, who[t.cfg.Rand.IntN(len(who))])
		}
	}
	for i := range t.contacts {
		if c := &t.contacts[i]; !answers[c.addr] && (c.asked.IsZero() || now.Sub(c.asked) >= zoneSeekEvery) {
			c.asked = now
			out = append(out, Node{Addr: c.addr})
		}
	}
	return out
}

// marks returns which states this node has, its own zone's among them.
func (t *ZoneTable) marks() []ZoneMark {
	out := []ZoneMark{{t.cfg.Zone, t.own.Created, t.valueHash()}}
	for _, z := range t.zones {
		out = append(out, ZoneMark{z.Name, z.State.Created, z.hash})
	}
	return out
}

func (t *ZoneTable) valueHash() uint64 {
	if t.ownHash == 0 {
		t.ownHash = t.own.digest()
	}
	return t.ownHash
}

// Asked answers a question, with the states that the asker doesn't have.
func (t *ZoneTable) Asked(now time.Time, q ZoneQuestion) []Effect {
	if !t.representsZone() || q.From == t.cfg.Self {
		return nil
	}
	known := func(name string) bool {
		return name == t.cfg.Zone || slices.ContainsFunc(t.zones, func(z knownZone) bool { return z.Name == name && !z.Unreachable })
	}
	news := slices.ContainsFunc(q.Known, func(m ZoneMark) bool { return !known(m.Zone) })
	if news && len(t.zoneRelays) < maxZoneRelays && !slices.Contains(t.zoneRelays, q.From) {
		t.zoneRelays = append(t.zoneRelays, q.From)
	}
	a := ZoneAnswer{From: t.cfg.Self, To: q.From, Sent: q.Sent}
	room := maxMembers
	report := func(name string, silent time.Duration, s State, hash uint64) {
		if name == q.Zone {
			return
		}
		r := ZoneReport{Zone: name, Silent: silent, Created: s.Created}
		if !slices.Contains(q.Known, ZoneMark{name, s.Created, hash}) {
			room -= len(s.members)
			if room < 0 {
				return // in one of the next answers
			}
			r.State = s
		}
		a.Reports = append(a.Reports, r)
	}
	report(t.cfg.Zone, 0, t.own.State, t.valueHash())
	for _, z := range t.zones {
		report(z.Name, max(now.Sub(z.heard), 0), z.State, z.hash)
	}
	return []Effect{Send{q.From, a}}
}

// unasked is the Sent of an answer without a question: a zone that is shutting down says so.
const unasked = -1

// Told takes an answer.
func (t *ZoneTable) Told(now time.Time, a ZoneAnswer) []Effect {
	sent := t.begun.Add(a.Sent)
	if a.Sent == unasked {
		sent = now
	}
	if a.To != t.cfg.Self || !t.active() || a.Sent < unasked || sent.After(now) || now.Sub(sent) >= zoneLostAfter {
		return nil
	}
	var change ZonesChanged
	known := len(t.zones)
	for _, r := range a.Reports {
		if r.Zone != t.cfg.Zone && (a.Sent != unasked || closing(r.State)) {
			// What the other node knew when it answered, it can't have heard before that long
			// ago. Counting from the question errs on the side of silence.
			t.learn(&change, now, sent.Add(-r.Silent), r)
		}
	}
	out := t.announceEnd()
	if len(change.Events) > 0 || len(t.zones) > known {
		change.Zones = t.Zones()
		out = append(out, change)
	}
	return out
}

// learn takes what was heard of a zone at a time, if it is later than what is known.
func (t *ZoneTable) learn(change *ZonesChanged, now, heard time.Time, r ZoneReport) {
	i, ok := slices.BinarySearchFunc(t.zones, r.Zone, func(z knownZone, name string) int { return cmp.Compare(z.Name, name) })
	switch {
	case !ok && (r.State.IsZero() || len(t.zones) >= maxZones):
		return
	case !ok:
		t.zones = slices.Insert(t.zones, i, knownZone{Zone: Zone{Name: r.Zone, Unreachable: true}})
	}
	z := &t.zones[i]
	switch {
	case ok && r.Created == z.State.Created && (z.State.isForgotten() || r.State.isForgotten()):
		if !z.State.isForgotten() && z.Unreachable {
			z.replace(change, r.State)
		}
		return
	case ok && heard.Before(z.heard):
		return
	}
	alive := now.Sub(heard) < zoneLostAfter
	if ok && r.Created != z.State.Created && (!alive || now.Sub(z.heard) < zoneLostAfter || r.State.IsZero()) {
		return // the zone may have been formed anew, but only if the old one is silent
	}
	if !r.State.IsZero() && !r.State.outdatedBy(z.State) {
		z.replace(change, r.State)
	}
	z.heard = heard
	if z.Unreachable && alive {
		z.Unreachable = false
		change.Events = append(change.Events, ReachableZone{z.Name})
	}
}

// outdatedBy reports whether s has no news for a node that knows o, or comes from a member that
// is behind: one that hasn't heard that a member was removed, or that one became Up.
func (s State) outdatedBy(o State) bool {
	return s.Created == o.Created && (s.clock.Compare(o.clock) == Before ||
		slices.ContainsFunc(o.tombs, func(t Tombstone) bool { return s.has(t.Node) }) ||
		slices.ContainsFunc(o.members, func(m Member) bool { return m.UpNumber > 0 && !s.has(m.Node) && !s.removed(m.Node, o) }))
}

// removed reports whether n, a member in the earlier state o, is known to be removed in s: it has
// a tombstone, or tombstones have been cleared since.
func (s State) removed(n Node, o State) bool {
	return s.Created != o.Created || s.Buried(n) || s.Horizon > o.Horizon
}

// Forget declares all members of an unreachable zone permanently dead. The other nodes, in all
// zones, learn of it. If the zone is formed again, it counts as a new one.
func (t *ZoneTable) Forget(now time.Time, name string) []Effect {
	for i := range t.zones {
		if z := &t.zones[i]; z.Name == name && z.Unreachable && !z.ended() {
			var change ZonesChanged
			z.replace(&change, z.State.forgotten(now))
			change.Zones = t.Zones()
			return []Effect{change}
		}
	}
	return nil
}

// forgotten returns s with a tombstone for each member. Older tombstones are cleared, which says
// that those nodes are gone as well.
func (s State) forgotten(now time.Time) State {
	at := max(now.UnixNano(), s.Horizon+2)
	out := State{Created: s.Created, LastUp: s.LastUp, Horizon: at - 1, Closing: true}
	for _, m := range s.members {
		number, given := claimOf(m)
		out.tombs = append(out.tombs, Tombstone{m.Node, at, number, given})
	}
	return out
}

// isForgotten reports whether s comes from [ZoneTable.Forget]: no other state of a cluster is
// without members.
func (s State) isForgotten() bool { return !s.IsZero() && len(s.members) == 0 }

// replace makes s the state of the zone, and notes what has changed.
func (z *knownZone) replace(change *ZonesChanged, s State) {
	before := z.State
	for _, e := range Diff(ViewOf(before, Node{}), ViewOf(s, Node{})) {
		change.Events = append(change.Events, ZoneEvent{z.Name, e})
	}
	for _, t := range s.tombs {
		if !before.IsZero() && !before.Buried(t.Node) { // even if this node has never seen it as a member
			change.Gone = append(change.Gone, t.Node)
		}
	}
	for _, m := range before.members {
		if m.UpNumber > 0 && !s.has(m.Node) && !s.Buried(m.Node) && s.removed(m.Node, before) {
			change.Gone = append(change.Gone, m.Node)
		}
	}
	z.State, z.hash = s, s.digest()
}
