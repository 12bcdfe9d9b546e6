package removal

import (
	"encoding/hex"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/codec"
)

const (
	ms  = time.Millisecond
	sec = time.Second
	// stopsWithin is the time from the last answered heartbeat to the end of the margin, with the defaults.
	stopsWithin = 10750 * ms
)

var (
	start   = time.Unix(1000, 0)
	a, b, x = membership.Node{Addr: "a:1", UID: 1}, membership.Node{Addr: "b:1", UID: 2}, membership.Node{Addr: "x:1", UID: 3}
	y       = membership.Node{Addr: "y:1", UID: 4}
)

// bench is a fixture around the Guard of one node in a cluster of a, b and x.
type bench struct {
	*Guard
	heard     map[membership.Node]time.Time // this node's last answers
	others    []membership.Member           // further members of the next view
	retained  []membership.Node
	sent      []Send
	abandoned bool
	diverged  bool
}

func newBench(self membership.Node) *bench {
	n := newcomer(self)
	n.see(0, membership.Up)
	return n
}

// newcomer returns a bench that has seen no view yet.
func newcomer(self membership.Node) *bench {
	n := &bench{heard: map[membership.Node]time.Time{}}
	n.Guard = New(Settings{
		Self: self, Pause: 3 * sec, Skew: 2475 * ms, Margin: 2750 * ms, AnswerWithin: sec,
		LastHeartbeat: func(of membership.Node) time.Time { return n.heard[of] },
		HasEnded:      func(membership.Node) bool { return false },
		Converged:     func() bool { return !n.diverged },
	})
	return n
}

func (n *bench) step(at time.Duration, in Input) {
	n.sent = nil
	for _, e := range n.Step(start.Add(at), in) {
		switch e := e.(type) {
		case Retain:
			n.retained = e.Nodes
		case Abandoned:
			n.abandoned = true
		case Send:
			n.sent = append(n.sent, e)
		}
	}
}

// see gives the guard a view with the status of x and the reports.
func (n *bench) see(at time.Duration, status membership.Status, reports ...[2]membership.Node) {
	members := []membership.Member{{Node: a, Status: membership.Up, UpNumber: 1}, {Node: b, Status: membership.Up, UpNumber: 2}}
	if status != membership.Removed {
		members = append(members, membership.Member{Node: x, Status: status, UpNumber: 3})
	}
	n.step(at, ViewChanged{membership.ViewOf(membership.Assemble(1, append(members, n.others...), reports...), n.Self)})
}

func (n *bench) retains(node membership.Node) bool { return slices.Contains(n.retained, node) }

// downedAt returns a leader that has reported x at 4 s, and sees x Down at the time.
func downedAt(t *testing.T, at time.Duration) *bench {
	n := newBench(a)
	n.see(4*sec, membership.Up, [2]membership.Node{a, x})
	require.True(t, n.retains(x), "the leader may down and remove a member in one step")
	n.see(at, membership.Down, [2]membership.Node{a, x})
	require.Equal(t, []Send{{b, Query{a, x}}}, n.sent)
	require.True(t, n.retains(x))
	return n
}

func TestTheRemovalWaitsForTheLastContact(t *testing.T) {
	for _, c := range []struct {
		title                string
		down, heard, removal time.Duration
	}{
		{"a crash", 9 * sec, 500 * ms, 9 * sec},
		{"a crash, and an early decision of an operator", 5 * sec, 500 * ms, 5 * sec},
		{"a late decision", 20 * sec, 11 * sec, 20 * sec},
		{"a link broke a little later", 9 * sec, 1500 * ms, 1500*ms + stopsWithin},
		{"a link broke just before the decision", 9 * sec, 8900 * ms, 8900*ms + stopsWithin},
	} {
		t.Run(c.title, func(t *testing.T) {
			n := downedAt(t, c.down)
			n.step(c.down, Report{From: b, Subject: x, Heard: true, Silence: c.down - c.heard})
			if c.removal > c.down {
				require.Equal(t, start.Add(c.removal), n.Next())
				n.step(c.removal-ms, Tick{})
				require.True(t, n.retains(x))
				n.step(c.removal, Tick{})
			}
			require.False(t, n.retains(x))
			require.Zero(t, n.Next())
		})
	}
}

