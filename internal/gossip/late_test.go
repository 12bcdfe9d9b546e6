package gossip

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster/membership"
)

// memberWith returns the core of a member that has this state.
func memberWith(t *testing.T, s State, self string) *Core {
	t.Helper()
	c, err := New(membership.Config{Self: node(self), Cluster: "test", Rand: rand.New(rand.NewPCG(1, 1))})
	require.NoError(t, err)
	c.adopt(s)
	return c
}

var noon = time.Unix(1_700_000_000, 0)

// Messages that were meant for a dead process, or sent by one that has been declared dead, may
// arrive much later.
func TestOnlyMembersThatCountCanEndANode(t *testing.T) {
	a, b := node("a"), node("b")
	former := membership.Node{Addr: a.Addr, UID: a.UID - 1}
	for _, c := range []struct {
		title, state string
		in           Input
		ends         bool
	}{
		{"removed by a member", "a:up* b:up*", Received{Farewell{b, a, 7}}, true},
		{"removed by one that is down here", "a:up* b:down*", Received{Farewell{b, a, 7}}, false},
		{"the former process at this address was removed", "a:up* b:up*", Received{Farewell{b, former, 7}}, false},
		{"another cluster removed it", "a:up* b:up*", Received{Farewell{b, a, 8}}, false},
		{"quarantined by a member", "a:up* b:up*", QuarantinedBy{b}, true},
		{"quarantined by one that is down here", "a:up* b:down*", QuarantinedBy{b}, false},
	} {
		core := memberWith(t, parse(t, c.state), "a")
		core.Step(noon, c.in)
		require.Equal(t, c.ends, core.Ended(), c.title)
	}
}

// A member may confirm a state before this node has received it. That confirmation must not count for
// any other state.
func TestConfirmationsThatComeEarlyCountForTheirValueOnly(t *testing.T) {
	a, b, c := node("a"), node("b"), node("c")
	s := parse(t, "a:up* b:up* c:up* d:up*")
	next := s.changedBy(b)
	confirms := func(core *Core, from membership.Node, value uint64) {
		core.Step(noon, Received{Seen{From: from, To: a, Created: 7, Value: value}})
	}
	sees := func(core *Core) string { return nodeNames(core.current().SeenBy()) }

	core := memberWith(t, s, "a")
	confirms(core, c, next.digest())
	core.Step(noon, Received{Gossip{b, a, next}})
	require.Equal(t, "abc", sees(core))

	core = memberWith(t, s, "a")
	confirms(core, c, next.digest()+1)
	core.Step(noon, Received{Gossip{b, a, next}})
	require.Equal(t, "ab", sees(core), "c has confirmed another value")

	core = memberWith(t, s, "a")
	confirms(core, node("d"), next.digest())
	confirms(core, c, next.digest()+1)
	core.Step(noon, Received{Gossip{b, a, next}})
	require.NotContains(t, sees(core), "c", "d and c have confirmed different values")
}

func TestTheFailureDetectorMayBeLateWithItsNews(t *testing.T) {
	core := memberWith(t, parse(t, "a:up* b:up*"), "a")
	core.Step(noon, Observed{Unreachable: []membership.Node{node("c")}})
	require.Empty(t, core.current().Reachability().Records(), "c is no member")
	checkInvariants(t, core.state)
}

// A member that leaves closes its connections before it is removed.
func TestClosedConnectionsOfAMemberThatLeavesAreNotItsDeath(t *testing.T) {
	for members, want := range map[string]membership.ReachStatus{
		"a:up* b:exiting* c:up": membership.Reachable, "a:up* b:leaving* c:up": membership.Terminated, "a:up* b:up* c:up": membership.Terminated,
	} {
		core := memberWith(t, parse(t, members), "a")
		core.Step(noon, Quarantined{node("b")})
		require.Equal(t, want, core.current().Reachability().Status(node("a"), node("b")), members)
	}
}

func TestAnAddressBelongsToTheIncarnationThatIsNotDown(t *testing.T) {
	for _, dead := range []uint64{1, 2, 3} {
		s := State{Created: 7}
		for uid := range uint64(3) {
			m := Member{Node: membership.Node{Addr: "a:1", UID: uid + 1}, Status: membership.Down}
			if m.UID == dead%3+1 {
				m.Status = membership.Up
			}
			s = s.with(m)
		}
		found, ok := s.At("a:1")
		require.True(t, ok)
		require.Equal(t, membership.Up, found.Status)
	}
}

