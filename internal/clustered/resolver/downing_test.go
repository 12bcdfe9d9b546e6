package resolver

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/clustered/linkgraph"
	"github.com/troupe-go/troupe/internal/testing/short"
)

func node(name string) membership.Node {
	return membership.Node{Addr: name + ":2551", UID: uint64(name[0])}
}

// The ages and roles of the test members. The oldest is e.
var (
	ages  = map[string]uint64{"a": 5, "b": 4, "c": 3, "d": 2, "e": 1, "f": 5, "g": 6}
	roles = map[string][]string{"a": {"3"}, "b": {"1", "3"}, "c": {"2"}, "d": {"1", "2", "3"}, "e": {"2"}}
)

var statuses = map[string]membership.Status{
	"": membership.Up, "j": membership.Joining, "w": membership.WeaklyUp,
	"l": membership.Leaving, "x": membership.Exiting, "d": membership.Down,
}

// member parses a word such as "a", "bj" (joining) or "cl" (leaving).
func member(t *testing.T, word string) membership.Member {
	t.Helper()
	name := word[:1]
	status, ok := statuses[word[1:]]
	require.True(t, ok, word)
	m := membership.Member{Node: node(name), Status: status, UpNumber: ages[name], Roles: roles[name]}
	if m.UpNumber == 0 {
		m.UpNumber = uint64(name[0])
	}
	if status == membership.Joining || status == membership.WeaklyUp {
		m.UpNumber = 0
	}
	return m
}

// sides parses a text such as "{a b} | {c d e}".
func sides(text string) [][]string {
	var out [][]string
	for side := range strings.SplitSeq(text, "|") {
		out = append(out, strings.Fields(strings.Trim(strings.TrimSpace(side), "{}")))
	}
	return out
}

// view returns the view of the side at index own. A word in seen replaces the word in text for the same
// member.
func view(t *testing.T, text [][]string, own int, seen, broken string) membership.View {
	t.Helper()
	var members []membership.Member
	var cut [][2]membership.Node
	for i, side := range text {
		for _, word := range side {
			for other := range strings.FieldsSeq(seen) {
				if other[:1] == word[:1] {
					word = other
				}
			}
			if word[1:] == "-" { // unknown on this side
				continue
			}
			members = append(members, member(t, word))
			for j, against := range text {
				for _, o := range against {
					if i != j {
						cut = append(cut, [2]membership.Node{node(word[:1]), node(o[:1])})
					}
				}
			}
		}
	}
	for pair := range strings.FieldsSeq(broken) {
		cut = append(cut, [2]membership.Node{node(pair[:1]), node(pair[1:])})
	}
	return membership.ViewOf(membership.Assemble(7, members, cut...), node(text[own][0][:1]))
}

// cutOff returns the view of self when the members of its side have found the others
// unreachable, but haven't heard yet that the others report the same about them.
func cutOff(own, others, self string) membership.View {
	var members []membership.Member
	var pairs [][2]membership.Node
	for name := range strings.FieldsSeq(own + " " + others) {
		members = append(members, membership.Member{Node: node(name), Status: membership.Up, UpNumber: ages[name]})
	}
	for x := range strings.FieldsSeq(own) {
		for y := range strings.FieldsSeq(others) {
			pairs = append(pairs, [2]membership.Node{node(x), node(y)})
		}
	}
	return membership.ViewOf(membership.Assemble(7, members, pairs...), node(self))
}

// survivors lets every side decide on its own, and returns the members that aren't downed
// by their own side.
func survivors(t *testing.T, s downing.Strategy, text, seen, broken string) string {
	t.Helper()
	var left []string
	all := sides(text)
	for i, side := range all {
		their := ""
		if i > 0 {
			their = seen // the first side has seen all changes
		}
		d := s.Decide(view(t, all, i, their, broken))
		for _, word := range side {
			m := member(t, word)
			if m.Status != membership.Exiting && m.Status != membership.Down && !slices.Contains(d.Down, m.Node) {
				left = append(left, word[:1])
			}
		}
	}
	slices.Sort(left)
	return "{" + strings.Join(left, " ") + "}"
}

