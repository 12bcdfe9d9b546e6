package gossip

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster/membership"
)

func TestANodeJoinsThroughAddressesGivenAfterItHasStarted(t *testing.T) {
	t.Run("through a node that isn't a member: no cluster is formed, and it goes on trying", func(t *testing.T) {
		w := newWorld(t, 1)
		x, y := w.start("x"), w.start("y")
		w.step(x, JoinNode{addrOf("y")})
		w.run(2 * time.Second)
		require.False(t, x.core.joined())
		require.False(t, y.core.joined())
		w.step(y, JoinNode{addrOf("y")})
		w.until("cluster", 5*time.Second, w.allUp("x", "y"))
		before := len(y.events)
		w.step(y, JoinNode{addrOf("y")})
		w.step(x, JoinNode{addrOf("y")})
		w.step(x, JoinSeeds{[]string{addrOf("z")}})
		w.run(2 * time.Second)
		require.Len(t, y.events, before, "a member stays in its cluster")
	})
	t.Run("through seeds, named again and again", func(t *testing.T) {
		w := newWorld(t, 2)
		nodes := []*simNode{w.start("b"), w.start("c"), w.start("a")}
		for range 3 {
			for _, n := range nodes {
				w.step(n, JoinSeeds{[]string{addrOf("a"), addrOf("b"), addrOf("c")}})
			}
			w.run(100 * time.Millisecond)
		}
		w.until("cluster", 5*time.Second, w.allUp("a", "b", "c"))
	})
	t.Run("another seed when the first doesn't answer", func(t *testing.T) {
		w := newWorld(t, 3)
		w.form("a", "b")
		x := w.start("x", "nowhere")
		w.run(3 * time.Second)
		w.step(x, JoinSeeds{[]string{"no address"}})
		w.step(x, JoinNode{addrOf("b")})
		w.until("cluster", 5*time.Second, w.allUp("a", "b", "x"))
	})
}

func TestANodeThatCannotJoinInTimeGivesUpAndReportsWhy(t *testing.T) {
	impatient := func(c *membership.Config) { c.GiveUpAfter = 10 * time.Second }
	t.Run("a node that finds no cluster reports the answer of each seed", func(t *testing.T) {
		w := newWorld(t, 1)
		w.config = impatient
		w.start("quiet")
		w.cut(true, []string{"quiet"}, []string{"x"})
		w.config = nil
		w.start("b", "a", "b")
		w.config = impatient
		x := w.start("x", "a", "b", "quiet")
		w.run(9900 * time.Millisecond)
		require.Nil(t, x.ended)
		w.until("end", time.Second, w.ended(x))
		require.Equal(t, membership.NotJoined, x.ended.Reason)
		require.Contains(t, x.ended.Detail, "a:2551 refuses the connection, b:2551 is in no cluster either, quiet:2551 doesn't answer; check that")
	})
	t.Run("a node that isn't admitted says where to look", func(t *testing.T) {
		w := newWorld(t, 1)
		w.form("a", "b", "c")
		w.nodes[addrOf("c")].alive = false
		w.nodes[addrOf("b")].alive = false // and it isn't downed, so c can't be removed
		w.run(3 * time.Second)
		w.config = impatient
		x := w.start("c", "a")
		w.until("end", 15*time.Second, w.ended(x))
		require.Equal(t, membership.NotJoined, x.ended.Reason)
		require.Contains(t, x.ended.Detail, "a:2551 is a member but doesn't let this node in")
	})
	t.Run("a node that has joined doesn't give up", func(t *testing.T) {
		w := newWorld(t, 1)
		w.config = impatient
		w.form("a", "b")
		w.run(30 * time.Second)
		w.until("cluster", time.Second, w.allUp("a", "b"))
	})
}

