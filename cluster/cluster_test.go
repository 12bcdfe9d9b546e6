package cluster_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/remote"
	"github.com/troupe-go/troupe/testkit"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// inCluster runs a test of nodes that join through a, b or c.
func inCluster(t *testing.T, test func(t *testing.T, w *clustertest.World)) {
	t.Helper()
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		w.Seeds = []string{"a:1", "b:1", "c:1"}
		test(t, w)
	})
}

func TestThreeNodesFormOneCluster(t *testing.T) {
	inCluster(t, func(t *testing.T, w *clustertest.World) {
		begin := time.Now()
		nodes := w.Start("a:1", "b:1", "c:1")
		require.Less(t, time.Since(begin), 2*time.Second, "at most one question was asked again")
		a := nodes[0]
		v := a.State()
		oldest, ok := v.Oldest("")
		require.True(t, ok)
		require.Equal(t, a.Self(), oldest.Node, "the node that formed the cluster is the oldest")
		leader, ok := v.Leader()
		require.True(t, ok)
		require.Equal(t, "a:1", leader.Addr)
		require.True(t, a.Up().IsOpen())
		require.NoError(t, a.Err())
		require.Equal(t, "test", a.Name())
		require.Same(t, a.System(), a.System())
		require.Equal(t, "a:1", a.Remote().Addr())
		for _, n := range nodes[1:] {
			require.Equal(t, v.Created, n.State().Created)
		}
	})
}

func TestStartWaitsUntilUp(t *testing.T) {
	inCluster(t, func(t *testing.T, w *clustertest.World) {
		w.Start("a:1")
		log := testkit.Logger(t)
		sys, err := actor.NewSystem("test", actor.Config{Logger: &log})
		require.NoError(t, err)
		cl, err := cluster.Start(context.Background(), sys, cluster.Config{
			Listen: "b:1", Advertise: "b:1", Seeds: w.Seeds, Roles: []string{"ledger"},
			Remote: remote.Config{Transport: w.Net.Node("b:1")},
		})
		require.NoError(t, err)
		self := cl.State().SelfMember()
		require.Equal(t, membership.Up, self.Status)
		require.Equal(t, []string{"ledger"}, self.Roles)
		require.NoError(t, cl.Leave(context.Background()))
		require.ErrorIs(t, cl.Err(), cluster.ErrLeft)
	})
}

func TestStartReturnsTheCauseOfAFailedJoinOrAnInvalidConfig(t *testing.T) {
	open := func(w *clustertest.World, cfg cluster.Config) error {
		quiet := zerolog.Nop()
		sys, err := actor.NewSystem("test", actor.Config{Logger: &quiet})
		require.NoError(t, err)
		defer func() { require.NoError(t, sys.Stop(context.Background())) }()
		if cfg.Remote.Transport == nil {
			cfg.Remote.Transport = w.Net.Node("x:1")
		}
		cfg.Listen, cfg.Advertise = "x:1", "x:1"
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		_, err = cluster.Start(ctx, sys, cfg)
		return err
	}
	inCluster(t, func(t *testing.T, w *clustertest.World) {
		w.Start("a:1", "b:1")
		require.ErrorContains(t, open(w, cluster.Config{Seeds: []string{"nowhere:1", "x:1"}}),
			"nowhere:1 refuses the connection: nothing listens there; check that the seeds run")
		require.ErrorIs(t, open(w, cluster.Config{Seeds: []string{"nowhere:1"}}), context.DeadlineExceeded)
		err := open(w, cluster.Config{Seeds: w.Seeds, Downing: downing.All{}})
		require.ErrorIs(t, err, cluster.ErrIncompatible)
		require.ErrorContains(t, err, "setting cluster.downing is")
		require.ErrorContains(t, open(w, cluster.Config{Seeds: []string{"x"}}), "want host:port")
		require.ErrorContains(t, open(w, cluster.Config{Downing: downing.StaticQuorum{}}), "Downing: static quorum of 0")
		require.ErrorContains(t, open(w, cluster.Config{Heartbeat: cluster.Heartbeat{Every: -1, Threshold: -1, MonitoredBy: -1}}), "Heartbeat.Every")
		require.ErrorContains(t, open(w, cluster.Config{Remote: remote.Config{Transport: w.Net.Node("x:1"), FrameMax: 1}}), "FrameMax")
	})
}

