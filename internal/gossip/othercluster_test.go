package gossip

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/codec"
)

// crash removes nodes; from then on their addresses refuse connections.
func (w *world) crash(names ...string) {
	for _, name := range names {
		w.nodes[addrOf(name)].alive = false
	}
}

// otherClusters returns the other clusters that a node has reported.
func (n *simNode) otherClusters() (all []membership.OtherCluster) {
	for _, e := range n.events {
		if o, ok := e.(membership.OtherCluster); ok {
			all = append(all, o)
		}
	}
	return all
}

// town starts five nodes, of which the first two are the seeds.
func (w *world) town() []*simNode {
	w.t.Helper()
	for _, name := range []string{"a", "b", "c", "d", "e"} {
		w.start(name, "a", "b")
	}
	w.until("cluster", time.Minute, w.allUp("a", "b", "c", "d", "e"))
	return []*simNode{w.nodes[addrOf("c")], w.nodes[addrOf("d")], w.nodes[addrOf("e")]}
}

// Seeds that were killed are restarted, at once or long after, while other members are
// alive.
func TestSeedsThatComeBackJoinTheClusterThatLives(t *testing.T) {
	for title, c := range map[string]struct {
		seeds  []string
		killed []string
	}{
		"both of two":       {[]string{"a", "b"}, []string{"a", "b"}},
		"the only one":      {[]string{"a"}, []string{"a"}},
		"the first of two":  {[]string{"a", "b"}, []string{"a"}},
		"the only one last": {[]string{"e"}, []string{"e"}},
	} {
		t.Run(title, func(t *testing.T) {
			seeds(t, 10, func(w *world) {
				all := []string{"a", "b", "c", "d", "e"}
				for _, name := range all {
					w.start(name, c.seeds...)
				}
				w.until("cluster", time.Minute, w.allUp(all...))
				w.crash(c.killed...)
				downed := w.rand.IntN(2) == 0
				w.run(time.Duration(w.rand.Int64N(int64(20 * time.Second))))
				if downed {
					for _, name := range all {
						if n := w.nodes[addrOf(name)]; n.alive {
							for _, k := range c.killed {
								w.step(n, DownAt{addrOf(k)})
							}
							break
						}
					}
					w.run(time.Duration(w.rand.Int64N(int64(20 * time.Second))))
				}
				for _, name := range c.killed {
					w.start(name, c.seeds...)
				}
				w.until("one cluster", time.Minute, w.allUp(all...))
				require.Len(w.t, w.formed, 1, "seed %d", w.seed)
			})
		})
	}
}

func TestAFirstSeedThatWaitsForOthersIsInvited(t *testing.T) {
	w := newWorld(t, 1)
	w.town()
	w.cut(true, []string{"a", "b"}, []string{"c", "d", "e"})
	w.crash("a", "b")
	w.step(w.nodes[addrOf("c")], DownAt{addrOf("a")})
	w.step(w.nodes[addrOf("c")], DownAt{addrOf("b")})
	w.until("three", 10*time.Second, w.allUp("c", "d", "e"))
	w.cut(true, []string{"a"}, []string{"b"})
	a := w.start("a", "a", "b")
	w.run(30 * time.Second)
	require.False(t, a.core.joined(), "b can't be asked")
	w.cut(false, []string{"a"}, []string{"c", "d", "e"})
	w.until("four", 10*time.Second, w.allUp("a", "c", "d", "e"))
}

// two makes two clusters, {a, b} and the older {c, d, e}, that meet when the cut ends.
func (w *world) two(apart time.Duration) (young, old []*simNode) {
	w.t.Helper()
	old = w.town()
	w.run(3 * ageTolerance)
	w.cut(true, []string{"a", "b"}, []string{"c", "d", "e"})
	w.crash("a", "b")
	w.step(old[0], DownAt{addrOf("a")})
	w.step(old[0], DownAt{addrOf("b")})
	w.until("the older one", 10*time.Second, w.allUp("c", "d", "e"))
	young = []*simNode{w.start("a", "a", "b"), w.start("b", "a", "b")}
	w.until("the younger one", 10*time.Second, w.allUp("a", "b"))
	w.run(apart)
	w.cut(false, []string{"a", "b"}, []string{"c", "d", "e"})
	return young, old
}

