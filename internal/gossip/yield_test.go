package gossip

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster/membership"
)

// rivals holds two clusters that were formed separately: o, with the nodes o0, o1 and so on, and the
// younger cluster y.
type rivals struct {
	*world
	o, y []*simNode
}

// formRivals forms the two clusters a minute apart. settings returns the settings of a node by its name.
func formRivals(w *world, older, younger int, settings func(name string) []membership.Setting) rivals {
	form := func(prefix string, size int) (nodes []*simNode) {
		var names []string
		for i := range size {
			name := prefix + string(rune('0'+i))
			if settings != nil {
				w.config = func(c *membership.Config) { c.Settings = settings(name) }
			}
			names, nodes = append(names, name), append(nodes, w.start(name, prefix+"0"))
		}
		w.until("cluster", time.Minute, w.allUp(names...))
		return nodes
	}
	o := form("o", older)
	w.run(3 * ageTolerance)
	return rivals{w, o, form("y", younger)}
}

// meet lets the first nodes of the clusters discover each other for a time.
func (r rivals) meet(d time.Duration) {
	for range d / inviteEvery {
		r.step(r.o[0], Discovered{r.y[0].node})
		r.run(inviteEvery + time.Second)
	}
}

// requireEnded checks that all nodes have ended with a reason that contains the words, or none has if there are no words.
func requireEnded(t testing.TB, nodes []*simNode, words string) {
	t.Helper()
	for _, n := range nodes {
		if words == "" {
			require.Nil(t, n.ended, n.node.Addr)
			continue
		}
		require.NotNil(t, n.ended, n.node.Addr)
		require.Equal(t, membership.Superseded, n.ended.Reason)
		require.Contains(t, n.ended.Detail, words)
	}
}

func TestAgeSizeAndJournalDecideWhichOfTwoClustersEnds(t *testing.T) {
	const byAge, bySize, byJournal = "joins the older one", "joins the larger one", "refuses the writes"
	for title, c := range map[string]struct {
		older, younger int
		wrote          bool // whether the younger cluster has written to the journal
		oEnds, yEnds   string
	}{
		"the younger of equals":          {2, 2, false, "", byAge},
		"the younger, a little larger":   {2, 3, false, "", byAge},
		"the younger pair beside a node": {1, 2, false, "", byAge},
		"the older, much smaller":        {2, 4, false, bySize, ""},
		"the younger, much smaller":      {3, 1, false, "", bySize},
		"the fenced, although larger":    {3, 1, true, byJournal, ""},
	} {
		for _, age := range []time.Duration{0, time.Minute} {
			t.Run(title, func(t *testing.T) {
				r := formRivals(newWorld(t, 1), c.older, c.younger, nil)
				r.run(age)
				if c.wrote {
					r.step(r.y[0], JournalRead{Stamp: r.y[0].core.state.Created})
				}
				r.meet(time.Minute)
				requireEnded(t, r.o, c.oEnds)
				requireEnded(t, r.y, c.yEnds)
			})
		}
	}
}

func TestOfTwoClustersExactlyOneLoses(t *testing.T) {
	states := []string{"a:up*", "a:up* b:up*", "a:up* b:up* c:up*", "a:up* b:up* c:up* d:up*", "a:up* b:up* c:up* d:up* e:up*|a-e"}
	cluster := func(state string, age time.Duration) *Core {
		s := parse(t, state)
		s.Created = noon.Add(-age).UnixNano()
		core := memberWith(t, s, "a")
		core.now, core.formed = noon, noon.Add(-age)
		return core
	}
	invitation := func(c *Core) Invite {
		return Invite{Created: c.state.Created, Age: c.age(), Size: c.size(), Stamp: c.journal.stamp}
	}
	for _, older := range states {
		for _, newer := range states {
			o, y := cluster(older, time.Hour), cluster(newer, time.Minute)
			for _, stamp := range []int64{0, o.state.Created, y.state.Created} {
				y.journal.stamp = stamp
				require.NotEqual(t, o.compare(invitation(y)) == stays, y.compare(invitation(o)) == stays, "%s against %s", older, newer)
			}
		}
	}
}