func TestTheLeaderWaitsForAMemberThatIsCutOffFromIt(t *testing.T) {
	cutOff := func(t *testing.T) *bench {
		n := newBench(a)
		n.diverged, n.others = true, []membership.Member{{Node: y, Status: membership.Up, UpNumber: 4}}
		n.see(4*sec, membership.Up, [2]membership.Node{a, x})
		n.see(9*sec, membership.Down, [2]membership.Node{a, x})
		n.step(9*sec, Report{From: b, Subject: x})
		n.step(12*sec, Tick{})
		require.True(t, n.retains(x))
		require.Equal(t, start.Add(13*sec), n.Next())
		return n
	}
	t.Run("it returns and answers", func(t *testing.T) {
		n := cutOff(t)
		n.diverged = false
		n.step(13*sec, Tick{})
		n.step(13*sec, Report{From: y, Subject: x, Heard: true})
		require.Equal(t, start.Add(13*sec+stopsWithin), n.Next())
	})
	t.Run("only its link to the leader stays broken", func(t *testing.T) {
		n := cutOff(t)
		n.diverged = false
		for at := 13 * sec; at < 13*sec+stopsWithin; at += sec {
			n.step(at, Tick{})
			require.Equal(t, []Send{{y, Query{a, x}}}, n.sent)
			require.True(t, n.retains(x))
		}
		n.step(24*sec, Tick{})
		require.False(t, n.retains(x))
	})
	t.Run("it is downed", func(t *testing.T) {
		n := cutOff(t)
		n.others[0].Status = membership.Down
		n.see(12*sec, membership.Down, [2]membership.Node{a, x})
		require.False(t, n.retains(x))
	})
}

func TestTheLeadersOwnContactCounts(t *testing.T) {
	n := newBench(a)
	n.heard[x] = start.Add(8 * sec)
	n.see(4*sec, membership.Up, [2]membership.Node{x, b})
	n.see(9*sec, membership.Down, [2]membership.Node{x, b})
	n.step(9*sec, Report{From: b, Subject: x})
	require.Equal(t, start.Add(8*sec+stopsWithin), n.Next())
}

func TestAnotherDownedMemberCountsAsAContact(t *testing.T) {
	for _, c := range []struct {
		title    string
		heard    time.Duration // time of the last heartbeat of y
		reported time.Duration // when y reports x, or 0 for never
		removal  time.Duration
	}{
		{"both were cut off together", 500 * ms, 0, 9 * sec},
		{"the other member ran until the decision", 8500 * ms, 0, 8500*ms + stopsWithin},
		{"the other member lost the link with the survivors", 8500 * ms, 4 * sec, 9 * sec},
		{"the other member lost the link later", 8500 * ms, 8 * sec, 5*sec + stopsWithin},
	} {
		t.Run(c.title, func(t *testing.T) {
			n := newBench(a)
			n.heard[x], n.heard[y] = start.Add(500*ms), start.Add(c.heard)
			n.others = []membership.Member{{Node: y, Status: membership.Up, UpNumber: 4}}
			reports := [][2]membership.Node{{a, x}}
			n.see(4*sec, membership.Up, reports...)
			if c.reported > 0 {
				reports = append(reports, [2]membership.Node{y, x})
				n.see(c.reported, membership.Up, reports...)
			}
			n.others[0].Status = membership.Down
			n.see(9*sec, membership.Down, reports...)
			n.step(9*sec, Report{From: b, Subject: x})
			if c.removal > 9*sec {
				n.step(c.removal-ms, Tick{})
				require.True(t, n.retains(x))
				n.step(c.removal, Tick{})
			}
			require.False(t, n.retains(x))
		})
	}
}

func TestADownedContactMattersOnlyIfTheDownedMembersCouldWin(t *testing.T) {
	for strategy, retained := range map[downing.Strategy]bool{downing.KeepMajority{}: false, downing.StaticQuorum{Size: 3}: true} {
		n := newBench(a)
		n.Strategy, n.heard[y] = strategy, start.Add(3*sec)
		n.others = []membership.Member{{Node: y, Status: membership.Down, UpNumber: 4}}
		n.see(4*sec, membership.Up, [2]membership.Node{a, x})
		n.see(5*sec, membership.Down, [2]membership.Node{a, x})
		n.step(5*sec, Report{From: b, Subject: x})
		require.Equal(t, retained, n.retains(x), "%v", strategy)
	}
}

