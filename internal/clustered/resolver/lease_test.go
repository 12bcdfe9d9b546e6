package resolver

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/cluster/membership"
)

func addrs(nodes []membership.Node) string {
	out := ""
	for _, n := range nodes {
		out += n.Addr[:1]
	}
	return out
}

func TestEverySideAsksForTheLeaseButAMinorityWaitsFirst(t *testing.T) {
	for _, c := range []struct {
		cut       string
		own       int
		broken    string
		role      string
		down      string
		otherwise string
		later     bool
	}{
		{"{a b c} | {d e}", 0, "", "", "de", "abc", false},
		{"{a b c} | {d e}", 1, "", "", "abc", "de", true},
		{"{a b} | {c d}", 0, "", "", "cd", "ab", false}, // equal halves: the one without the lowest address waits
		{"{a b} | {c d}", 1, "", "", "ab", "cd", true},
		{"{a} | {b c}", 0, "", "", "bc", "a", true},
		{"{a b c d} | {e f} | {g}", 1, "", "", "abcdg", "ef", true},
		{"{a b c d} | {e f} | {g}", 2, "", "", "abcdef", "g", true},
		{"{a b c}", 0, "bc", "", "c", "ab", false},
		{"{a b cj} | {d e}", 0, "", "", "de", "abc", false}, // joining members share the fate of their side
		{"{a b c} | {d e}", 0, "", "2", "de", "abc", true},  // c, d and e have the role
	} {
		v := view(t, sides(c.cut), c.own, "", c.broken)
		s := downing.LeaseMajority{Role: c.role}
		d, first := s.Decide(v), goesFirst(s, v)
		require.Equal(t, downing.AskLease, d.Verdict, "%+v: %v", c, d)
		require.Equal(t, c.down, addrs(d.Down), "%+v: %v", c, d)
		require.Equal(t, c.otherwise, addrs(d.Otherwise), "%+v: %v", c, d)
		require.Equal(t, c.later, first != nil, "%+v", c)
	}
}

