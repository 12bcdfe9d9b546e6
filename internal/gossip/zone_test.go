package gossip

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/testing/short"
)

// zoned is the part of a simulated node that knows of other zones.
type zoned struct {
	table *ZoneTable
	zones []membership.Zone
	said  []string // its events about other zones
	tick  time.Time
}

// placeInZone gives a node its zone. The first letter of its name is that of the zone.
func (w *world) placeInZone(n *simNode, cfg *membership.Config) {
	zone, contacts := w.zone(cfg.Self.Addr)
	cfg.Cluster += "." + zone
	tcfg := ZoneConfig{Self: cfg.Self, Zone: zone, Contacts: contacts, Rand: rand.New(rand.NewPCG(w.seed, w.rand.Uint64()))}
	require.NoError(w.t, tcfg.Validate())
	n.table = NewZoneTable(tcfg)
}

func (w *world) stepZones(n *simNode, effects []Effect) {
	if !n.alive || n.ended != nil {
		return
	}
	for _, e := range effects {
		switch e := e.(type) {
		case Send:
			w.post(n, e)
		case ZonesChanged:
			n.zones = e.Zones
			for _, ev := range e.Events {
				n.zoned.said = append(n.zoned.said, ev.String())
			}
			for _, gone := range e.Gone {
				other := w.nodes[gone.Addr]
				require.False(w.t, other.node == gone && other.alive && other.ended == nil && w.counts(other),
					"seed %d: %v counts %v as gone, which its zone has", w.seed, n.node, gone)
			}
			for _, z := range e.Zones {
				checkInvariants(w.t, StateOf(z.State))
			}
		}
	}
	if next := n.table.Next(); !next.IsZero() && !next.Equal(n.zoned.tick) {
		n.zoned.tick = next
		w.after(max(next.Sub(w.now), 0), func() {
			if next.Equal(n.zoned.tick) {
				n.zoned.tick = time.Time{}
				w.stepZones(n, n.table.Tick(w.now))
			}
		})
	}
}

// counts reports whether all living nodes of n's zone have n as a member.
func (w *world) counts(n *simNode) bool {
	for _, o := range w.nodes {
		if o.alive && o.ended == nil && o.node.Addr[0] == n.node.Addr[0] && !o.core.state.has(n.node) {
			return false
		}
	}
	return true
}

var threeZones = map[string][]string{"eu": {"e1", "e2", "e3"}, "us": {"u1", "u2", "u3"}, "ap": {"a1", "a2", "a3"}}

var zoneNames = []string{"ap", "eu", "us"}

// newZones starts three zones of three nodes. Only "eu" knows addresses: one of "us", and one
// of "ap".
func newZones(t testing.TB, seed uint64) *world {
	w := newWorld(t, seed)
	w.zone = func(addr string) (string, []string) {
		for _, z := range zoneNames {
			if z[0] == addr[0] {
				if z == "eu" {
					return z, []string{"u2:2551", "a3:2551"}
				}
				return z, nil
			}
		}
		panic(addr)
	}
	for _, z := range zoneNames {
		for _, name := range threeZones[z] {
			w.start(name, threeZones[z]...)
		}
	}
	return w
}

// acquainted reports whether each zone has all its members, and all nodes have the same view of it.
func (w *world) acquainted() bool {
	for _, z := range zoneNames {
		if !w.allUp(threeZones[z]...)() {
			return false
		}
		for _, n := range w.nodes {
			if n.node.Addr[0] == z[0] {
				continue
			}
			i := slices.IndexFunc(n.zones, func(k membership.Zone) bool { return k.Name == z })
			if i < 0 || n.zones[i].Unreachable || !slices.EqualFunc(StateOf(n.zones[i].State).members, w.nodes[addrOf(threeZones[z][0])].core.state.members, sameMember) {
				return false
			}
		}
	}
	return true
}

func others(zone string) (names []string) {
	for _, z := range zoneNames {
		if z != zone {
			names = append(names, threeZones[z]...)
		}
	}
	return names
}