func TestJoinLaterWaitsForACallOfJoin(t *testing.T) {
	inCluster(t, func(t *testing.T, w *clustertest.World) {
		a := w.Start("a:1")[0]
		x := w.Open("x:1", func(c *clustertest.Config) { c.JoinLater, c.Seeds = true, nil })
		<-time.After(3 * time.Second)
		require.Empty(t, x.State().Members())
		require.ErrorContains(t, x.Join("a"), "want host:port")
		require.NoError(t, x.Join("a:1"))
		w.AwaitUp(5*time.Second, a, x)
		require.NoError(t, x.Join("b:1"), "has no effect any more")
	})
}

// A service begins to join only after its setup, but the members find it as soon as it listens.
func TestAFirstSeedRemembersAnInvitationFromBeforeItBeganToJoin(t *testing.T) {
	for title, join := range map[string]func(*cluster.Cluster) error{
		"with its configured seeds": func(c *cluster.Cluster) error { return c.JoinSeeds("a:1") },
		"with other seeds":          func(c *cluster.Cluster) error { return c.JoinSeeds("a:1", "absent:1") },
	} {
		t.Run(title, func(t *testing.T) {
			inCluster(t, func(t *testing.T, w *clustertest.World) {
				w.Seeds = []string{"a:1"}
				nodes := w.Start("a:1", "b:1")
				w.Stop(nodes[0])
				w.AwaitUp(5*time.Second, nodes[1])
				a := w.Open("a:1", func(c *clustertest.Config) { c.JoinLater = true })
				<-time.After(time.Second)
				require.NoError(t, join(a))
				w.AwaitUp(2*time.Second, a, nodes[1])
			})
		})
	}
}

// A node may get the address of another cluster's seed, and be invited by that cluster.
func TestAnEarlyInvitationDoesNotOverrideTheSeeds(t *testing.T) {
	inCluster(t, func(t *testing.T, w *clustertest.World) {
		inviting, wanted := w.Open("a:1", withSeeds("a:1", "x:1")), w.Open("b:1", withSeeds("b:1"))
		x := w.Open("x:1", func(c *clustertest.Config) { c.JoinLater, c.Seeds = true, nil })
		<-time.After(3 * time.Second)
		require.NoError(t, x.Join("b:1"))
		w.AwaitUp(time.Second, wanted, x)
		w.AwaitUp(0, inviting)
	})
}

// listen returns a subscriber on n, and a channel with the changes that it receives.
func listen(t *testing.T, n *cluster.Cluster, name string) (actor.PID, chan cluster.Change) {
	t.Helper()
	got := make(chan cluster.Change, 1000)
	pid, err := n.System().Spawn(name, func() actor.Actor {
		return actor.Func(func(ctx *actor.Context) { got <- ctx.Message().(cluster.Change) })
	})
	require.NoError(t, err)
	n.Subscribe(pid)
	return pid, got
}

func TestASubscriberReceivesASnapshotThenEventsUntilItUnsubscribes(t *testing.T) {
	inCluster(t, func(t *testing.T, w *clustertest.World) {
		nodes := w.Start("a:1", "b:1")
		a := nodes[0]
		pid, got := listen(t, a, "listener")
		first := <-got
		require.Len(t, first.Events, 1)
		require.Len(t, first.Events[0].(membership.Snapshot).View.Members(), 2)
		c := w.Open("c:1")
		w.AwaitUp(5*time.Second, nodes[0], nodes[1], c)
		synctest.Wait()
		require.Equal(t, []string{"joined c:1", "up c:1"}, eventsOf(got))
		a.Unsubscribe(pid)
		w.Stop(c)
		w.Until("removal", 5*time.Second, func() bool { return len(nodes[1].Members()) == 2 })
		synctest.Wait()
		require.Empty(t, eventsOf(got))
		require.ErrorIs(t, c.Err(), cluster.ErrLeft)
		select {
		case <-c.Done():
		default:
			require.Fail(t, "not done")
		}

		_, last := listen(t, a, "last")
		<-last
		// The last phase stops the listener without waiting for its mailbox. Virtual time passes only
		// once every goroutine is idle, so this pause lets the listener handle the last changes.
		require.NoError(t, a.System().OnStop(actor.PhaseBeforeSystemTerminate, "await the listener", func(context.Context) error {
			time.Sleep(time.Millisecond)
			return nil
		}))
		w.Stop(a)
		words := eventsOf(last)
		require.Equal(t, []string{"left a:1", "exited a:1", "ended: left"}, words)
		_, late := listen(t, nodes[1], "late") // on a node that stays
		require.NotEmpty(t, (<-late).Events)
	})
}

