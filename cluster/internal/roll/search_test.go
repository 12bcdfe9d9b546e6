package roll

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/cluster/membership"
)

// Commit 711a5b668 first wrote this format. Nodes of different releases share the record, so these
// values must never change.
func TestTheStoredFormatOfMembers(t *testing.T) {
	require.Equal(t, "troupe-members-e6744e2735dcb34c", ListOfMembers.Name("shop@10.0.0.1:2551"))
	w := listing()
	w.start("10.0.0.1:2551", members("10.0.0.1:2551", "[fd00::3]:2551"))
	stored := lease.Record{Version: 1, Owner: "[fd00::3]:2551#qglj! 10.0.0.1:2551#qglj", Token: 1, TTL: 5 * time.Second}
	require.Equal(t, stored, w.list)
	require.Equal(t, []listedMember{{nodeAt("[fd00::3]:2551"), false}, {nodeAt("10.0.0.1:2551"), true}}, decodeMembers(stored))
}

func TestDamagedMembersAreSkipped(t *testing.T) {
	require.Equal(t, []listedMember{{nodeAt("c:1"), true}}, decodeMembers(lease.Record{Owner: "! a:1! b#2 c:1#qglj d:1#0 e:1#1!!"}))
}

// abandoned returns a world in which back:1 and front:1, which has no store, were members. back:1
// no longer uses the database, and has deleted its entry if withdrawn is set.
func abandoned(withdrawn bool) *world {
	w := listing()
	back := w.start("back:1", members("back:1", "front:1"))
	if withdrawn {
		w.step(back, Ended{})
	}
	w.running = nil
	return w
}

func TestANodesWaitDependsOnWhatTheNetworkShows(t *testing.T) {
	const forEver = 60
	runs := func(addr string) Input { return Reached{Node: nodeAt(addr)} }
	refuses := func(addr string) Input { return Unreached{Addr: addr, Gone: true} }
	for name, c := range map[string]struct {
		withdrawn          bool
		back, front        Input
		seeds, withoutSeed float64 // the seconds until a cluster forms
	}{
		"all are silent":            {seeds: 5, withoutSeed: 15},
		"a member has no password":  {back: runs("back:1"), front: refuses("front:1"), seeds: forEver, withoutSeed: forEver},
		"a front end runs":          {withdrawn: true, front: runs("front:1"), seeds: forEver, withoutSeed: forEver},
		"a front end is silent":     {withdrawn: true, front: Unreached{Addr: "front:1"}, seeds: 5, withoutSeed: 5},
		"a front end has exited":    {withdrawn: true, front: refuses("front:1")},
		"a front end has restarted": {withdrawn: true, front: Reached{Node: membership.Node{Addr: "front:1", UID: 2}}},
	} {
		for discovers, seconds := range map[bool]float64{false: c.seeds, true: c.withoutSeed} {
			w := abandoned(c.withdrawn)
			w.discovers, w.network = discovers, map[string]Input{"front:1": c.front}
			if c.back != nil {
				w.network["back:1"] = c.back
			}
			a := w.start("a:1", alone)
			require.Equal(t, seconds, w.run(forEver*time.Second), "%s, discovery %v", name, discovers)
			require.Equal(t, seconds == forEver, a.OutOfTouch() != "", name)
			require.Empty(t, w.invited)
		}
	}
}

func TestAMemberThatWasRunningHasLongerToAnswer(t *testing.T) {
	for gone, seconds := range map[bool]float64{false: 15, true: 1} {
		w := abandoned(true)
		w.network = map[string]Input{"front:1": Reached{Node: nodeAt("front:1")}}
		w.start("a:1", alone)
		w.run(time.Minute)
		w.network["front:1"] = Unreached{Addr: "front:1", Gone: gone}
		require.InDelta(t, seconds, w.run(time.Minute), 1)
	}
}