func TestEachStrategyKeepsOnlyTheNodesThatItsRuleSelects(t *testing.T) {
	majority, oldest := downing.KeepMajority{}, downing.KeepOldest{}
	for _, c := range []struct {
		strategy downing.Strategy
		// text lists the sides and the survivors. seen lists what the other sides see differently, and
		// broken lists the broken links within a side.
		text, seen, broken string
	}{
		{majority, "{a c e} | {b d} => {a c e}", "", ""},
		{majority, "{a b} | {c d e} => {c d e}", "", ""},
		{majority, "{b} | {a c} => {a c}", "", ""},
		{majority, "{a b} | {c d} => {a b}", "", ""},
		{majority, "{a} | {b} => {a}", "", ""},
		{majority, "{a b} | {c d} | {e} => {}", "", ""},
		{majority, "{a b} | {c d} | {e f g} => {}", "", ""},
		{majority, "{a b c d} | {e} | {f} => {a b c d}", "", ""},
		{majority, "{aj c} | {b d e} => {b d e}", "", ""}, // joining members don't count
		{majority, "{aw c} | {b d e} => {b d e}", "", ""},
		{majority, "{aj c} | {b d} => {}", "", ""}, // a may be Up by now, and its side would survive
		{downing.KeepMajority{Role: "3"}, "{a b} | {c d e} => {a b}", "", ""},
		{downing.KeepMajority{Role: "2"}, "{a d e} | {b c} => {a d e}", "", ""},
		{downing.KeepMajority{Role: "2"}, "{a e} | {b c} => {b c}", "", ""}, // 1 to 1: c is the lowest with the role
		{downing.KeepMajority{Role: "9"}, "{a b} | {c} => {}", "", ""},
		// One side may not have seen the latest change on the other.
		{majority, "{a b f g} | {c d e} => {a b f g}", "fj gj", ""},
		{majority, "{a b f} | {c d e} => {a b f}", "fj", ""},
		{majority, "{a b} | {c d e fj} => {c d e f}", "", ""},
		{majority, "{al b ej} | {c d} => {c d}", "ax e-", ""},
		// A member that is down on one side may count on the other, which hasn't heard of
		// it.
		{majority, "{b c} | {ad d} => {d}", "a", ""},                            // a has the lowest address there
		{downing.KeepMajority{Role: "3"}, "{a b} | {d cd ed} => {a b}", "", ""}, // without the role they don't count there either
		// Links that are broken within a side.
		{majority, "{a b} => {a}", "", "ab"},
		{majority, "{a b c} => {a c}", "", "ab"}, // Akka keeps c alone: see docs/start/from-akka.md
		{majority, "{a b c d e} => {c d e}", "", "ab ac bc ae bd"},
		{majority, "{a b c} | {d e} => {}", "", "bc"}, // no three can all talk; Akka keeps a alone: see docs/start/from-akka.md
		{majority, "{a b c d} | {e} => {a b c}", "", "ad"},
		{majority, "{a b c d e} => {a b c}", "", "ad ae bd be"}, // c is the bridge
		{majority, "{a b c} => {}", "", "ab ac bc"},
		{oldest, "{a e} | {b c d} => {a e}", "", ""},
		{oldest, "{e} | {a b c d} => {a b c d}", "", ""},
		{downing.KeepOldest{EvenIfAlone: true}, "{e} | {a b c d} => {e}", "", ""},
		{oldest, "{a} | {b} => {b}", "", ""},
		{downing.KeepOldest{Role: "2"}, "{a e} | {b c d} => {b c d}", "", ""},
		{downing.KeepOldest{Role: "9"}, "{a e} | {b c d} => {}", "", ""},
		{oldest, "{a b d} | {c ex} => {a b d}", "el", ""},
		{oldest, "{a el} | {b c d} => {}", "", ""},
		{oldest, "{d} | {a b c} | {e f} => {e f}", "", ""},
		{oldest, "{e} | {a b cl} => {a b c}", "", ""},
		{oldest, "{e} | {a bl cl dl} => {}", "", ""},
		{oldest, "{aj e} | {b c d} => {}", "", ""},
		{downing.KeepOldest{EvenIfAlone: true}, "{aj e} | {b c d} => {a e}", "", ""},
		{oldest, "{a b e} => {a e}", "", "ab"},
		{downing.StaticQuorum{Size: 3}, "{a c e} | {b d} => {a c e}", "", ""},
		{downing.StaticQuorum{Size: 3}, "{a b} | {c d} => {}", "", ""},
		{downing.StaticQuorum{Size: 3}, "{a b c} | {d e f} => {}", "", ""}, // too many members
		{downing.StaticQuorum{Size: 3}, "{a b c} | {d ej fj} => {a b c}", "", ""},
		{downing.StaticQuorum{Size: 3}, "{a b cl} | {d} => {a b c}", "", ""},
		{downing.StaticQuorum{Size: 3}, "{a b cx} | {d e} => {}", "", ""},
		{downing.StaticQuorum{Size: 5}, "{a} | {b c d e f} => {b c d e f}", "", ""},
		{downing.All{}, "{a c e} | {b d} => {}", "", ""},
		{downing.Off{}, "{a c e} | {b d} => {a b c d e}", "", ""},
	} {
		text, want, _ := strings.Cut(c.text, " => ")
		title := fmt.Sprintf("%v: %s", c.strategy, c.text)
		t.Run(title, func(t *testing.T) {
			require.Equal(t, want, survivors(t, c.strategy, text, c.seen, c.broken))
		})
	}
}