func TestConflictingSettingsBlockAJoinUnlessChecksOrPolicyAllowThem(t *testing.T) {
	majors := func(cluster, joining string) error {
		if cluster[:1] != joining[:1] {
			return fmt.Errorf("is %s in the cluster, %s on the joining node: the first number must be the same", cluster, joining)
		}
		return nil
	}
	with := func(c *membership.Config, value string, checks map[string]membership.Check, policy membership.Compatibility) {
		c.Checks, c.Compatibility = checks, policy
		if value != "" {
			c.Settings = []membership.Setting{{Key: "format", Value: value}}
		}
	}
	own := map[string]membership.Check{"format": majors}
	must := map[string]membership.Check{"format": membership.MustMatch}
	for _, c := range []struct {
		title           string
		cluster, joiner string
		clusterChecks   map[string]membership.Check
		joinerChecks    map[string]membership.Check
		clusterPolicy   membership.Compatibility
		policy          membership.Compatibility
		settingConflict string // empty if the node is admitted
		warned          bool
	}{
		{title: "equal", cluster: "1.1", joiner: "1.1"},
		{title: "different", cluster: "1.1", joiner: "1.2", settingConflict: `setting format is 1.1 in the cluster, 1.2 on the joining node`},
		{title: "missing on the joining node", cluster: "1.1"},
		{title: "missing in the cluster", joiner: "1.1"},
		{title: "their own check accepts", cluster: "1.1", joiner: "1.2", clusterChecks: own, joinerChecks: own},
		{title: "their own check refuses", cluster: "1.1", joiner: "2.1", clusterChecks: own, joinerChecks: own, settingConflict: "the first number must be the same"},
		{title: "only the cluster knows of the looser check", cluster: "1.1", joiner: "1.2", clusterChecks: own, settingConflict: `setting format is 1.1`},
		{title: "only the joining node insists", joiner: "1.1", joinerChecks: must, settingConflict: "setting format is missing in the cluster"},
		{title: "only the cluster insists", cluster: "1.1", clusterChecks: must, settingConflict: "setting format is missing on the joining node"},
		{title: "warned", cluster: "1.1", joiner: "1.2", policy: membership.Warn, warned: true},
		{title: "ignored", cluster: "1.1", joiner: "1.2", policy: membership.Ignore},
		{title: "ignored by the cluster, enforced by the joining node", cluster: "1.1", joiner: "1.2", clusterPolicy: membership.Ignore, settingConflict: `setting format is 1.1`},
	} {
		t.Run(c.title, func(t *testing.T) {
			w := newWorld(t, 1)
			w.config = func(cfg *membership.Config) { with(cfg, c.cluster, c.clusterChecks, c.clusterPolicy) }
			w.form("a", "b")
			w.config = func(cfg *membership.Config) { with(cfg, c.joiner, c.joinerChecks, c.policy) }
			x := w.start("x", "a", "b")
			if c.settingConflict == "" {
				w.until("cluster", 5*time.Second, w.allUp("a", "b", "x"))
				require.Equal(t, c.warned, x.warned("doesn't suit"))
				return
			}
			w.until("end", 5*time.Second, w.ended(x))
			require.Equal(t, membership.Incompatible, x.ended.Reason)
			require.Contains(t, x.ended.Detail, c.settingConflict)
		})
	}
	require.NoError(t, membership.MustMatch("", ""))
	require.Error(t, membership.MustMatch("a", ""))
	require.Error(t, membership.MustMatch("", "a"))
}

// A node joins and then gets no gossip, for instance because it doesn't accept messages as large
// as the others do. It keeps nobody waiting for long, and the leader names it.
func TestADeafNodeKeepsNobodyFromJoining(t *testing.T) {
	seeds(t, 10, func(w *world) {
		w.form("a", "b", "c")
		a, x := w.nodes[addrOf("a")], w.start("x", "a")
		w.until("admission", 5*time.Second, func() bool { _, ok := a.core.current().Member(x.node); return ok })
		w.deaf = x.node.Addr
		if m, _ := a.core.current().Member(x.node); m.Status != membership.Joining {
			return // x confirmed its admission before it became deaf
		}
		w.start("d", "a")
		w.until("d is up", 20*time.Second, func() bool {
			d, ok := a.core.current().Member(w.nodes[addrOf("d")].node)
			return ok && d.Status == membership.Up
		})
		require.True(w.t, a.warned("answers heartbeats, but hasn't confirmed"))
	})
}

func TestMembersStayJoiningUntilTheMinimumOfARoleIsMet(t *testing.T) {
	for _, weakly := range []time.Duration{-1, 3 * time.Second} {
		w := newWorld(t, 1)
		w.config = func(c *membership.Config) {
			c.Minimum = membership.Minimum{Members: 3, Roles: map[string]int{"backend": 2}}
			c.WeaklyUpAfter = weakly
		}
		frontend := w.config
		backend := func(c *membership.Config) { frontend(c); c.Roles = []string{"backend"} }
		waits := func(names ...string) {
			w.run(10 * time.Second)
			for _, name := range names {
				for _, m := range w.nodes[addrOf(name)].core.current().Members() {
					require.Equal(t, membership.Joining, m.Status)
				}
			}
		}
		w.start("a", "a")
		w.config = backend
		w.start("b", "a")
		waits("a", "b")
		w.config = frontend
		w.start("c", "a")
		waits("a", "b", "c")
		w.config = backend
		w.start("d", "a")
		w.until("cluster", 2*time.Second, w.allUp("a", "b", "c", "d"))
	}
}