// A member that hasn't seen a removal could otherwise bring the removed member back.
func TestTombstonesAreKeptUntilAllMembersHaveSeenThem(t *testing.T) {
	for members, want := range map[string]int{
		"a:up* b:up* c:joining":    1,
		"a:up* b:up c:up*":         1,
		"a:up* b:up* c:up*|a-b":    1,
		"a:up* b:up* c:up*":        0,
		"a:up* b:up* c:weaklyup":   1,
		"a:up* b:up* c:down*":      0,
		"a:joining* b:up* c:up*":   1, // a doesn't lead
		"a:up* b:leaving* c:down*": 1, // first b becomes exiting, which c hasn't seen
	} {
		s := parse(t, members)
		s.tombs = []Tombstone{{Node: node("x"), At: noon.UnixNano()}}
		core := memberWith(t, s, "a")
		core.Step(noon.Add(core.cfg.TombstoneAfter-1), Tick{})
		require.Len(t, core.current().Tombstones(), 1, members)
		core.Step(noon.Add(core.cfg.TombstoneAfter), Tick{})
		require.Len(t, core.current().Tombstones(), want, members)
	}
}

// A node asks to join while its dead predecessor at the same address is still a member. By the time the
// predecessor is removed, the node may have given up, or may have joined through another member and
// been removed itself.
func TestANodeThatWaitedForItsAddressIsAdmittedOnlyWhileItAsks(t *testing.T) {
	a, b, c := node("a"), node("b"), node("c")
	next := membership.Node{Addr: b.Addr, UID: b.UID + 1}
	asked := func() *Core {
		core := memberWith(t, parse(t, "a:up* b:up* c:up*"), "a")
		core.Step(noon, Received{Join{From: next, Cluster: "test"}})
		require.True(t, core.current().has(b), "c hasn't seen that it is dead")
		return core
	}
	for after, want := range map[time.Duration]bool{pendingFor: true, pendingFor + 1: false} {
		core := asked()
		core.Step(noon.Add(after), Received{Seen{From: c, To: a, Created: 7, Value: core.valueHash()}})
		require.False(t, core.current().has(b))
		require.Equal(t, want, core.current().has(next), "after %v", after)
	}
	core := asked()
	again := membership.Node{Addr: next.Addr, UID: next.UID + 1}
	core.Step(noon, Received{Join{From: again, Cluster: "test"}}) // it has restarted once more
	core.Step(noon, Received{Seen{From: c, To: a, Created: 7, Value: core.valueHash()}})
	require.False(t, core.current().has(next))
	require.True(t, core.current().has(again))

	core = asked()
	gone := core.state.without(b, noon.UnixNano()).with(Member{Node: next, Status: membership.Joining}).without(next, noon.UnixNano()).changedBy(c)
	core.Step(noon, Received{Gossip{c, a, gone}})
	require.False(t, core.current().has(b))
	require.False(t, core.current().has(next), "it was a member, and was removed")
}

func TestASeedThatIsAboutToJoinDoesNotSayThatItIsInNoCluster(t *testing.T) {
	a, b, c := node("a"), node("b"), node("c")
	core, err := New(membership.Config{Self: b, Seeds: []string{a.Addr, b.Addr}, Cluster: "test", Rand: rand.New(rand.NewPCG(1, 1))})
	require.NoError(t, err)
	answers := func() (n int) {
		for _, e := range core.Step(noon, Received{InitJoin{From: a, Cluster: "test", First: true}}) {
			if s, ok := e.(Send); ok && s.To == a {
				require.IsType(t, InitJoinNack{}, s.Message)
				n++
			}
		}
		return n
	}
	core.Step(noon, Start{})
	require.Equal(t, 1, answers())
	core.Step(noon, Received{InitJoinAck{From: c, Cluster: "test"}})
	require.Zero(t, answers(), "a would form a second cluster")
}

func TestAClusterIsFormedOnFreshAnswersOnly(t *testing.T) {
	a, b, c := node("a"), node("b"), node("c")
	core, err := New(membership.Config{Self: a, Seeds: []string{a.Addr, b.Addr, c.Addr}, Cluster: "test", Rand: rand.New(rand.NewPCG(1, 1))})
	require.NoError(t, err)
	core.Step(noon, Start{})
	heard := noon.Add(core.cfg.ListenFor)
	core.Step(heard, Received{InitJoinNack{From: b}})
	core.Step(heard.Add(3*core.cfg.AskEvery+1), Received{InitJoinNack{From: c}})
	require.False(t, core.joined(), "b may be in a cluster by now")
	core.Step(heard.Add(3*core.cfg.AskEvery+1), Received{InitJoinNack{From: b}})
	require.True(t, core.joined())
}