func TestNoStrategyDownsAnyoneWhileAllActiveMembersAreReachable(t *testing.T) {
	for _, s := range []downing.Strategy{downing.KeepMajority{}, downing.KeepOldest{}, downing.StaticQuorum{Size: 3}, downing.All{}, downing.Off{}} {
		require.Equal(t, downing.Decision{}, s.Decide(view(t, sides("{a b c}"), 0, "", "")))
		require.Equal(t, downing.Decision{}, s.Decide(view(t, sides("{a b cd}"), 0, "", "ac")), "c is down already")
		require.NoError(t, Validate(s))
	}
	require.ErrorContains(t, Validate(downing.StaticQuorum{}), "want at least 1")
	require.ErrorContains(t, Validate(downing.All{StableAfter: -1}), "StableAfter is negative")
}

// TestCleanPartitionKeepsAtMostOneSide checks SB-1 and SB-2 on random partitions in which
// both sides know the same statuses.
func TestCleanPartitionKeepsAtMostOneSide(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	for range short.Count(3000) {
		n := r.IntN(9) + 2
		parts := make([][]string, r.IntN(3)+2)
		for i := range n {
			word := string(rune('a'+i)) + []string{"", "", "", "j", "l", "w"}[r.IntN(6)]
			at := r.IntN(len(parts))
			parts[at] = append(parts[at], word)
		}
		parts = slices.DeleteFunc(parts, func(p []string) bool { return len(p) == 0 })
		if len(parts) < 2 {
			continue
		}
		for _, s := range []downing.Strategy{downing.KeepMajority{}, downing.KeepOldest{}, downing.KeepOldest{EvenIfAlone: true}, downing.StaticQuorum{Size: n/2 + 1}} {
			alive := 0
			for i, part := range parts {
				d := s.Decide(view(t, parts, i, "", ""))
				kept := slices.DeleteFunc(slices.Clone(part), func(w string) bool { return slices.Contains(d.Down, node(w[:1])) })
				if len(kept) > 0 {
					alive++
					require.Len(t, kept, len(part), "a clean side stays together: %v in %v", s, parts)
				}
			}
			require.LessOrEqual(t, alive, 1, "%v keeps several of %v", s, parts)
		}
	}
}