func TestResolverAndTheLease(t *testing.T) {
	at := func(s float64) time.Time { return time.Unix(1000, 0).Add(time.Duration(s * float64(time.Second))) }
	left := view(t, sides("{a b c} | {d e}"), 0, "", "")
	right := view(t, sides("{a b c} | {d e}"), 1, "", "")
	whole := view(t, sides("{a b c d e}"), 0, "", "")
	after := view(t, sides("{a b c}"), 0, "", "")
	t.Run("the majority asks at once, downs the others, and gives the lease back", func(t *testing.T) {
		r := New(downing.LeaseMajority{})
		r.Step(at(0), left)
		d := r.Step(at(5), left)
		require.Equal(t, downing.AskLease, d.Verdict)
		require.Zero(t, r.Next(), "it waits for the answer")
		require.Equal(t, downing.Decision{}, r.Step(at(20), left))
		d = r.Answer(at(21), left, Granted)
		require.Equal(t, downing.DownOthers, d.Verdict)
		require.Equal(t, "de", addrs(d.Down))
		require.Equal(t, downing.Nothing, r.Step(at(30), after).Verdict)
		require.Equal(t, at(70), r.Next())
		require.Equal(t, downing.Nothing, r.Step(at(69), after).Verdict)
		require.Equal(t, downing.FreeLease, r.Step(at(70), after).Verdict)
		require.Zero(t, r.Next())
		require.Equal(t, downing.Nothing, r.Step(at(90), after).Verdict, "once")
	})
	t.Run("the lease is kept until all who were declared dead are gone", func(t *testing.T) {
		r := New(downing.LeaseMajority{})
		e := view(t, sides("{a b c d} | {e}"), 0, "", "")
		r.Step(at(0), e)
		require.Equal(t, downing.AskLease, r.Step(at(5), e).Verdict)
		require.Equal(t, "e", addrs(r.Answer(at(5), e, Granted).Down))
		r.Step(at(6), view(t, sides("{a b c d ed}"), 0, "", ""))
		require.Zero(t, r.Next(), "e is down, but hasn't been removed")

		d := view(t, sides("{a b c ed} | {d}"), 0, "", "")
		r.Step(at(7), d)
		require.Equal(t, downing.AskLease, r.Step(at(12), d).Verdict)
		require.Equal(t, "d", addrs(r.Answer(at(12), d, Granted).Down))
		r.Step(at(13), view(t, sides("{a b c ed}"), 0, "", ""))
		require.Zero(t, r.Next(), "e is still there")
		r.Step(at(14), view(t, sides("{a b c}"), 0, "", ""))
		require.Equal(t, at(54), r.Next())
	})
	t.Run("the minority asks later, and goes down when it is refused", func(t *testing.T) {
		r := New(downing.LeaseMajority{MinorityDelay: 3 * time.Second})
		r.Step(at(0), right)
		require.Equal(t, downing.Nothing, r.Step(at(5), right).Verdict)
		require.Equal(t, at(8), r.Next())
		require.Equal(t, downing.AskLease, r.Step(at(8), right).Verdict)
		d := r.Answer(at(9), right, Refused)
		require.Equal(t, downing.DownOwn, d.Verdict)
		require.Equal(t, "de", addrs(d.Down))
		require.Contains(t, d.Why, "didn't get the lease")
	})
	t.Run("the minority goes on when it is granted: the others are dead", func(t *testing.T) {
		r := New(downing.LeaseMajority{})
		r.Step(at(0), right)
		r.Step(at(5), right)
		require.Equal(t, downing.AskLease, r.Step(at(7), right).Verdict)
		require.Equal(t, "abc", addrs(r.Answer(at(7), right, Granted).Down))
	})
	t.Run("a side that is leaving asks last", func(t *testing.T) {
		r, leaving := New(downing.LeaseMajority{}), view(t, sides("{al cj} | {b}"), 0, "", "")
		r.Step(at(0), leaving)
		require.Equal(t, downing.Nothing, r.Step(at(5), leaving).Verdict)
		require.Equal(t, at(9), r.Next())
	})
	t.Run("healed while the minority waits", func(t *testing.T) {
		r := New(downing.LeaseMajority{})
		r.Step(at(0), right)
		r.Step(at(5), right)
		require.Equal(t, downing.Decision{}, r.Step(at(6), membership.ViewOf(whole.State, right.Self)))
		require.Zero(t, r.Next())
	})
	t.Run("a node that doesn't lead asks too, but later: the leader may be dead", func(t *testing.T) {
		right := cutOff("d e", "a b c", "d")
		r := New(downing.LeaseMajority{})
		r.Step(at(0), right)
		r.Step(at(5), right)
		require.Equal(t, at(7), r.Next())
		led := membership.ViewOf(right.State, node("e")) // in this view, d leads
		require.Equal(t, downing.Decision{}, r.Step(at(6.9), led))
		require.Equal(t, downing.AskLease, r.Step(at(7), led).Verdict)
		require.Equal(t, downing.Decision{}, r.Answer(at(7), led, RefusedFor(node("d").String())), "its own side has it")
		more := view(t, sides("{a b c} | {d e}"), 1, "", "ab")
		require.Equal(t, downing.Decision{}, r.Step(at(8), more))
		require.Equal(t, at(13), r.Next(), "a change, and another wait")
	})
	t.Run("healed while the answer is under way", func(t *testing.T) {
		r := New(downing.LeaseMajority{})
		r.Step(at(0), left)
		r.Step(at(5), left)
		require.Equal(t, downing.Decision{}, r.Step(at(6), whole))
		require.Equal(t, downing.Decision{}, r.Answer(at(7), whole, Granted))
		r.Step(at(8), whole)
		require.Equal(t, at(48), r.Next())
		require.Equal(t, downing.FreeLease, r.Step(at(48), whole).Verdict)
	})
	t.Run("another node of the same side has it: that one decides", func(t *testing.T) {
		r := New(downing.LeaseMajority{})
		r.Step(at(0), left)
		r.Step(at(5), left)
		require.Equal(t, downing.Decision{}, r.Answer(at(6), left, RefusedFor(node("b").String())))
		r = New(downing.LeaseMajority{})
		r.Step(at(0), left)
		r.Step(at(5), left)
		require.Equal(t, "abc", addrs(r.Answer(at(6), left, RefusedFor(node("d").String())).Down))
	})
	t.Run("an answer that nobody waits for", func(t *testing.T) {
		require.Equal(t, downing.Decision{}, New(downing.LeaseMajority{}).Answer(at(0), left, Granted))
	})
}

func TestASideWithoutEligibleMembersDownsItselfWithoutAskingForTheLease(t *testing.T) {
	d := downing.LeaseMajority{}.Decide(view(t, sides("{a b} | {cj dw}"), 1, "", ""))
	require.Equal(t, downing.DownOwn, d.Verdict)
	require.Equal(t, "cd", addrs(d.Down))
	d = downing.LeaseMajority{Role: "2"}.Decide(view(t, sides("{a b} | {c d}"), 0, "", ""))
	require.Equal(t, downing.DownOwn, d.Verdict)
	require.Equal(t, "ab", addrs(d.Down))
}