// Two seeds of three are enough if they have been saying for long enough that they are in no cluster.
// Otherwise a seed of a cluster on the other side of a partition may not have been asked yet.
func TestAWaitForTheOtherSeedsBeginsAnewAfterASilence(t *testing.T) {
	a, b := node("a"), node("b")
	core, err := New(membership.Config{Self: a, Seeds: []string{a.Addr, b.Addr, node("c").Addr}, FormQuorum: 2, Cluster: "test", Rand: rand.New(rand.NewPCG(1, 1))})
	require.NoError(t, err)
	core.Step(noon, Start{})
	say := func(after time.Duration) bool {
		core.Step(noon.Add(after), Received{InitJoinNack{From: b}})
		return core.joined()
	}
	require.False(t, say(time.Second))
	core.Step(noon.Add(5*time.Second), Tick{}) // b has been silent for too long
	require.False(t, say(10*time.Second))
	require.False(t, say(11*time.Second))
	require.True(t, say(12*time.Second))
}

// A node was cut off while it was removed, and for so long that its tombstone was cleared. This member
// knows every change of other members that the node knows, and so concludes that the node has been
// removed since.
func TestANodeThatWasRemovedLongAgoIsTold(t *testing.T) {
	a, b, x := node("a"), node("b"), node("x")
	then := parse(t, "a:up* b:up* x:up*").changedBy(a).changedBy(b)
	core := memberWith(t, then.without(x, 5).changedBy(a).cleared(5), "a")
	out := core.Step(noon, Received{Gossip{x, a, then.changedBy(x)}})
	require.Contains(t, out, Send{x, Farewell{a, x, 7}})
	require.False(t, core.current().has(x))
}

func TestEachProcessAtAnAddressIsInvited(t *testing.T) {
	core := memberWith(t, parse(t, "a:up* b:up*"), "a")
	invited := func(after time.Duration, uid uint64) bool {
		core.now, core.out = noon.Add(after), nil
		core.invite(membership.Node{Addr: "x:1", UID: uid})
		return len(core.out) > 0
	}
	require.True(t, invited(0, 1))
	require.False(t, invited(time.Second, 1))
	require.True(t, invited(2*time.Second, 2), "it has restarted")
	require.False(t, invited(3*time.Second, 2))
	require.True(t, invited(2*time.Second+inviteEvery, 2))
}

func TestOnlyAClusterThatIsYoungItselfGivesWayAtOnce(t *testing.T) {
	for _, c := range []struct {
		own, other time.Duration // the ages of the two clusters
		mustYield  bool
	}{{time.Second, time.Hour, true}, {time.Second, 2 * time.Second, true}, {time.Hour, 2 * time.Hour, false}, {2 * time.Second, time.Second, false}} {
		s := parse(t, "a:up*")
		s.Created = noon.Add(-c.own).UnixNano()
		core := memberWith(t, s, "a")
		core.now = noon
		other := noon.Add(-c.other).UnixNano()
		core.learnOtherCluster(node("z"), other)
		require.Equal(t, c.mustYield, core.mustYield(Invite{Created: other}), "%+v", c)
	}
}

// Gossip from before a removal may still be on its way for a while.
func TestATombstoneIsNotClearedWithOlderOnes(t *testing.T) {
	s := parse(t, "a:up* b:up*")
	core := memberWith(t, s, "a")
	last := noon.Add(core.cfg.TombstoneAfter)
	s.tombs = []Tombstone{{Node: node("x"), At: noon.UnixNano()}, {Node: node("y"), At: last.Add(-time.Minute).UnixNano()}}
	core.adopt(s)
	core.Step(last, Tick{})
	require.False(t, core.current().Buried(node("x")))
	require.True(t, core.current().Buried(node("y")))
}

// A node was admitted, missed its Welcome, and has been downed or removed. No member answers its
// heartbeats, so it never gets as far as sending another Join.
func TestAJoinerThatWasRemovedLearnsThatFromItsSeed(t *testing.T) {
	a, x := node("a"), node("x")
	for _, state := range []State{parse(t, "a:up* x:joining").without(x, noon.UnixNano()), parse(t, "a:up* b:up x:down")} {
		member := memberWith(t, state, "a")
		joiner, err := New(membership.Config{Self: x, Seeds: []string{a.Addr}, Cluster: "test", Rand: rand.New(rand.NewPCG(1, 1))})
		require.NoError(t, err)
		joiner.Step(noon, Start{})
		for _, e := range member.Step(noon, Received{InitJoin{From: x, Cluster: "test", Settings: joiner.cfg.Settings}}) {
			if answer, ok := e.(Send); ok {
				joiner.Step(noon, Received{answer.Message})
			}
		}
		require.True(t, joiner.Ended())
	}
}

func TestAJoinerThatAwaitsAdmissionEndsItsPredecessor(t *testing.T) {
	old := node("x")
	core := memberWith(t, parse(t, "a:up* b:up* x:up*"), "a")
	core.Step(noon, Deferred{Join{From: membership.Node{Addr: old.Addr, UID: old.UID + 1}, Cluster: "test"}})
	require.Equal(t, membership.Terminated, core.current().Reachability().Worst(old))
}