// eventsOf drains the channel of a listener. It leaves out incarnations and leaders.
func eventsOf(got chan cluster.Change) []string {
	var out []string
	for {
		select {
		case c := <-got:
			for _, e := range c.Events {
				var word, addr string
				if _, err := fmt.Sscanf(e.String(), "%s %s", &word, &addr); err == nil && word != "leader" {
					if word != "ended:" {
						addr, _, _ = cutHash(addr)
					}
					out = append(out, word+" "+addr)
				}
			}
		default:
			return out
		}
	}
}

func cutHash(s string) (string, string, bool) {
	for i := range s {
		if s[i] == '#' {
			return s[:i], s[i+1:], true
		}
	}
	return s, "", false
}

func TestEventsOfAStoppedNodeReportItsEnd(t *testing.T) {
	inCluster(t, func(t *testing.T, w *clustertest.World) {
		a := w.Start("a:1")[0]
		w.Stop(a)
		var got []string
		for e := range a.Events(context.Background()) {
			got = append(got, e.String())
		}
		require.Equal(t, []string{"snapshot of 0 members", "ended: left"}, got)
		require.Equal(t, membership.Removed, a.State().SelfMember().Status)
	})
}

// watch watches an actor from n, and returns a channel with its Terminated.
func watch(t *testing.T, n *cluster.Cluster, who actor.PID) chan any {
	t.Helper()
	got := make(chan any, 100)
	_, err := n.System().Spawn("", func() actor.Actor { return &watching{who: who, got: got} })
	require.NoError(t, err)
	return got
}

type watching struct {
	who actor.PID
	got chan any
}

func (w *watching) PreStart(ctx *actor.Context) error { ctx.Watch(w.who); return nil }
func (w *watching) Receive(ctx *actor.Context)        { w.got <- ctx.Message() }

// echo spawns an actor on n and returns its ref as seen from another node.
func echo(t *testing.T, n *cluster.Cluster, name string, from *cluster.Cluster) actor.PID {
	t.Helper()
	pid, err := n.System().Spawn(name, func() actor.Actor { return actor.Func(func(*actor.Context) {}) })
	require.NoError(t, err)
	return from.System().RefOf(pid.Location())
}

func TestACrashedNodeIsRemovedAndItsWatchersNotified(t *testing.T) {
	inCluster(t, func(t *testing.T, w *clustertest.World) {
		nodes := w.Start("a:1", "b:1", "c:1", "d:1", "e:1")
		got := watch(t, nodes[0], echo(t, nodes[4], "x", nodes[0]))
		synctest.Wait()
		dead := nodes[4]
		// The node is cut off permanently before it is stopped, so the time counts from
		// here.
		for _, o := range nodes[:4] {
			w.Net.Cut(dead.Self().Addr, o.Self().Addr)
		}
		begin := time.Now()
		w.Until("unreachable", 4500*time.Millisecond, func() bool { return len(nodes[0].Unreachable()) == 1 })
		require.Greater(t, time.Since(begin), 2*time.Second)
		w.AwaitUp(7*time.Second, nodes[:4]...)
		synctest.Wait()
		require.Len(t, got, 1, "the watcher was told")
		<-dead.Done()
		require.ErrorIs(t, dead.Err(), cluster.ErrDowned, "alone it is no majority")
		require.True(t, dead.System().Stopping())
	})
}

// A decision comes when it is due, and doesn't wait for the next round of gossip.
func TestDowningIsPunctual(t *testing.T) {
	inCluster(t, func(t *testing.T, w *clustertest.World) {
		const stable = 6123 * time.Millisecond // no round is due at that time
		w.Configure = func(c *clustertest.Config) { c.Downing = downing.KeepMajority{StableAfter: stable} }
		nodes := w.Start("a:1", "b:1")
		w.Net.Cut("a:1", "b:1")
		var unreachable time.Time
		for e := range nodes[0].Events(t.Context()) {
			switch e.(type) {
			case membership.UnreachableMember:
				unreachable = time.Now()
			case membership.MemberDowned:
				require.Equal(t, stable, time.Since(unreachable))
				return
			}
		}
		require.Fail(t, "the events have ended")
	})
}