func TestReportingAFailedMemberIsNoBrokenLinkOfTheReporter(t *testing.T) {
	for _, c := range []struct {
		title    string
		second   [2]membership.Node
		at       time.Duration
		retained bool
	}{
		{"a survivor has lost y too", [2]membership.Node{a, y}, 5 * sec, false},
		{"a survivor has lost y much later", [2]membership.Node{a, y}, 8 * sec, true},
		{"only x and y have lost each other", [2]membership.Node{y, x}, 5 * sec, true},
	} {
		n := newBench(a)
		n.heard[x], n.others = start.Add(8*sec), []membership.Member{{Node: y, Status: membership.Up, UpNumber: 4}}
		n.see(4*sec, membership.Up, [2]membership.Node{x, y})
		n.see(c.at, membership.Up, [2]membership.Node{x, y}, c.second)
		n.see(9*sec, membership.Down, [2]membership.Node{x, y}, c.second)
		n.step(10*sec, Report{From: b, Subject: x})
		n.step(10*sec, Report{From: y, Subject: x})
		require.Equal(t, c.retained, n.retains(x), c.title)
	}
}

func TestAContactOutlastsTheRemovalOfTheOtherMember(t *testing.T) {
	n := newBench(b)
	n.heard[y], n.others = start.Add(8*sec), []membership.Member{{Node: y, Status: membership.Down, UpNumber: 4}}
	n.see(9*sec, membership.Down, [2]membership.Node{b, x})
	n.heard, n.others = nil, nil
	n.see(10*sec, membership.Down, [2]membership.Node{b, x})
	n.step(11*sec, Query{a, x})
	require.Equal(t, []Send{{a, Report{From: b, Subject: x, Heard: true, Silence: 3 * sec}}}, n.sent)
}

func TestALeaderThatJoinedLateWaitsForTheLastContact(t *testing.T) {
	const heard = 4500 * ms
	for _, c := range []struct {
		title    string
		first    membership.Status
		at, down time.Duration
	}{
		{"after the first link broke", membership.Up, 8 * sec, 9 * sec},
		{"after the decision", membership.Down, 14 * sec, 14 * sec},
	} {
		t.Run(c.title, func(t *testing.T) {
			n := newcomer(a)
			n.see(c.at, c.first, [2]membership.Node{b, x})
			n.see(c.down, membership.Down, [2]membership.Node{b, x})
			n.step(c.down, Report{From: b, Subject: x, Heard: true, Silence: c.down - heard})
			require.True(t, n.retains(x))
			require.Equal(t, start.Add(heard+stopsWithin), n.Next())
		})
	}
}

func TestAMemberWithoutBrokenLinksIsNotRetained(t *testing.T) {
	n := newBench(a)
	require.True(t, n.retains(x), "a report and the decision may arrive together")
	n.heard[x] = start.Add(sec)
	n.see(sec, membership.Down)
	require.False(t, n.retains(x))
	require.Empty(t, n.sent)
}

func TestTheReportOfAStrangerDoesNotCount(t *testing.T) {
	n := downedAt(t, 9*sec)
	n.step(9*sec, Report{From: membership.Node{Addr: "stranger:1", UID: 9}, Subject: x, Stopping: true})
	require.True(t, n.retains(x))
	require.Equal(t, start.Add(10*sec), n.Next())
	n.step(9500*ms, Report{From: b, Subject: x})
	require.False(t, n.retains(x))
}

func TestAConfirmationEndsTheWait(t *testing.T) {
	waiting := func() *bench {
		n := downedAt(t, 9*sec)
		n.step(9*sec, Report{From: b, Subject: x, Heard: true})
		require.True(t, n.retains(x))
		return n
	}
	t.Run("at once within the margin", func(t *testing.T) {
		n := waiting()
		n.step(10*sec, Report{From: b, Subject: x, Stopping: true})
		require.False(t, n.retains(x))
	})
	t.Run("after time for stopping, if the margin is over", func(t *testing.T) {
		n := waiting()
		n.step(14*sec, Stopped{x})
		require.Equal(t, start.Add(14275*ms), n.Next())
		n.step(14275*ms, Tick{})
		require.False(t, n.retains(x))
		n.see(15*sec, membership.Removed)
		require.Empty(t, n.downed)
		require.Empty(t, n.stopping)
	})
}

func TestAnOldConfirmationOfARunningMemberEndsNoWait(t *testing.T) {
	n := newBench(a)
	n.step(sec, Stopped{x})
	n.heard[x] = start.Add(18 * sec)
	n.see(14*sec, membership.Up, [2]membership.Node{b, x})
	n.see(19*sec, membership.Down, [2]membership.Node{b, x})
	n.step(20*sec, Report{From: b, Subject: x})
	require.True(t, n.retains(x))
}

