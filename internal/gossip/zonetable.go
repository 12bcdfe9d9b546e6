package gossip

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
)

const (
	// zoneAskEvery is the interval at which a node polls for the state of the other zones.
	zoneAskEvery = time.Second
	// zoneSeekEvery is the polling interval for unreachable zones, and for configured addresses
	// that belong to no reachable zone.
	zoneSeekEvery = 5 * time.Second
	// zoneLostAfter is the silence after which a zone counts as unreachable.
	zoneLostAfter = 10 * time.Second
	// maxZones is the maximum number of other zones in a [ZoneTable], and also of its configured
	// contact addresses.
	maxZones = 64
	// maxZoneRelays is the maximum number of extra nodes that are polled in one round because they
	// know of a zone that this node has no contact with.
	maxZoneRelays = 8
)

// ZoneConfig configures a [ZoneTable]. Self and Rand are required.
type ZoneConfig struct {
	// Self is this node.
	Self membership.Node
	// Zone is the name of this node's zone. Default "", which is a valid zone name.
	Zone string
	// Contacts are addresses of nodes in other zones, at most 64.
	Contacts []string
	// Rand is the table's source of randomness. Nothing else may use it.
	Rand *rand.Rand
}

// ZoneTable holds one node's copies of the membership states of the other zones. Like [Core], it is
// a state machine without I/O.
//
// A node never edits the state of another zone; it only replaces its copy with a newer one. Once a
// second, the oldest members of each zone poll the oldest members of the other zones, and every
// node polls one of the oldest members of its own zone. If a request mentions a zone that the
// receiver doesn't know, the receiver polls the sender in turn. It is therefore enough if one of
// two zones is configured with an address of the other.
type ZoneTable struct {
	cfg      ZoneConfig
	own      View
	ownHash  uint64 // cached digest of this zone's state, or 0 if not computed yet
	zones    []knownZone
	contacts []contact
	// zoneRelays lists extra nodes to poll in the next round, because they know of a zone that is
	// unknown or unreachable here.
	zoneRelays []membership.Node
	due        time.Time // when the next polling round is due
	begun      time.Time // when the first view arrived; ZoneQuestion.Sent is relative to this time
	farewell   bool      // whether the other zones have yet to be told that this zone is shutting down
}

type knownZone struct {
	membership.Zone
	state State  // state from which Zone.State is derived
	hash  uint64 // digest of the zone's state
	// heard is the time at which the newest information that this node has about the zone was sent
	// from that zone.
	heard time.Time
	asked time.Time
}

// contact is a configured address in another zone, with the time at which it was last polled.
type contact struct {
	addr  string
	asked time.Time
}