func TestAfterPrepareShutdownNoNodeJoinsAndMembersCanLeave(t *testing.T) {
	seeds(t, 30, func(w *world) {
		w.form("a", "b", "c")
		all := []*simNode{w.nodes[addrOf("a")], w.nodes[addrOf("b")], w.nodes[addrOf("c")]}
		late := w.start("d", "a", "b", "c")
		w.run(time.Duration(w.rand.IntN(100)) * time.Millisecond) // the node may be Joining, Up, or not a member yet
		w.step(all[1], PrepareShutdown{})
		w.step(all[2], PrepareShutdown{})
		w.until("ready", 10*time.Second, func() bool {
			for _, n := range all {
				for _, m := range n.core.current().Members() {
					if m.Status != membership.ReadyForShutdown && m.Node != late.node {
						return false
					}
				}
			}
			return true
		})
		w.run(3 * time.Second)
		v := all[0].core.current()
		if m, ok := v.Member(late.node); ok {
			require.Contains(w.t, []membership.Status{membership.Joining, membership.ReadyForShutdown}, m.Status)
		}
		x := w.start("e", "a", "b", "c")
		w.run(5 * time.Second)
		require.False(w.t, x.core.joined(), "nobody is let in any more")
		for _, n := range all { // one after the other, as an operator stops the processes
			w.step(n, Leave{n.node.Addr})
			w.until("departure", 10*time.Second, w.ended(n))
			require.Equal(w.t, membership.Left, n.ended.Reason)
		}
		require.Nil(w.t, late.ended)
		if late.core.joined() {
			require.True(w.t, late.core.current().Closing)
		}
	})
}

func TestShutdownOfAllWaitsForAnUnreachableMember(t *testing.T) {
	w := newWorld(t, 1)
	w.form("a", "b", "c")
	w.step(w.nodes[addrOf("a")], PrepareShutdown{})
	b := w.nodes[addrOf("b")]
	w.cut(true, []string{"c"}, []string{"a", "b"})
	w.run(5 * time.Second)
	require.Equal(t, membership.PreparingForShutdown, b.core.current().SelfMember().Status, "c may not know")
	w.cut(false, []string{"c"}, []string{"a", "b"})
	w.until("ready", 10*time.Second, func() bool { return b.core.current().SelfMember().Status == membership.ReadyForShutdown })
	require.Nil(t, b.ended)
}

// A node without seeds has nobody to ask once it has lost contact with the member that admitted it.
func TestAnInvitedNodeThatMissedItsWelcomeIsNotStranded(t *testing.T) {
	admit := func(t *testing.T) (w *world, b, x *simNode) {
		w = newWorld(t, 1)
		w.form("a", "b")
		a, b, x := w.nodes[addrOf("a")], w.nodes[addrOf("b")], w.start("x")
		w.step(x, HoldForming{Held: true, Refused: true, AnyNode: true})
		w.step(x, JoinSeeds{[]string{addrOf("x")}})
		w.step(a, Discovered{x.node})
		w.until("the request to join", time.Second, func() bool { return x.core.seeding.phase == joinWaiting })
		w.cut(true, []string{"x"}, []string{"a", "b"})
		w.step(a, Received{Join{From: x.node, Cluster: a.core.cfg.Cluster}})
		w.run(8 * time.Second)
		require.True(t, b.core.state.has(x.node))
		require.False(t, x.core.joined())
		return w, b, x
	}
	t.Run("is invited again", func(t *testing.T) {
		w, b, x := admit(t)
		w.cut(false, []string{"x"}, []string{"a", "b"})
		w.step(b, Discovered{x.node})
		w.until("cluster", 5*time.Second, w.allUp("a", "b", "x"))
	})
	t.Run("stops if no invitation arrives", func(t *testing.T) {
		w, _, x := admit(t)
		w.run(25 * time.Second)
		require.Nil(t, x.ended)
		w.until("end", 5*time.Second, w.ended(x))
		require.Equal(t, membership.Evicted, x.ended.Reason)
	})
}

func TestADiscoveredNodeIsInvitedAgainAtOnce(t *testing.T) {
	w := newWorld(t, 1)
	w.form("a")
	a, x := w.nodes[addrOf("a")], w.start("x")
	w.step(a, Discovered{x.node})
	w.run(time.Second) // x is still starting, and ignores that invitation
	w.step(x, HoldForming{Held: true, AnyNode: true})
	w.step(x, JoinSeeds{[]string{addrOf("x")}})
	w.step(a, Discovered{x.node})
	w.until("cluster", 2*time.Second, w.allUp("a", "x"))
}

func TestWaitingForTheDatabaseDoesNotCountTowardsGivingUp(t *testing.T) {
	w := newWorld(t, 1)
	w.form("a")
	w.config = func(c *membership.Config) { c.GiveUpAfter = 10 * time.Second }
	x := w.start("x")
	w.step(x, HoldForming{Held: true, AnyNode: true})
	w.step(x, JoinSeeds{[]string{addrOf("x")}})
	w.run(15 * time.Second)
	w.step(x, HoldForming{Held: true, Refused: true, AnyNode: true})
	w.step(w.nodes[addrOf("a")], Discovered{x.node})
	w.until("cluster", 2*time.Second, w.allUp("a", "x"))
}
