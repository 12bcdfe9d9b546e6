package resolver

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/cluster/membership"
)

func nodesOf(names string) (nodes []membership.Node) {
	for _, name := range names {
		nodes = append(nodes, node(string(name)))
	}
	return nodes
}

// reportedView returns the view of self in which the first node of each pair reports the second.
func reportedView(t *testing.T, self, names string, pairs ...string) membership.View {
	var members []membership.Member
	for _, name := range names {
		members = append(members, member(t, string(name)))
	}
	var broken [][2]membership.Node
	for _, p := range pairs {
		broken = append(broken, [2]membership.Node(nodesOf(p)))
	}
	return membership.ViewOf(membership.Assemble(1, members, broken...), node(self))
}

func TestProofDownsOnlyEndedMembers(t *testing.T) {
	for _, c := range []struct {
		title                      string
		strategy                   downing.Strategy
		self, members, ended, down string
		pairs                      []string
	}{
		{title: "the leader downs a member", strategy: downing.KeepMajority{}, self: "a", members: "abc", ended: "c", down: "c"},
		{title: "another member leaves that to the leader", strategy: downing.KeepMajority{}, self: "b", members: "abc", ended: "c"},
		{title: "the next member leads if the leader has ended", strategy: downing.KeepMajority{}, self: "b", members: "abc", ended: "a", down: "a"},
		{title: "the reports of an ended member don't count", strategy: downing.KeepMajority{}, self: "a", members: "abc", ended: "c", down: "c", pairs: []string{"ca"}},
		{title: "two members at once", strategy: downing.KeepMajority{}, self: "a", members: "abcde", ended: "de", down: "de"},
		{title: "the lower address of two survives", strategy: downing.KeepMajority{}, self: "a", members: "ab", ended: "b", down: "b"},
		{title: "the higher address of two isn't hurried", strategy: downing.KeepMajority{}, self: "b", members: "ab", ended: "a"},
		{title: "a minority isn't hurried", strategy: downing.KeepMajority{}, self: "a", members: "abcde", ended: "cde"},
		{title: "a silent member keeps the usual wait", strategy: downing.KeepMajority{}, self: "a", members: "abcde", ended: "e", pairs: []string{"ad"}},
		{title: "the quorum is lost", strategy: downing.StaticQuorum{Size: 3}, self: "a", members: "abc", ended: "c"},
		{title: "all would go down", strategy: downing.All{}, self: "a", members: "abc", ended: "c"},
		{title: "downing is off", strategy: downing.Off{}, self: "a", members: "abc", ended: "c"},
	} {
		t.Run(c.title, func(t *testing.T) {
			r := New(c.strategy)
			d := r.StepEnded(reportedView(t, c.self, c.members, c.pairs...), nodesOf(c.ended))
			require.Equal(t, nodesOf(c.down), d.Down)
			require.Equal(t, c.down != "", d.Verdict == downing.DownOthers)
			require.Zero(t, r.Next(), "proof starts no wait")
		})
	}
}

func TestProofAsksForTheLeaseOnce(t *testing.T) {
	now, v, ended := time.Unix(1, 0), reportedView(t, "a", "abc"), nodesOf("c")
	t.Run("a refusal has no consequence", func(t *testing.T) {
		r := New(downing.LeaseMajority{})
		require.Equal(t, downing.AskLease, r.StepEnded(v, ended).Verdict)
		require.Zero(t, r.StepEnded(v, ended))
		require.Zero(t, r.Answer(now, v, Refused))
		require.Zero(t, r.StepEnded(v, ended))

		reported := reportedView(t, "a", "abc", "ac", "bc")
		r.Step(now, reported)
		require.Equal(t, downing.AskLease, r.Step(r.Next(), reported).Verdict, "the usual request follows")
	})
	t.Run("a granted lease is released after the removal", func(t *testing.T) {
		r := New(downing.LeaseMajority{})
		require.Equal(t, downing.AskLease, r.StepEnded(v, ended).Verdict)
		d := r.Answer(now, v, Granted)
		require.Equal(t, downing.DownOthers, d.Verdict)
		require.Equal(t, ended, d.Down)

		removed := reportedView(t, "a", "ab")
		r.Step(now, removed)
		require.Equal(t, now.Add(downing.ReleaseAfter), r.Next())
		require.Equal(t, downing.FreeLease, r.Step(r.Next(), removed).Verdict)
	})
}