func TestZonesFindEachOther(t *testing.T) {
	for seed := uint64(1); seed <= 10; seed++ {
		w := newZones(t, seed)
		w.until("acquaintance", 20*time.Second, w.acquainted)
		require.Len(t, w.formed, 3, "each zone has a stamp of its own, and so epochs of its own")
		u1 := w.nodes["u1:2551"]
		require.Contains(t, u1.zoned.said, "reachable zone ap")
		require.Contains(t, u1.zoned.said, fmt.Sprintf("zone ap: up %v", w.nodes["a2:2551"].node))
		v := u1.core.current().WithZones("us", u1.zones)
		ap, ok := v.InZone("ap")
		require.True(t, ok)
		leader, _ := ap.Leader()
		require.Equal(t, "a1:2551", leader.Addr)
		require.Equal(t, uint64(1), ap.ByAge("")[0].UpNumber)
		_, ok = v.InZone("mars")
		require.False(t, ok)
	}
}

// A zone keeps working while it is cut off: one member dies and is declared dead, and another joins. No
// node elsewhere is declared dead, and both sides catch up soon after the cut heals.
func TestAZoneKeepsWorkingWhileItIsCutOff(t *testing.T) {
	for seed := uint64(1); seed <= uint64(short.Count(4)); seed++ {
		w := newZones(t, seed)
		w.until("acquaintance", 20*time.Second, w.acquainted)
		w.cut(true, threeZones["eu"], others("eu"))
		e1, old := w.nodes["e1:2551"], w.nodes["e2:2551"]
		old.alive = false
		w.run(5 * time.Second)
		w.step(e1, DownNodes{[]membership.Node{old.node}})
		w.run(15 * time.Second)
		require.Contains(t, e1.zoned.said, "unreachable zone us")
		require.True(t, w.allUp("e1", "e3")(), "the zone goes on: %v", w)
		require.True(t, w.allUp(threeZones["us"]...)() && w.allUp(threeZones["ap"]...)(), "and so do the others")
		w.start("e2", threeZones["eu"]...)
		w.until("a whole zone", 10*time.Second, w.allUp(threeZones["eu"]...))
		if seed == 1 {
			w.run(11 * time.Minute) // tombstones are cleared meanwhile
		}
		w.cut(false, threeZones["eu"], others("eu"))
		w.until("acquaintance again", 20*time.Second, w.acquainted)
		require.Contains(t, w.nodes["u3:2551"].zoned.said, fmt.Sprintf("zone eu: removed %v (was up)", old.node))
	}
}

// All nodes of a zone stop, and then form it again. The other zones accept the new cluster as that
// zone.
func TestAZoneStartsAgain(t *testing.T) {
	for seed := uint64(1); seed <= 5; seed++ {
		w := newZones(t, seed)
		w.until("acquaintance", 20*time.Second, w.acquainted)
		for _, name := range threeZones["ap"] {
			w.nodes[addrOf(name)].alive = false
		}
		w.run(time.Duration(seed) * 2 * time.Second)
		for _, name := range threeZones["ap"] {
			w.start(name, threeZones["ap"]...)
		}
		w.until("acquaintance again", 40*time.Second, w.acquainted)
	}
}

// A zone that was shut down is forgotten, until it is formed again. One whose nodes have crashed
// stays unreachable.
func TestAZoneIsShutDown(t *testing.T) {
	for seed := uint64(1); seed <= 5; seed++ {
		w := newZones(t, seed)
		w.until("acquaintance", 20*time.Second, w.acquainted)
		for _, name := range threeZones["us"] {
			n := w.nodes[addrOf(name)]
			w.step(n, Leave{n.node.Addr})
		}
		for _, name := range threeZones["us"] {
			w.until("the end of "+name, time.Minute, w.ended(w.nodes[addrOf(name)]))
			w.nodes[addrOf(name)].alive = false
		}
		for _, name := range threeZones["ap"] {
			w.nodes[addrOf(name)].alive = false
		}
		w.run(15 * time.Second)
		for _, name := range threeZones["eu"] {
			zones := w.nodes[addrOf(name)].zones
			require.Len(t, zones, 1, "seed %d", seed)
			require.Equal(t, "ap", zones[0].Name)
			require.True(t, zones[0].Unreachable)
		}
		for _, name := range slices.Concat(threeZones["us"], threeZones["ap"]) {
			w.start(name, threeZones[map[byte]string{'u': "us", 'a': "ap"}[name[0]]]...)
		}
		w.until("acquaintance again", 40*time.Second, w.acquainted)
	}
}