func TestAnUnreachableExitingMemberIsRetainedForStableAfter(t *testing.T) {
	lost := func() *bench {
		n := newBench(a)
		n.see(4*sec, membership.Exiting, [2]membership.Node{a, x})
		require.Equal(t, start.Add(9*sec), n.Next())
		require.True(t, n.retains(x))
		return n
	}
	n := lost()
	n.step(9*sec, Tick{})
	n.step(9*sec, Report{From: b, Subject: x})
	require.False(t, n.retains(x))
	n = lost()
	n.step(5*sec, Stopped{x})
	require.False(t, n.retains(x))
}

func TestAnExitingNodeStopsWithItsSide(t *testing.T) {
	n, cut := newBench(x), [][2]membership.Node{{y, a}, {y, b}} // x monitors only y
	n.others, n.heard[y] = []membership.Member{{Node: y, Status: membership.Up, UpNumber: 4}}, start.Add(9*sec)
	n.see(4*sec, membership.Exiting, cut...)
	n.step(9*sec, Tick{})
	require.False(t, n.abandoned, "y hasn't decided yet")
	n.others[0].Status = membership.Down
	n.see(10*sec, membership.Exiting, cut...)
	require.True(t, n.abandoned)
}

func TestAnExitingNodeFinishesIfTheOthersAreProvenDead(t *testing.T) {
	for _, proven := range []bool{false, true} {
		n := newBench(x)
		n.HasEnded = func(membership.Node) bool { return proven }
		n.see(4*sec, membership.Exiting, [2]membership.Node{x, a}, [2]membership.Node{x, b})
		n.step(9*sec, Tick{})
		require.Equal(t, !proven, n.abandoned)
	}
}

func TestAFaultThatWasSettledBeforeTheExitDoesNotCutItShort(t *testing.T) {
	n := newBench(x)
	n.others = []membership.Member{{Node: y, Status: membership.Up, UpNumber: 4}}
	n.see(4*sec, membership.Leaving, [2]membership.Node{x, y})
	n.others[0].Status = membership.Down
	n.see(9*sec, membership.Exiting, [2]membership.Node{x, y})
	require.False(t, n.abandoned)
}

func TestAMemberReportsToTheLeader(t *testing.T) {
	n := newBench(b)
	n.heard[x] = start.Add(8 * sec)
	n.see(4*sec, membership.Up, [2]membership.Node{b, x})
	n.see(9*sec, membership.Down, [2]membership.Node{b, x})
	require.Empty(t, n.sent, "only the leader asks")
	require.True(t, n.retains(x), "this node may become the leader")
	n.step(9*sec, Query{a, x})
	require.Equal(t, []Send{{a, Report{From: b, Subject: x, Heard: true, Silence: sec}}}, n.sent)
	n.step(10*sec, Report{From: x, Subject: x, Stopping: true})
	require.Equal(t, []Send{{a, Report{From: b, Subject: x, Heard: true, Silence: 2 * sec, Stopping: true}}}, n.sent)
}

func TestQueryAndReportKeepTheirWireFormats(t *testing.T) {
	query, err := Query{a, x}.AppendWire(codec.Scope{}, nil)
	require.NoError(t, err)
	require.Equal(t, "0c03613a310000000000000001"+"0c03783a310000000000000003", hex.EncodeToString(query))
	report, err := Report{From: a, Subject: x, Heard: true, Silence: 5, Stopping: true}.AppendWire(codec.Scope{}, nil)
	require.NoError(t, err)
	require.Equal(t, hex.EncodeToString(query)+"010a01", hex.EncodeToString(report))
}

func FuzzMessages(f *testing.F) {
	seed, _ := Report{From: a, Subject: x, Heard: true, Silence: sec}.AppendWire(codec.Scope{}, nil)
	f.Add(seed)
	f.Fuzz(func(t *testing.T, data []byte) {
		var query Query
		queryErr := query.DecodeWire(codec.Scope{}, data)
		var report, again Report
		if report.DecodeWire(codec.Scope{}, data) != nil {
			return
		}
		require.NoError(t, queryErr, "a report begins like a query")
		require.Equal(t, Query{report.From, report.Subject}, query)
		encoded, err := report.AppendWire(codec.Scope{}, nil)
		require.NoError(t, err)
		require.NoError(t, again.DecodeWire(codec.Scope{}, encoded))
		require.Equal(t, report, again)
	})
}