// TestLateReportsOfTheOtherSideDoNoHarm checks SB-4: before the partition was complete,
// members of the other side reported some of ours as unreachable.
func TestLateReportsOfTheOtherSideDoNoHarm(t *testing.T) {
	v := view(t, sides("{a b c} | {d e}"), 0, "", "da db dc ea eb ec")
	d := downing.KeepMajority{}.Decide(v)
	require.Equal(t, []membership.Node{node("d"), node("e")}, d.Down)
	require.Equal(t, downing.DownOthers, d.Verdict)
	require.Contains(t, d.String(), "down the others [d:2551 e:2551]: 3 of 5 can all talk to each other")
}

// dumbLargest finds the largest group by trying every subset.
func dumbLargest(g *linkgraph.Graph) []bool {
	var best []bool
	for bits := range 1 << len(g.Members) {
		set := make([]bool, len(g.Members))
		ok := true
		for i := range set {
			set[i] = bits&(1<<i) != 0
			for _, j := range g.Broken[i] {
				ok = ok && (!set[i] || j > i || !set[j])
			}
		}
		if !ok {
			continue
		}
		if best == nil || g.Weight(set) > g.Weight(best) || g.Weight(set) == g.Weight(best) && g.Better(set, best) {
			best = set
		}
	}
	return best
}

func TestTheLargestConnectedGroupMatchesABruteForceSearch(t *testing.T) {
	r := rand.New(rand.NewPCG(5, 6))
	for range 2000 {
		n := r.IntN(9) + 1
		var words []string
		broken := ""
		for i := range n {
			words = append(words, string(rune('a'+i))+[]string{"", "", "j"}[r.IntN(3)])
		}
		for range r.IntN(2 * n) {
			broken += fmt.Sprintf(" %c%c", 'a'+r.IntN(n), 'a'+r.IntN(n))
		}
		g := linkgraph.New(view(t, [][]string{words}, 0, "", broken), "")
		got, ok := g.Largest(nil, nil)
		require.True(t, ok)
		require.Equal(t, dumbLargest(g), got, "%v broken:%s", words, broken)
	}
}

func TestLargePartitionIsDecidedAtOnce(t *testing.T) {
	var members []membership.Member
	var cut [][2]membership.Node
	for i := range 200 {
		m := membership.Member{Node: membership.Node{Addr: fmt.Sprintf("n%03d:1", i), UID: uint64(i + 1)}, Status: membership.Up, UpNumber: uint64(i + 1)}
		for _, o := range members {
			if i >= 120 && o.UID <= 120 {
				cut = append(cut, [2]membership.Node{o.Node, m.Node})
			}
		}
		members = append(members, m)
	}
	v := membership.ViewOf(membership.Assemble(1, members, cut...), members[0].Node)
	require.Len(t, downing.KeepMajority{}.Decide(v).Down, 80)
}

func TestAllMembersAreDownedIfTooManyLinksAreBrokenToFindTheLargestGroup(t *testing.T) {
	// A ring of broken links has a huge number of largest groups.
	var members []membership.Member
	var cut [][2]membership.Node
	for i := range 90 {
		members = append(members, membership.Member{Node: membership.Node{Addr: fmt.Sprintf("n%03d:1", i), UID: uint64(i + 1)}, Status: membership.Up, UpNumber: uint64(i + 1)})
	}
	for i := range members {
		cut = append(cut, [2]membership.Node{members[i].Node, members[(i+1)%len(members)].Node})
	}
	d := downing.KeepMajority{}.Decide(membership.ViewOf(membership.Assemble(1, members, cut...), members[0].Node))
	require.Equal(t, downing.DownAll, d.Verdict)
	require.Contains(t, d.Why, "too many broken links")
}