// All nodes of a zone crash, and an operator reports that to one node of another zone. All other nodes
// forget the zone as well, until it is formed again.
func TestAZoneIsForgotten(t *testing.T) {
	for seed := uint64(1); seed <= uint64(short.Count(10)); seed++ {
		w := newZones(t, seed)
		w.until("acquaintance", 20*time.Second, w.acquainted)
		e2 := w.nodes["e2:2551"]
		require.Empty(t, e2.table.Forget(w.now, "ap"), "it can be reached")
		last := w.nodes["a2:2551"].node
		for _, name := range threeZones["ap"] {
			w.nodes[addrOf(name)].alive = false
		}
		w.run(15 * time.Second)
		require.Empty(t, e2.table.Forget(w.now, "mars"))
		w.stepZones(e2, e2.table.Forget(w.now, "ap"))
		require.Empty(t, e2.table.Forget(w.now, "ap"), "once is enough")
		w.run(time.Duration(2+w.rand.IntN(20)) * time.Second)
		for _, name := range others("ap") {
			n := w.nodes[addrOf(name)]
			require.Len(t, n.zones, 1, "seed %d: %s", seed, name)
			require.Contains(t, n.zoned.said, fmt.Sprintf("zone ap: removed %v (was up)", last))
		}
		if seed%2 == 0 { // a node that starts now learns that there was another zone
			w.nodes["u3:2551"].alive = false
			w.step(w.nodes["u1:2551"], DownNodes{[]membership.Node{w.nodes["u3:2551"].node}})
			w.run(time.Second)
			w.start("u3", threeZones["us"]...)
			w.until("a whole zone", 20*time.Second, w.allUp(threeZones["us"]...))
		}
		for _, name := range threeZones["ap"] {
			w.start(name, threeZones["ap"]...)
		}
		w.until("acquaintance again", 40*time.Second, w.acquainted)
	}
}

// Zones are cut off and meet again while their nodes die, leave and come back.
func TestZonesConvergeAfterRandomFaults(t *testing.T) {
	for seed := uint64(1); seed <= uint64(short.Count(12)); seed++ {
		w := newZones(t, seed)
		w.lost = w.rand.IntN(20)
		for range 12 {
			w.run(time.Duration(w.rand.IntN(8000)) * time.Millisecond)
			zone := zoneNames[w.rand.IntN(3)]
			name := threeZones[zone][1+w.rand.IntN(2)]
			first, n := w.nodes[addrOf(threeZones[zone][0])], w.nodes[addrOf(name)]
			switch w.rand.IntN(4) {
			case 0:
				w.cut(true, threeZones[zone], others(zone))
			case 1:
				w.cut(false, threeZones[zone], others(zone))
			case 2:
				n.alive = false
				w.step(first, DownNodes{[]membership.Node{n.node}})
			case 3:
				w.step(n, Leave{n.node.Addr})
			}
			n = w.nodes[addrOf(name)]
			if w.rand.IntN(2) == 0 && (!n.alive || n.ended != nil) {
				w.start(name, threeZones[zone]...)
			}
		}
		w.lost = 0
		w.run(5 * time.Second)
		for _, zone := range zoneNames {
			w.cut(false, threeZones[zone], others(zone))
			for _, name := range threeZones[zone] {
				if n := w.nodes[addrOf(name)]; !n.alive || n.ended != nil {
					w.start(name, threeZones[zone]...)
				}
			}
		}
		w.until("acquaintance", time.Minute, w.acquainted)
	}
}

// A cluster without zones sends nothing because of them.
func TestNoZonesCostNothing(t *testing.T) {
	n := membership.Node{Addr: "a:1", UID: 1}
	table := NewZoneTable(ZoneConfig{Self: n, Contacts: []string{"a:1"}, Rand: rand.New(rand.NewPCG(1, 1))})
	now := time.Unix(1_700_000_000, 0)
	table.SetView(now, ViewOf(Assemble(1, []Member{{Node: n, Status: membership.Up, UpNumber: 1}}), n).View)
	require.Zero(t, table.Next())
	require.Empty(t, table.Tick(now.Add(time.Hour)))
}