func TestTwoClustersThatMeetReportEachOtherOnceAMinute(t *testing.T) {
	seeds(t, 5, func(w *world) {
		w.config = func(cfg *membership.Config) { cfg.YieldFor = -1 }
		young, old := w.two(time.Minute)
		all := slices.Concat(young, old)
		w.run(10 * time.Second)
		for _, n := range all {
			require.Len(w.t, n.otherClusters(), 1, "seed %d: %v", w.seed, n.node)
			o := n.otherClusters()[0]
			require.NotEqual(w.t, o.Created, o.Own)
			require.Equal(w.t, n.core.current().Created, o.Own)
			require.Contains(w.t, o.String(), `there are two clusters named "test"`)
		}
		require.Contains(w.t, young[0].otherClusters()[0].String(), "this node to the younger one")
		require.Contains(w.t, old[0].otherClusters()[0].String(), "this node to the older one")
		w.run(5 * time.Minute)
		for _, n := range all {
			require.Nil(w.t, n.ended, "neither gives way")
			require.InDelta(w.t, 5, len(n.otherClusters()), 1, "seed %d: %v", w.seed, n.node)
		}
	})
}

func TestAYoungerClusterGivesWay(t *testing.T) {
	for _, c := range []struct {
		title  string
		yield  time.Duration
		apart  time.Duration
		yields bool
	}{
		{"while it is very young", 0, 3 * time.Second, true},
		{"not at once when it is older", 0, 15 * time.Second, false},
		{"at any age, with Always", membership.Always, 2 * time.Minute, true},
		{"within the configured time", time.Minute, 40 * time.Second, true},
		{"never, with a negative time", -1, 0, false},
	} {
		t.Run(c.title, func(t *testing.T) {
			seeds(t, 4, func(w *world) {
				w.config = func(cfg *membership.Config) { cfg.YieldFor = c.yield }
				young, old := w.two(c.apart)
				w.run(10 * time.Second)
				for _, n := range old {
					require.Nil(w.t, n.ended)
				}
				for _, n := range young {
					if !c.yields {
						require.Nil(w.t, n.ended)
						continue
					}
					require.NotNil(w.t, n.ended, "seed %d: %v", w.seed, n.node)
					require.Equal(w.t, membership.Superseded, n.ended.Reason)
					require.Contains(w.t, n.ended.Detail, "after a restart, this node joins the older one")
				}
				if c.yields {
					w.start("a", "a", "b")
					w.start("b", "a", "b")
					w.until("one cluster", time.Minute, w.allUp("a", "b", "c", "d", "e"))
				}
			})
		})
	}
}

func TestAnEstablishedClusterGivesWayToALastingOlderOne(t *testing.T) {
	for title, stamp := range map[string]int64{"the stamps agree": 0, "the clock of the older one was ahead": 1 << 62} {
		t.Run(title, func(t *testing.T) {
			seeds(t, 4, func(w *world) {
				w.config = func(cfg *membership.Config) {
					if len(w.formed) == 0 {
						cfg.CreatedAfter = stamp
					}
				}
				young, old := w.two(time.Minute)
				w.run(rivalFor - time.Second)
				require.Nil(w.t, young[0].ended)
				w.run(30 * time.Second)
				for _, n := range young {
					require.NotNil(w.t, n.ended, "seed %d: %v", w.seed, n.node)
				}
				for _, n := range old {
					require.Nil(w.t, n.ended)
				}
				w.start("a", "a", "b")
				w.start("b", "a", "b")
				w.until("one cluster", time.Minute, w.allUp("a", "b", "c", "d", "e"))
			})
		})
	}
}

// A first seed whose welcome is lost forms a cluster of its own, while it is a joining member of the older one.
func TestAnAdmittedNodeThatFormedItsOwnClusterGivesWay(t *testing.T) {
	seeds(t, 4, func(w *world) {
		old := []string{"b", "c", "d"}
		w.form(old...)
		w.run(3 * ageTolerance)
		w.cut(true, []string{"a"}, old)
		a, b := w.start("a", "a"), w.nodes[addrOf("b")]
		w.until("its own cluster", 10*time.Second, w.allUp("a"))
		w.step(b, Received{Join{From: a.node, Cluster: "test"}})
		require.True(w.t, b.core.current().has(a.node))
		w.cut(false, []string{"a"}, old)
		w.until("it gives way", time.Minute, w.ended(a))
		require.Equal(w.t, membership.Superseded, a.ended.Reason)
		w.start("a", "a", "b")
		w.until("one cluster", time.Minute, w.allUp("a", "b", "c", "d"))
	})
}

func TestBriefContactsWithAnOlderClusterEndNothing(t *testing.T) {
	w := newWorld(t, 1)
	w.form("a", "b")
	a := w.nodes[addrOf("a")]
	for range 3 {
		w.run(3 * time.Minute)
		w.step(a, Received{Invite{node("sleeper"), a.node, "test", 1, 24 * time.Hour, 0, 0}})
	}
	require.Len(t, a.otherClusters(), 3)
	require.Nil(t, a.ended)
}