func TestTheDefaultStableAfterGrowsWithTheClusterSize(t *testing.T) {
	for n, want := range map[int]time.Duration{3: 5 * time.Second, 10: 5 * time.Second, 11: 7 * time.Second, 51: 10 * time.Second, 101: 15 * time.Second} {
		require.Equal(t, want, stableAfter(downing.Timing{}, n), "%d members", n)
	}
	require.Equal(t, 8750*time.Millisecond, unstableAfter(downing.Timing{}, 3))
	require.Equal(t, 3*time.Second, unstableAfter(downing.Timing{StableAfter: time.Second, UnstableFor: 2 * time.Second}, 3))
}

func TestResolver(t *testing.T) { // SB-3
	at := func(s float64) time.Time { return time.Unix(1000, 0).Add(time.Duration(s * float64(time.Second))) }
	whole := view(t, sides("{a b c}"), 0, "", "")
	cut := view(t, sides("{a b} | {c}"), 0, "", "")
	t.Run("decides once nothing has changed for long enough", func(t *testing.T) {
		r := New(downing.KeepMajority{})
		require.Empty(t, r.Step(at(0), whole).Down)
		require.True(t, r.Next().IsZero())
		require.Empty(t, r.Step(at(1), cut).Down)
		require.Equal(t, at(6), r.Next())
		require.Empty(t, r.Step(at(5.9), cut).Down)
		require.Equal(t, []membership.Node{node("c")}, r.Step(at(6), cut).Down)
		require.Equal(t, at(11), r.Next(), "if nothing comes of it, it decides again")
	})
	t.Run("healing in time", func(t *testing.T) {
		r := New(downing.KeepMajority{})
		r.Step(at(0), cut)
		require.Empty(t, r.Step(at(4), whole).Down)
		require.True(t, r.Next().IsZero())
		r.Step(at(5), cut)
		require.Equal(t, at(10), r.Next())
	})
	t.Run("every change restarts the wait", func(t *testing.T) {
		r := New(downing.KeepMajority{})
		r.Step(at(0), cut)
		more := view(t, sides("{a b} | {c}"), 0, "", "ba")
		require.Empty(t, r.Step(at(4), more).Down)
		require.Equal(t, at(9), r.Next())
		up := view(t, sides("{a b d} | {c}"), 0, "", "ba")
		require.Empty(t, r.Step(at(8), up).Down)
		require.Equal(t, at(13), r.Next())
		r.Step(at(9), view(t, sides("{a b dl} | {c}"), 0, "", "ba"))
		require.Equal(t, at(13), r.Next(), "leaving isn't a change that matters")
	})
	t.Run("only the leader decides, and one that becomes it later at once", func(t *testing.T) {
		r := New(downing.KeepMajority{})
		b := view(t, sides("{b a c d e}"), 0, "", "ac bc")
		r.Step(at(0), b)
		require.Empty(t, r.Step(at(5), b).Down)
		require.True(t, r.Next().IsZero())
		led := view(t, sides("{b ad c d e}"), 0, "", "ac bc")
		require.Empty(t, r.Step(at(7), led).Down, "a was downed: a change")
		require.Equal(t, []membership.Node{node("c")}, r.Step(at(12), led).Down)
	})
	t.Run("every node that nobody else can vouch for decides by itself", func(t *testing.T) {
		r := New(downing.KeepMajority{})
		b := view(t, sides("{b a} | {c}"), 0, "", "") // c has reported a as unreachable, so b considers itself the leader
		r.Step(at(0), b)
		require.Equal(t, []membership.Node{node("c")}, r.Step(at(5), b).Down)
	})
	t.Run("a joining leader downs only itself", func(t *testing.T) {
		r := New(downing.All{})
		j := view(t, sides("{aj} | {b c}"), 0, "", "")
		r.Step(at(0), j)
		require.Empty(t, r.Step(at(4), j).Down)
		require.Equal(t, []membership.Node{node("a")}, r.Step(at(6), j).Down)
	})
	t.Run("a joining node that is cut off during an older fault still waits for StableAfter", func(t *testing.T) {
		r := New(downing.KeepMajority{})
		r.Step(at(0), view(t, sides("{aj b c d}"), 0, "", "bd cd"))
		j := view(t, sides("{aj} | {b c d}"), 0, "", "bd cd")
		r.Step(at(4), j)
		require.Empty(t, r.Step(at(5), j).Down)
		require.Equal(t, at(9), r.Next())
		require.Equal(t, []membership.Node{node("a")}, r.Step(at(9), j).Down)
	})
	t.Run("links that come and go for too long and leave no majority down everybody", func(t *testing.T) {
		r := New(downing.KeepMajority{})
		one := view(t, sides("{b a c}"), 0, "", "ab bc")
		two := view(t, sides("{b a c}"), 0, "", "ac bc")
		now := 0.0
		var d downing.Decision
		for i := 0; len(d.Down) == 0; i++ {
			require.Less(t, now, 9.0)
			d = r.Step(at(now), []membership.View{one, two}[i%2])
			now += 2
			if !r.Next().IsZero() && r.Next().Before(at(now)) {
				now = r.Next().Sub(at(0)).Seconds()
			}
		}
		require.Equal(t, downing.DownAll, d.Verdict)
		require.Len(t, d.Down, 3)
		require.InDelta(t, 8.75, now-2, 2)
	})
	t.Run("a node that can't survive speaks only for itself while links still break", func(t *testing.T) {
		r := New(downing.KeepMajority{})
		r.Step(at(0), view(t, sides("{e a b c d}"), 0, "", "eb ec ed"))
		late := view(t, sides("{e a b c d}"), 0, "", "eb ec ed ab")
		require.Empty(t, r.Step(at(4), late).Down)
		require.Equal(t, []membership.Node{node("e")}, r.Step(at(5), late).Down, "a or b will go, but which?")
	})
	t.Run("links that once recovered one after the other say nothing about a later crash", func(t *testing.T) {
		r := New(downing.KeepMajority{})
		one, two := view(t, sides("{a b c d}"), 0, "", "ad"), view(t, sides("{a b c d}"), 0, "", "ad bd")
		r.Step(at(0), two)
		r.Step(at(1), one)
		r.Step(at(2), view(t, sides("{a b c d}"), 0, "", ""))
		r.Step(at(1000), view(t, sides("{a b c e} | {d}"), 0, "", ""))
		both := view(t, sides("{a b c} | {d} | {e}"), 0, "", "")
		require.Empty(t, r.Step(at(1004), both).Down)
		require.Empty(t, r.Step(at(1008.9), both).Down)
		require.Equal(t, []membership.Node{node("d"), node("e")}, r.Step(at(1009), both).Down)
	})
	t.Run("links that only ever break aren't flapping", func(t *testing.T) {
		r := New(downing.KeepMajority{})
		broken := ""
		for i, pair := range []string{"ad", "ae", "bd", "be", "cd", "ce"} {
			broken += " " + pair
			require.Empty(t, r.Step(at(float64(i)*2), view(t, sides("{a b c d e}"), 0, "", broken)).Down)
		}
		d := r.Step(at(15), view(t, sides("{a b c d e}"), 0, "", broken))
		require.Equal(t, []membership.Node{node("d"), node("e")}, d.Down)
	})
	t.Run("a joining member delays nobody", func(t *testing.T) {
		for title, cut := range map[string]string{"on the side that survives": "{a b c} | {d e}", "on the side that loses": "{d e} | {a b c}"} {
			parts := sides(cut)
			r := New(downing.KeepMajority{})
			r.Step(at(0), view(t, parts, 0, "", ""))
			joined := slices.Clone(parts)
			joined[0] = append(slices.Clone(parts[0]), "xj")
			require.Empty(t, r.Step(at(3), view(t, joined, 0, "", "")).Down, title)
			require.Empty(t, r.Step(at(4.9), view(t, joined, 0, "", "xa xd")).Down, title)
			require.NotEmpty(t, r.Step(at(5), view(t, joined, 0, "", "xa xd")).Down, title)
		}
	})
	t.Run("a joining member isn't declared dead sooner than others", func(t *testing.T) {
		r := New(downing.KeepMajority{})
		r.Step(at(0), view(t, sides("{a b xj} | {c}"), 0, "", ""))
		late := view(t, sides("{a b xj} | {c}"), 0, "", "ax bx")
		require.Empty(t, r.Step(at(4), late).Down)
		require.Equal(t, []membership.Node{node("c")}, r.Step(at(5), late).Down)
	})
	t.Run("each member of the losing side decides by itself, also the one that doesn't lead", func(t *testing.T) {
		r := New(downing.KeepMajority{})
		e := view(t, sides("{e d} | {a b c}"), 0, "", "")
		r.Step(at(0), e)
		require.Equal(t, []membership.Node{node("d"), node("e")}, r.Step(at(5), e).Down)

		led := cutOff("d e", "a b c", "e") // here e knows that d leads
		leader, _ := led.Leader()
		require.Equal(t, node("d"), leader.Node)
		r = New(downing.KeepMajority{})
		r.Step(at(0), led)
		require.Equal(t, []membership.Node{node("d"), node("e")}, r.Step(at(5), led).Down)
	})
	t.Run("a link that breaks among losers delays nobody, even if they might have won", func(t *testing.T) {
		r := New(downing.KeepMajority{}) // c and d lose to a and b only because of their addresses
		before := view(t, sides("{c a b d e f g}"), 0, "", "ac ad bc bd")
		r.Step(at(0), before)
		require.False(t, r.seen.cannotSurvive)
		apart := view(t, sides("{c a b d e f g}"), 0, "", "ac ad bc bd cd")
		require.Empty(t, r.Step(at(4), apart).Down)
		require.Equal(t, []membership.Node{node("c"), node("d")}, r.Step(at(5), apart).Down)
	})
	t.Run("a crash on the losing side delays nobody there", func(t *testing.T) {
		r := New(downing.KeepMajority{})
		r.Step(at(0), view(t, sides("{e d} | {a b c}"), 0, "", ""))
		alone := view(t, sides("{e} | {d} | {a b c}"), 0, "", "")
		require.Empty(t, r.Step(at(4), alone).Down)
		require.Equal(t, []membership.Node{node("d"), node("e")}, r.Step(at(5), alone).Down)
	})
	t.Run("a node that has lost isn't delayed when it loses more links", func(t *testing.T) {
		r := New(downing.KeepMajority{}) // a doesn't know that c is cut off from the others as well
		r.Step(at(0), view(t, sides("{a b c d e}"), 0, "", "ab ad ae"))
		alone := view(t, sides("{a b c d e}"), 0, "", "ab ac ad ae")
		require.Empty(t, r.Step(at(4), alone).Down)
		require.Equal(t, []membership.Node{node("a")}, r.Step(at(5.1), alone).Down, "a step that comes late finds the decision due")
	})
	t.Run("a node that may still survive waits until nothing changes", func(t *testing.T) {
		r := New(downing.KeepMajority{}) // in the end, d and e are cut off from all others
		r.Step(at(0), view(t, sides("{a b c d e}"), 0, "", "ad ae"))
		require.Empty(t, r.Step(at(4), view(t, sides("{a b c d e}"), 0, "", "ad ae bd be")).Down)
		require.Empty(t, r.Step(at(5), view(t, sides("{a b c d e}"), 0, "", "ad ae bd be")).Down)
	})
	t.Run("a member without a say decides only if it leads", func(t *testing.T) {
		r := New(downing.KeepMajority{})
		x := view(t, sides("{xj d e} | {a b c}"), 0, "", "")
		r.Step(at(0), x)
		require.Empty(t, r.Step(at(6), x).Down)
	})
	t.Run("switched off", func(t *testing.T) {
		r := New(downing.Off{})
		r.Step(at(0), cut)
		r.Step(at(1), view(t, sides("{a b c}"), 0, "", "ac"))
		require.Empty(t, r.Step(at(100), cut).Down)
	})
	t.Run("a node that isn't a member decides nothing", func(t *testing.T) {
		r := New(downing.All{})
		v := membership.ViewOf(cut.State, node("z"))
		r.Step(at(0), v)
		require.Empty(t, r.Step(at(100), v).Down)
	})
}