func TestReportsUpdateANodesViewOfAnotherZone(t *testing.T) {
	now := time.Unix(1_700_000_000, 0)
	self, x, y := membership.Node{Addr: "a:1", UID: 1}, membership.Node{Addr: "x:1", UID: 2}, membership.Node{Addr: "y:1", UID: 3}
	up := func(n membership.Node, number uint64) Member {
		return Member{Node: n, Status: membership.Up, UpNumber: number}
	}
	one := Assemble(5, []Member{up(x, 1)}).changedBy(x)
	both := one.with(up(y, 2)).changedBy(x)
	again := Assemble(9, []Member{up(y, 1)}).changedBy(y)
	type heard struct {
		after, silent time.Duration // when the report arrives, and how old it is then
		state         State
	}
	for _, c := range []struct {
		title  string
		heard  []heard
		want   State
		silent bool // the zone counts as unreachable
		gone   []membership.Node
	}{
		{"the first report", []heard{{0, 0, one}}, one, false, nil},
		{"one reported by others, long after the zone fell silent", []heard{{0, time.Minute, one}}, one, true, nil},
		{"a later one", []heard{{0, 0, one}, {time.Second, 0, both}}, both, false, nil},
		{"an older one from a member that is behind", []heard{{0, 0, both}, {time.Second, 0, one}}, both, false, nil},
		{"news from a member that is behind", []heard{{0, 0, both}, {time.Second, 0, one.with(Member{Node: membership.Node{Addr: "z:1", UID: 4}, Status: membership.Joining}).changedBy(x).changedBy(x)}}, both, false, nil},
		{"an older one reported by others", []heard{{0, 0, one}, {time.Second, 2 * time.Second, both}}, one, false, nil},
		{"a removal", []heard{{0, 0, both}, {time.Second, 0, both.without(y, 1).changedBy(x)}}, both.without(y, 1).changedBy(x), false, []membership.Node{y}},
		{"a removal, then news of a member that doesn't know it", []heard{{0, 0, both.without(y, 1).changedBy(x)}, {time.Second, 0, both.changedBy(y)}}, both.without(y, 1).changedBy(x), false, nil},
		{"a removal without a trace", []heard{{0, 0, both}, {time.Hour, 0, both.without(y, 1).cleared(1).changedBy(x)}}, both.without(y, 1).cleared(1).changedBy(x), false, []membership.Node{y}},
		{"a second cluster beside the first", []heard{{0, 0, one}, {time.Second, 0, again}}, one, false, nil},
		{"a second cluster after the first", []heard{{0, 0, one}, {11 * time.Second, 0, again}}, again, false, []membership.Node{x}},
		{"the first cluster again, reported by others", []heard{{0, 0, one}, {11 * time.Second, 0, again}, {22 * time.Second, 15 * time.Second, one}}, again, true, []membership.Node{x}},
		{"its end, by an operator's word", []heard{{0, 0, both}, {11 * time.Second, time.Minute, both.forgotten(now)}}, State{}, true, []membership.Node{x, y}},
		{"its end, although it can be reached", []heard{{0, 0, both}, {time.Second, 0, both.forgotten(now)}}, both, false, nil},
		{"its end, then a report of a node that doesn't know it", []heard{{0, 0, one}, {11 * time.Second, time.Minute, one.forgotten(now)}, {12 * time.Second, 9 * time.Second, one}}, State{}, true, []membership.Node{x}},
		{"its end, then a new one", []heard{{0, 0, one}, {11 * time.Second, time.Minute, one.forgotten(now)}, {12 * time.Second, 0, again}}, again, false, []membership.Node{x}},
	} {
		t.Run(c.title, func(t *testing.T) {
			table := NewZoneTable(ZoneConfig{Self: self, Zone: "eu", Rand: rand.New(rand.NewPCG(1, 1))})
			table.SetView(now, ViewOf(Assemble(1, []Member{up(self, 1)}), self).View)
			var gone []membership.Node
			for _, h := range c.heard {
				at := now.Add(h.after)
				table.Tick(at)
				for _, e := range table.Told(at, ZoneAnswer{x, self, h.after, []ZoneReport{{"us", h.silent, h.state.Created, h.state}}}) {
					gone = append(gone, e.(ZonesChanged).Gone...)
				}
			}
			zones := table.Zones()
			require.Equal(t, c.gone, gone)
			if c.want.IsZero() {
				require.Equal(t, []membership.Zone{}, zones)
				return
			}
			require.Len(t, zones, 1)
			require.True(t, StateOf(zones[0].State).equalValue(c.want), "%v", StateOf(zones[0].State).members)
			require.Equal(t, c.silent, zones[0].Unreachable)
		})
	}
}