// ZonesChanged is the effect that reports a change in a [ZoneTable]. Zones is the new list of other
// zones, and Gone lists the nodes that those zones have newly removed.
type ZonesChanged struct {
	Zones  []membership.Zone
	Events []membership.Event
	Gone   []membership.Node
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

// Zones returns the other zones, sorted by name, without those that have been shut down or
// forgotten. It returns nil if the node has never learned of another zone.
func (t *ZoneTable) Zones() []membership.Zone {
	if len(t.zones) == 0 {
		return nil
	}
	out := []membership.Zone{}
	for _, z := range t.zones {
		if !z.ended() {
			out = append(out, z.Zone)
		}
	}
	return out
}

// ended reports whether the zone was shut down or forgotten: it is unreachable, and all its
// remaining members were about to stop. Its state stays in the table and is still passed on, so
// that other nodes reach the same conclusion.
func (z *knownZone) ended() bool { return z.Unreachable && closing(z.state) }

// closing reports whether every member of s is about to stop: ReadyForShutdown, Leaving, Exiting or
// Down.
func closing(s State) bool {
	return !slices.ContainsFunc(s.members, func(m Member) bool { return m.Status < membership.ReadyForShutdown })
}

// SetView gives the table the current view of this node's own zone.
func (t *ZoneTable) SetView(now time.Time, v membership.View) {
	was := closing(t.own.State)
	t.own, t.ownHash = viewFrom(v), 0
	if !was && closing(t.own.State) && t.representsZone() {
		t.farewell, t.due = true, now // this node may stop before the other zones poll it again
	}
	if t.begun.IsZero() {
		t.begun, t.due = now, now
	}
}

// Next returns when the next [ZoneTable.Tick] is due. It returns the zero time if none is needed,
// which is always the case in a cluster without zones.
func (t *ZoneTable) Next() time.Time {
	if !t.active() {
		return time.Time{}
	}
	return t.due
}

// active reports whether this node must poll for the state of other zones: it is a member that
// isn't Down, and the cluster uses zones.
func (t *ZoneTable) active() bool {
	status := t.own.SelfMember().Status
	return status != membership.Removed && status != membership.Down && (t.cfg.Zone != "" || len(t.contacts)+len(t.zones)+len(t.zoneRelays) > 0)
}

// representsZone reports whether this node may report its zone's state to other nodes. It must have
// been Up, because a joining node's view may be incomplete, and it must not be Down.
func (t *ZoneTable) representsZone() bool {
	self := t.own.SelfMember()
	return self.UpNumber > 0 && self.Status != membership.Down
}

// Tick runs a polling round if one is due. It marks silent zones as unreachable, and returns the
// resulting effects and the requests to send.
func (t *ZoneTable) Tick(now time.Time) (out []Effect) {
	if !t.active() || now.Before(t.due) {
		return nil
	}
	t.due = now.Add(zoneAskEvery)
	var lost []membership.Event
	for i := range t.zones {
		if z := &t.zones[i]; !z.Unreachable && now.Sub(z.heard) >= zoneLostAfter {
			z.Unreachable = true
			lost = append(lost, membership.UnreachableZone{Zone: z.Name})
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
		for _, n := range Observers(z.View(), "") {
			out = append(out, Send{n, ZoneAnswer{t.cfg.Self, n, unasked, []ZoneReport{report}}})
		}
	}
	return out
}

// targets returns the nodes to send a [ZoneQuestion] to in this polling round.
func (t *ZoneTable) targets(now time.Time) []membership.Node {
	out := t.zoneRelays
	t.zoneRelays = nil
	inside := Observers(t.own.View, "")
	if i := slices.Index(inside, t.cfg.Self); i >= 0 {
		inside = slices.Delete(inside, i, i+1)
		out = append(out, t.crossZoneTargets(now)...)
	}
	if len(inside) > 0 {
		out = append(out, inside[t.cfg.Rand.IntN(len(inside))])
	}
	return out
}

// crossZoneTargets returns the nodes of other zones to poll in this round: one member of each known
// zone, and the configured addresses that belong to no reachable zone. These addresses and
// unreachable zones are polled only once per zoneSeekEvery.
func (t *ZoneTable) crossZoneTargets(now time.Time) (out []membership.Node) {
	answers := map[string]bool{}
	for i := range t.zones {
		z := &t.zones[i]
		v := z.View()
		who := Observers(v, "")
		if z.Unreachable || len(who) == 0 { // the zone's oldest members may have changed, so try any member
			who = nil
			for _, m := range v.Members() {
				who = append(who, m.Node)
			}
		}
		for _, m := range v.Members() {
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
			out = append(out, membership.Node{Addr: c.addr})
		}
	}
	return out
}

// marks returns a [ZoneMark] for each zone state that this node holds, including the state of its
// own zone.
func (t *ZoneTable) marks() []ZoneMark {
	out := []ZoneMark{{t.cfg.Zone, t.own.Created, t.valueHash()}}
	for _, z := range t.zones {
		out = append(out, ZoneMark{z.Name, z.state.Created, z.hash})
	}
	return out
}

func (t *ZoneTable) valueHash() uint64 {
	if t.ownHash == 0 {
		t.ownHash = t.own.digest()
	}
	return t.ownHash
}

// Asked handles the request q, and returns the effect that sends the reply. The reply includes the
// zone states that the sender doesn't have yet.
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
	capacity := maxMembers
	report := func(name string, silent time.Duration, s State, hash uint64) {
		if name == q.Zone {
			return
		}
		r := ZoneReport{Zone: name, Silent: silent, Created: s.Created}
		if !slices.Contains(q.Known, ZoneMark{name, s.Created, hash}) {
			capacity -= len(s.members)
			if capacity < 0 {
				return // the answer is full, so this state is left for a later one
			}
			r.State = s
		}
		a.Reports = append(a.Reports, r)
	}
	report(t.cfg.Zone, 0, t.own.State, t.valueHash())
	for _, z := range t.zones {
		report(z.Name, max(now.Sub(z.heard), 0), z.state, z.hash)
	}
	return []Effect{Send{q.From, a}}
}

// unasked is the value of ZoneAnswer.Sent in an unsolicited answer, with which a zone announces
// that it is shutting down.
const unasked = -1

// Told updates the table from the answer a, and returns the effects to carry out. It ignores an
// answer that arrives ten seconds or more after its request.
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
			// r.Silent is relative to the unknown time at which the answer was sent. Using the time
			// of the question instead can only make the news seem older than it is.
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

// learn updates the table from the report r about one zone, unless the table has newer information.
// heard is the time at which the report's information left that zone. The resulting events are
// added to change.
func (t *ZoneTable) learn(change *ZonesChanged, now, heard time.Time, r ZoneReport) {
	i, ok := slices.BinarySearchFunc(t.zones, r.Zone, func(z knownZone, name string) int { return cmp.Compare(z.Name, name) })
	switch {
	case !ok && (r.State.IsZero() || len(t.zones) >= maxZones):
		return
	case !ok:
		t.zones = slices.Insert(t.zones, i, knownZone{Zone: membership.Zone{Name: r.Zone, Unreachable: true}})
	}
	z := &t.zones[i]
	switch {
	case ok && r.Created == z.state.Created && (z.state.isForgotten() || r.State.isForgotten()):
		if !z.state.isForgotten() && z.Unreachable {
			z.replace(change, r.State)
		}
		return
	case ok && heard.Before(z.heard):
		return
	}
	alive := now.Sub(heard) < zoneLostAfter
	if ok && r.Created != z.state.Created && (!alive || now.Sub(z.heard) < zoneLostAfter || r.State.IsZero()) {
		return // accept a newly formed zone only once its predecessor has gone silent
	}
	if !r.State.IsZero() && !r.State.outdatedBy(z.state) {
		z.replace(change, r.State)
	}
	z.heard = heard
	if z.Unreachable && alive {
		z.Unreachable = false
		change.Events = append(change.Events, membership.ReachableZone{Zone: z.Name})
	}
}

// outdatedBy reports whether s is an older state of the same zone than o. That is the case if its
// vector clock is behind, if it contains a member that o has removed, or if it doesn't know yet of
// a member that has become Up in o.
func (s State) outdatedBy(o State) bool {
	return s.Created == o.Created && (s.clock.Compare(o.clock) == Before ||
		slices.ContainsFunc(o.tombs, func(t Tombstone) bool { return s.has(t.Node) }) ||
		slices.ContainsFunc(o.members, func(m Member) bool { return m.UpNumber > 0 && !s.has(m.Node) && !s.removed(m.Node, o) }))
}

// removed reports whether n, a member in the earlier state o, is known to be removed in s: it has
// a tombstone, or tombstones have been cleared since.
func (s State) removed(n membership.Node, o State) bool {
	return s.Created != o.Created || s.Buried(n) || s.Horizon > o.Horizon
}

// Forget declares all members of an unreachable zone permanently dead. The other nodes, in all
// zones, learn of it. If the zone is formed again, it counts as a new one.
func (t *ZoneTable) Forget(now time.Time, name string) []Effect {
	for i := range t.zones {
		if z := &t.zones[i]; z.Name == name && z.Unreachable && !z.ended() {
			var change ZonesChanged
			z.replace(&change, z.state.forgotten(now))
			change.Zones = t.Zones()
			return []Effect{change}
		}
	}
	return nil
}

// forgotten returns s with every member replaced by a tombstone. Older tombstones are dropped; the
// advanced Horizon tells receivers that those nodes are gone as well.
func (s State) forgotten(now time.Time) State {
	at := max(now.UnixNano(), s.Horizon+2)
	out := State{Created: s.Created, LastUp: s.LastUp, Horizon: at - 1, Closing: true}
	for _, m := range s.members {
		number, given := upNumberOf(m)
		out.tombs = append(out.tombs, Tombstone{m.Node, at, number, given})
	}
	return out
}

// isForgotten reports whether s was produced by [ZoneTable.Forget], which is the only source of
// non-zero states without members.
func (s State) isForgotten() bool { return !s.IsZero() && len(s.members) == 0 }

// replace makes s the state of the zone, and adds the resulting events and removed nodes to change.
func (z *knownZone) replace(change *ZonesChanged, s State) {
	before := z.state
	after := ViewOf(s, membership.Node{}).View
	for _, e := range Diff(z.View(), after) {
		change.Events = append(change.Events, membership.ZoneEvent{Zone: z.Name, Event: e})
	}
	for _, t := range s.tombs {
		// Report every new tombstone, even if this node never saw the removed node as a member.
		if !before.IsZero() && !before.Buried(t.Node) {
			change.Gone = append(change.Gone, t.Node)
		}
	}
	for _, m := range before.members {
		if m.UpNumber > 0 && !s.has(m.Node) && !s.Buried(m.Node) && s.removed(m.Node, before) {
			change.Gone = append(change.Gone, m.Node)
		}
	}
	z.State, z.state, z.hash = after.State, s, s.digest()
}