func TestAYoungClusterReadsItsJournalBeforeItGivesWay(t *testing.T) {
	r := formRivals(newWorld(t, 1), 1, 1, nil)
	r.step(r.y[0], JournalRead{Stamp: r.o[0].core.state.Created})
	r.step(r.o[0], Discovered{r.y[0].node})
	r.run(time.Second)
	r.step(r.y[0], JournalRead{Stamp: r.y[0].core.state.Created})
	r.meet(15 * time.Second)
	requireEnded(t, r.y, "")
	requireEnded(t, r.o, "refuses the writes")
}

func TestNoClusterGivesWayToOneThatWouldRefuseAMember(t *testing.T) {
	for title, journals := range map[string]map[string]string{
		"the member that meets the cluster": {"o0": "east", "y0": "west"},
		"another member":                    {"o0": "east", "y1": "west"},
	} {
		t.Run(title, func(t *testing.T) {
			r := formRivals(newWorld(t, 1), 2, 2, func(name string) []membership.Setting {
				return []membership.Setting{{Key: "journal", Value: journals[name]}}
			})
			r.meet(time.Minute)
			requireEnded(t, r.y, "")
			require.True(t, r.y[0].warned("would refuse its nodes: setting journal is east in the cluster, west on"))

			r.step(r.y[0], JournalRead{Stamp: r.y[0].core.state.Created})
			if journals["y0"] != "" {
				r.meet(time.Minute)
			}
			requireEnded(t, r.o, "")
		})
	}
}

func TestAFencedClusterEndsAsAWhole(t *testing.T) {
	start := func(t *testing.T, journals map[string]string) (*world, []*simNode) {
		r := formRivals(newWorld(t, 1), 3, 1, func(name string) []membership.Setting {
			return []membership.Setting{{Key: "journal", Value: journals[name]}}
		})
		return r.world, r.o
	}
	fence := func(w *world, n *simNode) {
		w.step(n, JournalRead{Stamp: n.core.state.Created + 1, Setting: "journal"})
		w.step(n, Leave{n.node.Addr})
		w.run(pollFor + time.Second)
	}
	t.Run("with its members that have no journal", func(t *testing.T) {
		w, nodes := start(t, map[string]string{"o1": "east"})
		fence(w, nodes[1])
		requireEnded(t, nodes, "the journal of o1:2551")
	})
	t.Run("although a member is silent", func(t *testing.T) {
		w, nodes := start(t, map[string]string{"o1": "east"})
		w.deaf = nodes[2].node.Addr
		fence(w, nodes[1])
		requireEnded(t, nodes[:2], "the journal of o1:2551")
	})
	t.Run("by the oldest member that has the journal", func(t *testing.T) {
		w, nodes := start(t, map[string]string{"o0": "east", "o2": "east"})
		fence(w, nodes[0])
		requireEnded(t, nodes, "the journal of o0:2551")
	})
	t.Run("by a younger member whose journal was in order before", func(t *testing.T) {
		w, nodes := start(t, map[string]string{"o0": "east", "o2": "east"})
		w.step(nodes[2], JournalRead{Setting: "journal"})
		fence(w, nodes[2])
		requireEnded(t, nodes, "the journal of o2:2551")
	})
	t.Run("but not for a newcomer that may have a copy of the journal", func(t *testing.T) {
		w, nodes := start(t, map[string]string{"o0": "east", "o2": "east"})
		fence(w, nodes[2])
		requireEnded(t, nodes[:2], "")
	})
	t.Run("but not for a member with another journal", func(t *testing.T) {
		w, nodes := start(t, map[string]string{"o1": "east", "o2": "west"})
		fence(w, nodes[2])
		requireEnded(t, nodes[:2], "")
		require.Equal(t, membership.Left, nodes[2].ended.Reason)
	})
}