func TestOnlyUpAndLeavingMembersSpeakForAZone(t *testing.T) {
	now := time.Unix(1_700_000_000, 0)
	self, x := membership.Node{Addr: "a:1", UID: 2}, membership.Node{Addr: "x:1", UID: 3}
	for status, want := range map[membership.Status]int{membership.Joining: 0, membership.WeaklyUp: 0, membership.Up: 1, membership.Leaving: 1, membership.Down: 0} {
		m := Member{Node: self, Status: status}
		if status != membership.Joining && status != membership.WeaklyUp {
			m.UpNumber = 1
		}
		table := NewZoneTable(ZoneConfig{Self: self, Zone: "eu", Rand: rand.New(rand.NewPCG(1, 1))})
		table.SetView(now, ViewOf(Assemble(1, []Member{m}), self).View)
		require.Len(t, table.Asked(now, ZoneQuestion{From: x, Zone: "us"}), want, "%v", status)
	}
}

// The answer is meant for an earlier process at this address, which may have asked long ago. A report
// that was fresh for that process may be stale now.
func TestAnAnswerAboutZonesIsForTheProcessThatHasAsked(t *testing.T) {
	now := time.Unix(1_700_000_000, 0)
	self, x := membership.Node{Addr: "a:1", UID: 2}, membership.Node{Addr: "x:1", UID: 3}
	table := NewZoneTable(ZoneConfig{Self: self, Zone: "eu", Rand: rand.New(rand.NewPCG(1, 1))})
	table.SetView(now, ViewOf(Assemble(1, []Member{{Node: self, Status: membership.Up, UpNumber: 1}}), self).View)
	us := Assemble(5, []Member{{Node: x, Status: membership.Up, UpNumber: 1}})
	answer := ZoneAnswer{x, membership.Node{Addr: self.Addr, UID: 1}, 0, []ZoneReport{{"us", 0, us.Created, us}}}
	require.Empty(t, table.Told(now, answer))
	require.Empty(t, table.Zones())
	answer.To = self
	require.NotEmpty(t, table.Told(now, answer))
}

// A zone is queried through its oldest members, but they may have been replaced while it was silent.
func TestAZoneThatIsSilentIsSoughtAtAllItsMembers(t *testing.T) {
	now := time.Unix(1_700_000_000, 0)
	self, x := membership.Node{Addr: "a:1", UID: 2}, membership.Node{Addr: "x:1", UID: 1}
	table := NewZoneTable(ZoneConfig{Self: self, Zone: "eu", Rand: rand.New(rand.NewPCG(1, 1))})
	table.SetView(now, ViewOf(Assemble(1, []Member{{Node: self, Status: membership.Up, UpNumber: 1}}), self).View)
	var members []Member
	for i := range uint64(9) {
		members = append(members, Member{Node: membership.Node{Addr: fmt.Sprintf("u%d:1", i), UID: i + 1}, Status: membership.Up, UpNumber: i + 1})
	}
	us := Assemble(5, members)
	require.NotEmpty(t, table.Told(now, ZoneAnswer{x, self, 0, []ZoneReport{{"us", 0, us.Created, us}}}))
	asked := map[membership.Node]bool{}
	for range 600 {
		now = now.Add(time.Second)
		for _, e := range table.Tick(now) {
			if s, ok := e.(Send); ok {
				asked[s.To] = true
			}
		}
	}
	require.Len(t, asked, len(members))
}

func TestZoneNamesWithBadCharactersOrOver63BytesAreRefused(t *testing.T) {
	for _, good := range []string{"", "eu-west_1", strings.Repeat("z", 63)} {
		require.NoError(t, ValidZone(good))
	}
	for _, bad := range []string{"eu.west", "eu west", "Köln", strings.Repeat("z", 64)} {
		require.ErrorContains(t, ValidZone(bad), "want at most 63 letters")
	}
}