func TestAgesSurviveTheWire(t *testing.T) {
	reg, a, b := registry(t), node("a"), node("b")
	for _, m := range []Message{
		Invite{a, b, "shop", 7, time.Hour, 0, 0}, Invite{a, b, "shop", 7, 0, 3, 9}, Welcome{a, b, State{}, time.Hour},
		MetOtherCluster{a, b, 7, b, 8, true, true, ""}, MetOtherCluster{a, b, 7, b, 6, true, false, "why"},
	} {
		typ, err := reg.Of(m)
		require.NoError(t, err)
		body, err := typ.Append(codec.Scope{}, nil, m)
		require.NoError(t, err)
		got, err := typ.Decode(codec.Scope{}, body)
		require.NoError(t, err)
		if welcome, ok := got.(Welcome); ok {
			welcome.State = State{}
			got = welcome
		}
		require.Equal(t, m, got)
	}
}

func TestPartsThatDeclaredEachOtherDeadReportIt(t *testing.T) {
	w := newWorld(t, 1)
	w.form("a", "b", "c", "d")
	left, right := []string{"a", "b"}, []string{"c", "d"}
	w.cut(true, left, right)
	w.run(2 * time.Second)
	for _, name := range right {
		w.step(w.nodes[addrOf("a")], DownAt{addrOf(name)})
	}
	for _, name := range left {
		w.step(w.nodes[addrOf("c")], DownAt{addrOf(name)})
	}
	w.until("left", 10*time.Second, w.allUp(left...))
	w.until("right", 10*time.Second, w.allUp(right...))
	w.run(2 * splitAfter)
	w.cut(false, left, right)
	w.run(30 * time.Second)
	for _, name := range slices.Concat(left, right) {
		n := w.nodes[addrOf(name)]
		require.NotEmpty(t, n.otherClusters(), name)
		require.Contains(t, n.otherClusters()[0].String(), "have declared each other dead")
		require.Nil(t, n.ended)
	}
}

func TestAMemberThatWasRemovedAndIsSlowToEndIsNoOtherCluster(t *testing.T) {
	w := newWorld(t, 1)
	w.form("a", "b", "c")
	a, b := w.nodes[addrOf("a")], w.nodes[addrOf("b")]
	w.crash("b")
	w.step(a, DownAt{b.node.Addr})
	w.until("two", 10*time.Second, w.allUp("a", "c"))
	w.step(a, Met{b.node})
	w.run(30 * time.Second)
	w.step(a, Met{b.node})
	require.Empty(t, a.otherClusters())
}

func TestSeedsAreLookedAfterByAllMembersTogether(t *testing.T) {
	for _, size := range []int{1, 10} {
		w := newWorld(t, 1)
		looks := 0
		for i := range size {
			w.start(names(size)[i], "n01", "gone")
		}
		w.until("cluster", time.Minute, w.allUp(names(size)...))
		for _, n := range w.nodes {
			n.look = func() { looks++ }
		}
		w.run(time.Minute)
		require.InDelta(t, 60, looks, 15, "a seed that isn't the first is looked at once a second by all %d", size)
	}
}

func TestAnswersOfSeedsAreLoggedOncePerChange(t *testing.T) {
	w := newWorld(t, 1)
	x := w.start("x", "a", "b")
	w.cut(true, []string{"x"}, []string{"a"})
	w.run(10 * time.Second)
	require.Equal(t, []string{"seed b:2551 refuses the connection", "seed a:2551 doesn't answer"}, x.said)
	w.step(x, NoAnswer{Addr: addrOf("a"), Why: `belongs to cluster "b"`})
	require.Contains(t, x.core.JoinPending(), `a:2551 belongs to cluster "b", b:2551 refuses the connection; check that`)
	w.run(10 * time.Second)
	w.start("b", "a", "b")
	w.run(10 * time.Second)
	require.Equal(t, []string{`seed a:2551 belongs to cluster "b"`, "seed b:2551 is in no cluster either"}, x.said[2:])
	require.Contains(t, x.core.JoinPending(), "b:2551 is in no cluster either")
}

func TestASeedThatIsThisNodeUnderAnotherNameIsDetected(t *testing.T) {
	t.Run("as the first: it ends, since nobody can form a cluster", func(t *testing.T) {
		w := newWorld(t, 1)
		x := w.start("x", "alias")
		for range 10 {
			w.step(x, NoAnswer{Addr: addrOf("alias"), Why: "is this very node", Self: true})
			w.run(time.Second)
		}
		require.NotNil(t, x.ended)
		require.Equal(t, membership.Incompatible, x.ended.Reason)
		require.Contains(t, x.ended.Detail, "the first seed, alias:2551, is this very node, which is known as x:2551")
		require.Contains(t, x.ended.Detail, "set the advertised address (cluster.advertise) to alias:2551")
	})
	t.Run("as another one: it doesn't count", func(t *testing.T) {
		w := newWorld(t, 1)
		x := w.start("x", "x", "alias")
		w.step(x, NoAnswer{Addr: addrOf("alias"), Why: "is this very node", Self: true})
		w.until("cluster", time.Second, w.allUp("x"))
	})
}