func TestAJoiningMemberDownsItselfWhenADecisionDownsAllUpMembers(t *testing.T) { // SB-5
	for _, c := range []struct {
		title         string
		strategy      downing.Strategy
		before, after string
		stops         bool
	}{
		{"a decision downs all others", downing.KeepMajority{}, "{cj a b}", "{cj ad bd}", true},
		{"the member has made itself Up already", downing.KeepMajority{}, "{cj a b}", "{c ad bd}", true},
		{"one of the others is removed already", downing.LeaseMajority{}, "{cw a b}", "{c ad}", true},
		{"a member that counts remains", downing.KeepMajority{}, "{cj a b d}", "{cj ad bd d}", false},
		{"the member counts itself", downing.KeepMajority{}, "{c a b}", "{c ad bd}", false},
		{"the only other member is replaced", downing.KeepMajority{}, "{cj a}", "{c ad}", false},
		{"the others have left", downing.KeepMajority{}, "{cj al bl}", "{c}", false},
		{"an operator decides", downing.Off{}, "{cj a b}", "{c ad bd}", false},
	} {
		t.Run(c.title, func(t *testing.T) {
			r, now := New(c.strategy), time.Unix(1000, 0)
			require.Zero(t, r.Step(now, view(t, sides(c.before), 0, "", "")))
			d := r.Step(now, view(t, sides(c.after), 0, "", ""))
			if c.stops {
				require.Equal(t, []membership.Node{node("c")}, d.Down)
			} else {
				require.Zero(t, d)
			}
		})
	}
}

