package roll

import (
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/cluster/membership"
)

// discovering is like listing, for nodes that use discovery through the database.
func discovering(addrs ...string) *world {
	w := listing(addrs...)
	w.discovers = true
	return w
}

var alone = Intent{Form: true, Alone: true}

// Commit 6af8023a first wrote this format. Nodes of different releases share the record, so these
// values must never change.
func TestTheStoredFormatOfCallers(t *testing.T) {
	require.Equal(t, "troupe-callers-e6744e2735dcb34c", ListOfCallers.Name("shop@10.0.0.1:2551"))
	w := discovering("10.0.0.1:2551")
	nodes := callers{{Addr: "10.0.0.2:2551", UID: 1234567}, {Addr: "[fd00::3]:2551", UID: math.MaxUint64}}
	for _, n := range nodes {
		w.step(New(n, true), form)
	}
	stored := lease.Record{Version: 2, Owner: "10.0.0.2:2551#qglj [fd00::3]:2551#3w5e11264sgsf", Token: 1, TTL: 5 * time.Second}
	require.Equal(t, stored, w.callers)
	require.Equal(t, nodes, decodeCallers(stored))
	require.Equal(t, "5zwv0k ?", w.record.Owner)
}

func TestDamagedCallersAreSkipped(t *testing.T) {
	require.Equal(t, callers{{Addr: "c:1", UID: 3}}, decodeCallers(lease.Record{Owner: "# a:1 b#2 :#1 c:1#3 d:1#!"}))
}

func TestANewcomersWaitWithoutAnAnswerDependsOnTheRoll(t *testing.T) {
	const forEver = 60
	for name, c := range map[string]struct {
		listed            []string
		readErr, writeErr error
		seconds           float64
	}{
		"an empty roll":         {},
		"its own entry":         {listed: []string{"a:1"}, seconds: 15},
		"a single replica":      {listed: []string{"b:1"}, seconds: 15},
		"no database":           {readErr: errDown, seconds: forEver},
		"read-only and empty":   {writeErr: errDown, seconds: forEver},
		"read-only with others": {listed: []string{"b:1"}, writeErr: errDown, seconds: forEver},
	} {
		w := discovering(c.listed...)
		w.readErr, w.writeErr = c.readErr, c.writeErr
		w.start("a:1", Bootstrap{Revoked: true}, alone) // bootstrap has no say in this mode
		require.Equal(t, c.seconds, w.run(forEver*time.Second), name)
	}
}

// While the database only serves reads, the newcomer sees its call, and the member can't remove it.
func TestTimeWithoutWritesIsNotSilence(t *testing.T) {
	for discovers, seconds := range map[bool]float64{false: 3, true: 14} {
		w := listing("b:1")
		w.discovers = discovers
		w.start("a:1", alone)
		w.start("c:1", alone)
		w.writeErr = errDown
		w.run(time.Minute)
		w.writeErr = nil
		require.InDelta(t, seconds, w.run(time.Minute), 1)
	}
}

func TestOnlyAMemberWithDiscoveryInvites(t *testing.T) {
	for _, discovers := range []bool{false, true} {
		w := listing()
		w.discovers = discovers
		w.start("b:1", members("b:1"))
		w.discovers = true
		a := w.start("a:1", alone)
		w.run(time.Minute)
		require.Equal(t, Refused, a.State())
		require.Equal(t, discovers, slices.Contains(w.invited, "a:1"))
	}
}

func TestMoreCallersThanFitAreAllInvited(t *testing.T) {
	w := discovering()
	w.start("b:1", members("b:1"))
	waiting := map[string]*Core{}
	for i := range 50 {
		addr := fmt.Sprintf("[2001:db8:1234:5678:9abc:def0:1234:%x]:2551", 0x1000+i)
		waiting[addr] = w.start(addr, alone)
	}
	for range 100 {
		w.run(50 * time.Millisecond)
		require.LessOrEqual(t, len(w.callers.Owner), 300)
		for _, addr := range w.invited {
			w.step(waiting[addr], Intent{}) // an invited node no longer wants to form a cluster
		}
	}
	slices.Sort(w.invited)
	require.Len(t, slices.Compact(w.invited), 50)
	require.Empty(t, w.callers.Owner, "no address stays in the database")
}