func TestAMemberThatIsFoundDuringTheClaimPreventsForming(t *testing.T) {
	w := abandoned(true)
	w.network = map[string]Input{"front:1": Unreached{Addr: "front:1", Gone: true}}
	a := w.start("a:1")
	a.Step(w.now, alone)
	a.Step(w.now, Result{Record: w.record})
	mark := a.Step(w.now, Result{Record: w.list})
	a.Step(w.now, w.network["front:1"])
	w.network = nil
	w.carryOut(a, mark)
	a.Step(a.Next(), Tick{})
	w.now = w.now.Add(callEvery)
	a.Step(w.now, Result{Record: w.record})
	claim := a.Step(w.now, Result{Record: w.list})
	require.Equal(t, entryOf("a:1"), claim.(Write).Next.Owner)
	a.Step(w.now, Reached{Node: nodeAt("front:1")})
	w.carryOut(a, claim)
	require.False(t, w.formed)
}

func TestNobodyIsProbedWhileTheDatabaseSettlesTheMatter(t *testing.T) {
	w := listing()
	b := w.start("b:1", members("b:1"))
	a := w.start("a:1", alone)
	w.run(time.Minute)
	require.Equal(t, []string{"b:1"}, a.Answerers())
	w.step(b, Ended{})
	require.LessOrEqual(t, w.run(time.Minute), 1.0)
	require.Zero(t, w.probes)
}

func TestALargeClusterListsMembersOfEachKind(t *testing.T) {
	for _, size := range []struct{ back, front int }{{12, 3}, {60, 2}, {2, 30}} {
		w, view := listing(), Members{}
		for i := range size.back + size.front {
			m := membership.Member{Node: nodeAt(fmt.Sprintf("10.0.0.%d:2551", 100+i)), UpNumber: uint64(i + 1)}
			if i >= size.back {
				m.Roles = []string{"front"}
			}
			view.All = append(view.All, m)
		}
		for _, m := range view.All[:size.back] {
			w.start(m.Addr, view)
		}
		w.run(5 * time.Second)
		require.LessOrEqual(t, len(w.list.Owner), maxListBytes)
		list := decodeMembers(w.list)
		require.Contains(t, list, listedMember{view.All[0].Node, true})
		for _, m := range view.All[size.back:][:min(size.front, 10)] {
			require.Contains(t, list, listedMember{m.Node, false})
		}
	}
}

func TestAWithdrawnMemberIsNotTakenForOneWithoutAStore(t *testing.T) {
	w := listing()
	a, b := w.start("a:1", members("a:1", "b:1")), w.start("b:1", members("a:1", "b:1"))
	w.run(2 * time.Second)
	w.step(a, Ended{})
	w.run(2 * time.Second)
	w.step(b, Ended{})
	w.start("c:1", alone)
	require.True(t, w.formed)
}

func TestMembersRepairTheirList(t *testing.T) {
	w := listing()
	a := w.start("a:1", members("a:1"))
	outdated := w.list
	w.writeErr = errDown
	w.step(a, members("a:1", "front:1"))
	w.run(5 * time.Second)
	w.writeErr = nil
	w.run(time.Second)
	require.Len(t, decodeMembers(w.list), 2, "after an outage")
	w.list = outdated
	w.run(relistEvery + readEvery)
	require.Len(t, decodeMembers(w.list), 2, "after a restore")
}

func TestANodeThatJoinsDuringARoundKeepsTheList(t *testing.T) {
	w := abandoned(false)
	a := w.start("a:1")
	a.Step(w.now, alone)
	a.Step(w.now, Result{Record: w.record})
	a.Step(w.now, members("a:1", "back:1", "front:1"))
	require.Equal(t, Read{Roll}, a.Step(w.now, Result{Record: w.list}))
}

// A node can be admitted without learning of it. It then keeps running outside any cluster.
func TestANodeDoesNotWaitForAMemberThatWasNeverUp(t *testing.T) {
	w, view := listing(), members("back:1")
	view.All = append(view.All, membership.Member{Node: nodeAt("late:1"), Status: membership.Joining})
	w.start("back:1", view)
	w.running = nil
	w.network = map[string]Input{"back:1": Unreached{Addr: "back:1", Gone: true}, "late:1": Reached{Node: nodeAt("late:1")}}
	w.start("a:1", alone)
	require.Equal(t, CallFor.Seconds(), w.run(time.Minute))
}