// Whatever the partition: if only one side gets the lease, at most one side survives.
func TestOnlyTheSideThatGetsTheLeaseSurvives(t *testing.T) { // SB-1
	for seed := range uint64(500) {
		r := rand.New(rand.NewPCG(seed, 8))
		parts := make([]string, 2+r.IntN(2))
		for _, name := range []string{"a", "b", "c", "d", "e", "f", "g"}[:3+r.IntN(5)] {
			i := r.IntN(len(parts))
			parts[i] += " " + name
		}
		parts = slices.DeleteFunc(parts, func(p string) bool { return p == "" })
		if len(parts) < 2 {
			continue
		}
		text := "{" + strings.Join(parts, "} | {") + "}"
		winner, left := r.IntN(len(parts)), ""
		for i := range parts {
			v := view(t, sides(text), i, "", "")
			now := time.Unix(1000, 0)
			res := New(downing.LeaseMajority{})
			res.Step(now, v)
			d := res.Step(now.Add(7*time.Second), v)
			if d.Verdict != downing.AskLease {
				d = res.Step(now.Add(9*time.Second), v)
			}
			require.Equal(t, downing.AskLease, d.Verdict, text)
			answer := Refused
			if i == winner {
				answer = Granted
			}
			down := res.Answer(now.Add(10*time.Second), v, answer).Down
			for name := range strings.FieldsSeq(parts[i]) {
				if !slices.Contains(down, node(name)) {
					left += " " + name
				}
			}
		}
		require.Equal(t, parts[winner], left, text)
	}
}

// The partitions in docs/concepts/split-brain.md: which side survives if the first to ask
// gets the lease.
func TestExactlyOneSideOfAPartitionAsksForTheLeaseWithoutDelay(t *testing.T) {
	for _, c := range []struct{ cut, broken, want string }{
		{"{a c e} | {b d}", "", "ace"},
		{"{a b} | {c d e}", "", "cde"},
		{"{a e} | {b c d}", "", "bcd"},
		{"{a b} | {c}", "", "ab"},
		{"{b} | {a c}", "", "ac"},
		{"{a} | {b}", "", "a"},
		{"{a b} | {c d}", "", "ab"},
		{"{a b c} | {d e f}", "", "abc"},
		{"{e} | {a b c d}", "", "abcd"},
		{"{a} | {b c d e f}", "", "bcdef"},
		{"{a b} | {c d} | {e}", "", "ab"},
		{"{a b c d} | {e} | {f}", "", "abcd"},
		{"{d} | {a b c} | {e f}", "", "abc"},
		{"{a b} | {c d} | {e f g}", "", "efg"},
		{"{a b}", "ab", "a"},
		{"{a b c}", "ab", "ac"},
		{"{a b c}", "ab ac bc", "a"},
		{"{a b c} | {d e}", "bc", "ab"},
		{"{a b c d} | {e}", "ad", "abc"},
		{"{a b c d e}", "ad ae bd be", "abc"},
	} {
		var asksAtOnce []string
		all := sides(c.cut)
		for i := range all {
			v := view(t, all, i, "", c.broken)
			if d := (downing.LeaseMajority{}).Decide(v); d.Verdict != downing.AskLease || goesFirst(downing.LeaseMajority{}, v) == nil {
				asksAtOnce = append(asksAtOnce, addrs(d.Otherwise))
			}
		}
		require.Equal(t, []string{c.want}, asksAtOnce, "%+v", c)
	}
}

// With three sides, KeepOldest keeps no member if the oldest is alone. The large side
// can't tell whether the two members it doesn't reach are together, in which case the
// oldest would survive. KeepMajority and a lease don't have that problem.
func TestKeepOldestKeepsNobodyIfTheOldestIsAloneAmongThreeSides(t *testing.T) {
	cut := "{a b c d} | {e} | {f}"
	require.Equal(t, "{}", survivors(t, downing.KeepOldest{}, cut, "", ""))
	require.Equal(t, "{e}", survivors(t, downing.KeepOldest{EvenIfAlone: true}, cut, "", ""))
	require.Equal(t, "{a b c d}", survivors(t, downing.KeepMajority{}, cut, "", ""))
	together := sides("{a b c d} | {e f}")
	apart := view(t, sides("{a b c d e f}"), 0, "", "ae be ce de af bf cf df") // what a, b, c and d can know
	same := view(t, together, 0, "", "")
	d := downing.KeepOldest{}.Decide(apart)
	require.Equal(t, downing.KeepOldest{}.Decide(same), d, "a sees the same in both cases")
	require.Equal(t, "abcd", addrs(d.Down))
	require.Equal(t, "{e f}", survivors(t, downing.KeepOldest{}, "{a b c d} | {e f}", "", ""))
}

// The oldest member has downed c while it still reached b. But b never heard of that, so b and c
// regard the oldest as alone against two.
func TestTheOldestCountsDownedMembersWhenItIsAlone(t *testing.T) {
	a, b := node("a"), node("b")
	members := []membership.Member{
		{Node: a, Status: membership.Up, UpNumber: 1}, {Node: b, Status: membership.Up, UpNumber: 2},
		{Node: node("c"), Status: membership.Down, UpNumber: 3},
	}
	verdict := func(members []membership.Member) downing.Verdict {
		return downing.KeepOldest{}.Decide(membership.ViewOf(membership.Assemble(1, members, [2]membership.Node{a, b}), a)).Verdict
	}
	require.Equal(t, downing.DownAll, verdict(members))
	require.Equal(t, downing.DownOthers, verdict(members[:2]), "after the removal, b knows")
}