func TestACopiedCallerIsNeverInvited(t *testing.T) {
	for _, listed := range [][]string{nil, {"production:1"}} {
		w := discovering(listed...)
		w.callers = callers{membership.Node{Addr: "production:2", UID: 7}}.after(lease.Record{})
		staging := w.start("staging:1", alone)
		w.run(time.Minute)
		require.True(t, w.formed)
		w.formed = false
		w.step(staging, members("staging:1"))
		w.start("staging:2", alone)
		w.run(time.Second)
		require.Equal(t, []string{"staging:2"}, w.invited)
	}
}

func TestMembersWithDiscoveryOnlyReadWhileNobodyCalls(t *testing.T) {
	w, all := discovering(), addresses(50)
	for _, addr := range all {
		w.start(addr, members(all...))
	}
	w.run(time.Minute)
	require.Equal(t, 40, w.writes)
}

func TestTwoClustersOnOneRollInviteEachOther(t *testing.T) {
	w := discovering()
	w.start("old:1", members("old:1"))
	w.run(2 * time.Second)
	w.record = content{entries: []string{entryOf("new:1")}}.after(w.record) // a claim while old:1 was paused
	w.start("new:1", members("new:1"))
	w.run(2 * time.Second)
	require.Equal(t, []string{"old:1"}, w.invited)

	// An invitation can be lost, and an established cluster yields only after repeated contact.
	w.invited = nil
	w.run(35 * time.Second)
	require.NotEmpty(t, w.invited)
}

func TestAMemberThatJoinedThroughSeedsInvitesNoCopiedCaller(t *testing.T) {
	// The node may call first, if its seeds are slow to answer.
	for _, before := range []Intent{{}, {Alone: true}, form} {
		w := discovering("staging:1")
		w.callers = callers{membership.Node{Addr: "production:2", UID: 7}}.after(lease.Record{})
		w.start("staging:1", before, members("staging:1"))
		w.run(2 * time.Second)
		w.start("staging:2", alone)
		w.run(time.Second)
		require.Equal(t, []string{"staging:2"}, w.invited)
	}
}

func TestAMemberWithoutDiscoveryDoesNotAlwaysAnswerFirst(t *testing.T) {
	w := listing()
	w.start("b:1", members("b:1", "c:1"))
	w.run(200 * time.Millisecond)
	w.discovers = true
	w.start("c:1", members("b:1", "c:1"))
	w.run(5500 * time.Millisecond)
	w.start("a:1", alone)
	w.run(12 * time.Second)
	require.Contains(t, w.invited, "a:1")
}

func TestAStrayLetsARestartingClusterComeFirst(t *testing.T) {
	for answeredFor, seconds := range map[time.Duration]float64{2 * time.Second: 0, 20 * time.Second: 15} {
		w := discovering()
		member := w.start("b:1", members("b:1"))
		w.start("stray:1", alone)
		w.run(answeredFor)
		w.step(member, Ended{})
		require.InDelta(t, seconds+1, w.run(time.Minute), 1.1)
	}
}

func TestMembersHaveTimeToRestoreARollThatAnOutageHasLost(t *testing.T) {
	w := discovering()
	w.start("b:1", members("b:1"))
	w.readErr = errDown
	w.run(500 * time.Millisecond)
	w.start("a:1", alone)
	w.run(9600 * time.Millisecond) // the newcomer is the next to read
	w.record, w.readErr = lease.Record{}, nil
	w.run(time.Minute)
	require.False(t, w.formed)
}

func TestANodeThatIsInvitedButNeverJoinsAsksForInvitationsLessOften(t *testing.T) {
	w := discovering()
	w.start("b:1", members("b:1"))
	w.start("stray:1", alone)
	w.run(time.Minute)
	w.invited = nil
	w.run(time.Minute)
	require.InDelta(t, 20, len(w.invited), 2)
}

func TestTheLastMemberLeavesTheEntryOfANodeThatItHasJustDowned(t *testing.T) {
	w := discovering("a:1", "downed:1", "left:1")
	a := w.start("a:1", members("a:1", "downed:1", "left:1"), Members{All: members("a:1").All, Downed: []string{"downed:1"}})
	w.run(5 * time.Second)
	w.step(a, Ended{})
	require.Equal(t, entryOf("downed:1"), w.record.Owner)
}