func TestAVerdictPrintsItsNameOrItsNumberIfUnknown(t *testing.T) {
	for v, want := range map[downing.Verdict]string{downing.Nothing: "nothing", downing.DownOthers: "down the others", downing.DownOwn: "down the own side", downing.DownAll: "down all", 9: "verdict 9"} {
		require.Equal(t, want, v.String())
	}
}

// Nodes compare and log the text of a strategy. It must contain no quotes, because the log would escape
// them.
func TestStrategiesAreReadable(t *testing.T) {
	for want, s := range map[string]downing.Strategy{
		"keep-majority(stable-after=7s unstable-for=5s)":                  downing.KeepMajority{StableAfter: 7 * time.Second, UnstableFor: 5 * time.Second},
		"keep-majority(role=db stable-after=7s unstable-for=5s)":          downing.KeepMajority{StableAfter: 7 * time.Second, UnstableFor: 5 * time.Second, Role: "db"},
		"static-quorum(3 role=db stable-after=7s unstable-for=5s)":        downing.StaticQuorum{StableAfter: 7 * time.Second, UnstableFor: 5 * time.Second, Role: "db", Size: 3},
		"keep-oldest(even-if-alone=true stable-after=7s unstable-for=5s)": downing.KeepOldest{StableAfter: 7 * time.Second, UnstableFor: 5 * time.Second, EvenIfAlone: true},
	} {
		require.Equal(t, want, s.String())
	}
}