func TestTheMinorityOfAPartitionIsDownedAndCanRejoin(t *testing.T) {
	inCluster(t, func(t *testing.T, w *clustertest.World) {
		nodes := w.Start("a:1", "b:1", "c:1", "d:1", "e:1")
		w.Cut(nodes[:2]...)
		w.AwaitUp(15*time.Second, nodes[2:]...)
		for _, x := range nodes[:2] {
			<-x.Done()
			require.ErrorIs(t, x.Err(), cluster.ErrDowned)
			w.Stop(x) // frees its port for the restart
			for _, y := range nodes[2:] {
				w.Net.Heal(x.Self().Addr, y.Self().Addr)
			}
		}
		again := w.Open("a:1")
		w.AwaitUp(10*time.Second, append(nodes[2:], again)...)
		require.NotEqual(t, nodes[0].Self(), again.Self())
	})
}

func TestShortPartitionDoesNoHarm(t *testing.T) {
	for _, cut := range []time.Duration{2 * time.Second, 7 * time.Second} {
		inCluster(t, func(t *testing.T, w *clustertest.World) {
			nodes := w.Start("a:1", "b:1", "c:1")
			w.Net.Stall("a:1", "b:1")
			w.Net.Stall("a:1", "c:1")
			<-time.After(cut)
			w.Net.Heal("a:1", "b:1")
			w.Net.Heal("a:1", "c:1")
			w.AwaitUp(5*time.Second, nodes...)
			<-time.After(20 * time.Second)
			w.AwaitUp(time.Second, nodes...)
			for _, n := range nodes {
				require.NoError(t, n.Err())
			}
		})
	}
}

func TestANodeRemovedDuringALongStallStopsWhenItsLinksRecover(t *testing.T) {
	inCluster(t, func(t *testing.T, w *clustertest.World) {
		nodes := w.Start("a:1", "b:1", "c:1")
		c := nodes[2]
		// No bytes get through for a long time, as if c were stopped.
		w.Net.Stall("a:1", "c:1")
		w.Net.Stall("b:1", "c:1")
		w.AwaitUp(15*time.Second, nodes[:2]...)
		w.Net.Heal("a:1", "c:1")
		w.Net.Heal("b:1", "c:1")
		<-c.Done()
		require.Error(t, c.Err())
		require.NotErrorIs(t, c.Err(), cluster.ErrLeft)
		w.AwaitUp(time.Second, nodes[:2]...)
	})
}

func TestANewIncarnationReplacesTheOldOneAtOnce(t *testing.T) {
	inCluster(t, func(t *testing.T, w *clustertest.World) {
		nodes := w.Start("a:1", "b:1", "c:1")
		got := watch(t, nodes[0], echo(t, nodes[2], "x", nodes[0]))
		synctest.Wait()
		w.Crash(nodes[2])
		begin := time.Now()
		again := w.Open("c:1")
		w.AwaitUp(5*time.Second, nodes[0], nodes[1], again)
		require.Less(t, time.Since(begin), 3*time.Second, "nobody waited for the old one")
		synctest.Wait()
		require.Len(t, got, 1)
	})
}

func TestDownStopsAndRemovesAMember(t *testing.T) {
	inCluster(t, func(t *testing.T, w *clustertest.World) {
		nodes := w.Start("a:1", "b:1", "c:1")
		nodes[0].Down("b:1")
		<-nodes[1].Done()
		require.ErrorIs(t, nodes[1].Err(), cluster.ErrDowned)
		w.AwaitUp(10*time.Second, nodes[0], nodes[2])
	})
}

func TestFiveNodesJoinAndLeaveOverTCP(t *testing.T) {
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	quiet := zerolog.Nop()
	var all []*cluster.Cluster
	var seeds []string
	for i := range 5 {
		sys, err := actor.NewSystem("tcp", actor.Config{Logger: &quiet})
		require.NoError(t, err)
		defer func() { require.NoError(t, sys.Stop(ctx)) }()
		cl, err := cluster.Start(ctx, sys, cluster.Config{Listen: "127.0.0.1:0", Seeds: seeds})
		require.NoError(t, err)
		if i == 0 {
			seeds = []string{cl.Self().Addr}
		}
		all = append(all, cl)
	}
	for range all[0].Events(ctx) {
		if v := all[0].State(); len(v.ByAge("")) == 5 {
			break
		}
	}
	require.Len(t, all[0].State().ByAge(""), 5)
	for _, cl := range all[1:] {
		require.NoError(t, cl.Leave(ctx))
		require.ErrorIs(t, cl.Err(), cluster.ErrLeft)
	}
	for range all[0].Events(ctx) { // a member may leave before all others know of it
		if len(all[0].State().Members()) == 1 {
			break
		}
	}
	require.Len(t, all[0].State().Members(), 1)
	require.False(t, errors.Is(all[0].Err(), cluster.ErrLeft))
}
