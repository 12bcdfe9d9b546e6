package cluster_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/remote"
)

func TestANodeReportsItsStatusMembersLeadersAndUnreachablePeers(t *testing.T) {
	inCluster(t, func(t *testing.T, w *clustertest.World) {
		w.Configure = func(c *clustertest.Config) { c.Downing = downing.Off{} }
		a := w.Start("a:1")[0]
		require.True(t, a.IsSingleMember())
		require.True(t, a.IsAvailable())
		require.Equal(t, membership.Up, a.Status())
		b := w.Open("b:1", func(c *clustertest.Config) { c.Roles, c.AppVersion = []string{"worker"}, "1.2" })
		c := w.Open("c:1")
		w.AwaitUp(5*time.Second, a, b, c)
		require.False(t, a.IsSingleMember())
		require.Len(t, a.Members(), 3)
		leader, ok := c.Leader()
		require.True(t, ok)
		require.Equal(t, "a:1", leader.Addr)
		worker, ok := c.RoleLeader("worker")
		require.True(t, ok)
		require.Equal(t, b.Self(), worker.Node)
		require.Equal(t, "1.2", worker.AppVersion)
		_, ok = c.RoleLeader("nobody's")
		require.False(t, ok)
		require.Empty(t, a.Unreachable())

		w.Stall(c)
		<-time.After(8 * time.Second)
		cut := a.Unreachable()
		require.Len(t, cut, 1)
		require.Equal(t, c.Self(), cut[0].Member.Node)
		require.Equal(t, []membership.Node{a.Self(), b.Self()}, cut[0].By)
		require.False(t, cut[0].Terminated)
		require.True(t, a.IsAvailable())
		w.Heal(c)
		w.AwaitUp(10*time.Second, a, b, c)

		w.Stop(b)
		require.False(t, b.IsAvailable())
		require.False(t, b.IsSingleMember())
		require.Equal(t, membership.Removed, b.Status())
		require.Empty(t, b.Members())
	})
}

func TestAnyMemberCarriesOutAdminCommands(t *testing.T) {
	inCluster(t, func(t *testing.T, w *clustertest.World) {
		nodes := w.Start("a:1", "b:1", "c:1", "d:1")
		a := nodes[0]
		ctx := context.Background()
		desk := a.AdminRef("b:1") // any member will do
		_, err := actor.Ask(ctx, desk, cluster.DownMember{Addr: "d:1"})
		require.NoError(t, err)
		<-nodes[3].Done()
		require.ErrorIs(t, nodes[3].Err(), cluster.ErrDowned)
		_, err = actor.Ask(ctx, desk, cluster.LeaveMember{Addr: "c:1"})
		require.NoError(t, err)
		<-nodes[2].Done()
		require.ErrorIs(t, nodes[2].Err(), cluster.ErrLeft)
		w.AwaitUp(15*time.Second, nodes[:2]...)

		_, err = actor.Ask(ctx, desk, cluster.DownMember{Addr: "x:1"})
		require.ErrorContains(t, err, "down x:1: no such member")
		require.ErrorContains(t, err, "knows [a:1 b:1]")
		desk.Tell(cluster.LeaveMember{Addr: "nonsense"})
		for _, err := range []error{a.Down("x:1"), a.RequestLeave("x:1")} {
			require.ErrorIs(t, err, cluster.ErrNoMember)
		}
		require.ErrorContains(t, a.Down("x"), "want host:port")
		require.ErrorContains(t, a.JoinSeeds("x"), "want host:port")
		require.ErrorContains(t, a.SetAppVersion("1.2.3.4"), "at most three numbers")

		_, err = actor.Ask(ctx, desk, cluster.PrepareShutdown{})
		require.NoError(t, err)
		w.Until("readiness", 5*time.Second, func() bool { return a.Status() == membership.ReadyForShutdown })
		require.True(t, a.IsAvailable())
		lone := w.Open("e:1", func(c *clustertest.Config) { c.JoinLater = true })
		require.ErrorIs(t, lone.PrepareForShutdown(), cluster.ErrNoMember)
		require.ErrorIs(t, lone.Down("a:1"), cluster.ErrNoMember)
	})
}

func TestInitialEventsDescribeTheCurrentMembers(t *testing.T) {
	inCluster(t, func(t *testing.T, w *clustertest.World) {
		nodes := w.Start("a:1", "b:1")
		a := nodes[0]
		got := make(chan cluster.Change, 100)
		pid, err := a.System().Spawn("adds-up", func() actor.Actor {
			return actor.Func(func(ctx *actor.Context) { got <- ctx.Message().(cluster.Change) })
		})
		require.NoError(t, err)
		a.Subscribe(pid, cluster.InitialEvents{})
		synctest.Wait()
		require.Equal(t, []string{"up a:1", "up b:1"}, eventsOf(got))
		var words []string
		for e := range a.Events(context.Background(), cluster.InitialEvents{}) {
			words = append(words, strings.Fields(e.String())[0])
			if len(words) == 3 {
				w.Stop(nodes[1]) // the next events are live
			}
			if _, removed := e.(membership.MemberRemoved); removed {
				break
			}
		}
		require.Equal(t, []string{"up", "up", "leader"}, words[:3])
		w.Stop(a)
		a.Subscribe(pid, cluster.InitialEvents{})
	})
}

func TestMemberUpAndRemovedCallbacksRunOnceEvenIfRegisteredLate(t *testing.T) {
	inCluster(t, func(t *testing.T, w *clustertest.World) {
		var said []string
		note := func(word string) func() { return func() { said = append(said, word) } }
		w.Configure = func(c *clustertest.Config) { c.Membership.Minimum.Members = 2 }
		a := w.Open("a:1")
		a.OnMemberUp(func() { panic("a callback that fails") })
		a.OnMemberUp(note("up"))
		a.OnMemberRemoved(note("removed"))
		<-time.After(8 * time.Second)
		require.Empty(t, said, "two are needed")
		b := w.Open("b:1")
		w.AwaitUp(5*time.Second, a, b)
		synctest.Wait()
		require.Equal(t, []string{"up"}, said)
		a.OnMemberUp(note("at once"))
		w.Stop(a)
		synctest.Wait()
		a.OnMemberRemoved(note("late"))
		require.Equal(t, []string{"up", "at once", "removed", "late"}, said)
	})
}

func TestAnAppVersionSetBeforeJoiningReachesTheOtherMember(t *testing.T) {
	inCluster(t, func(t *testing.T, w *clustertest.World) {
		a := w.Start("a:1")[0]
		b := w.Open("b:1", func(c *clustertest.Config) { c.JoinLater = true })
		<-time.After(300 * time.Millisecond)
		require.Equal(t, membership.Removed, b.Status())
		require.NoError(t, b.SetAppVersion("3.0"))
		require.NoError(t, b.JoinSeeds("a:1", "b:1"))
		w.AwaitUp(5*time.Second, a, b)
		m, _ := a.State().At("b:1")
		require.Equal(t, "3.0", m.AppVersion)
	})
}

func TestANodeThatCannotJoinGivesUp(t *testing.T) {
	inCluster(t, func(t *testing.T, w *clustertest.World) {
		n := w.Open("x:1", func(c *clustertest.Config) { c.Membership.GiveUpAfter = 3 * time.Second })
		<-n.System().Stopped().Done()
		require.ErrorIs(t, n.Err(), cluster.ErrNotJoined)
		require.ErrorContains(t, n.Err(), "a:1 refuses the connection")
		require.Equal(t, cluster.ExitNotJoined, cluster.ExitCode(n.Err()))
	})
}

func TestASystemCanOpenOnlyOneCluster(t *testing.T) {
	inCluster(t, func(t *testing.T, w *clustertest.World) {
		a := w.Start("a:1")[0]
		_, err := cluster.Open(a.System(), cluster.Config{Listen: "b:1", Remote: remote.Config{Transport: w.Net.Node("b:1")}})
		require.Error(t, err)
		require.NoError(t, a.Err(), "the first is as it was")
		w.Stop(a)
		_, err = cluster.Open(a.System(), cluster.Config{Listen: "b:1", Remote: remote.Config{Transport: w.Net.Node("b:1")}})
		require.Error(t, err)
	})
}

func TestExitCodeMapsWrappedClusterErrorsToTheirCodes(t *testing.T) {
	for err, want := range map[error]int{
		nil: 0, cluster.ErrLeft: 0, cluster.ErrDowned: 3, cluster.ErrEvicted: 3, cluster.ErrIncompatible: 4,
		cluster.ErrNotJoined: 5, cluster.ErrFailed: 1, errors.New("another"): 1,
	} {
		if err != nil {
			err = fmt.Errorf("node: %w", err)
		}
		require.Equal(t, want, cluster.ExitCode(err), "%v", err)
	}
}

func TestADownedNodeDropsNothing(t *testing.T) {
	inCluster(t, func(t *testing.T, w *clustertest.World) {
		nodes := w.Start("a:1", "b:1", "c:1")
		dropped := make(chan actor.DeadLetter, 100)
		pid, err := nodes[2].System().Spawn("", func() actor.Actor {
			return actor.Func(func(ctx *actor.Context) {
				if d, ok := ctx.Message().(actor.DeadLetter); ok {
					dropped <- d
				}
			})
		})
		require.NoError(t, err)
		actor.Subscribe[actor.DeadLetter](nodes[2].System(), pid)
		require.NoError(t, nodes[0].Down("c:1"))
		<-nodes[2].System().Stopped().Done()
		for len(dropped) > 0 {
			d := <-dropped
			require.NotContains(t, fmt.Sprintf("%T", d.Message), "viewChanged")
		}
	})
}

// A minority that downs itself stops all at once: the member that decides notifies the others, so they
// don't have to detect it themselves.
func TestAllMembersOfADownedMinorityStopAtOnce(t *testing.T) {
	inCluster(t, func(t *testing.T, w *clustertest.World) {
		nodes := w.Start("a:1", "b:1", "c:1", "d:1", "e:1", "f:1", "g:1")
		minority, majority := nodes[:3], nodes[3:]
		w.Stall(minority...)
		<-minority[0].Done()
		first := time.Now()
		for _, n := range minority {
			<-n.Done()
			require.ErrorIs(t, n.Err(), cluster.ErrDowned)
		}
		require.Less(t, time.Since(first), 500*time.Millisecond)
		w.AwaitUp(15*time.Second, majority...)
	})
}

func TestRunnerRestartsADownedNodeWithANewUID(t *testing.T) {
	inCluster(t, func(t *testing.T, w *clustertest.World) {
		nodes := w.Start("a:1", "b:1")
		quiet := zerolog.Nop()
		ups := make(chan membership.Node, 10)
		var calls []string
		r := cluster.Runner{
			Name: "test", System: actor.Config{Logger: &quiet, UID: 77}, RestartAfter: 2 * time.Second,
			Cluster: cluster.Config{Listen: "c:1", Advertise: "c:1", Seeds: w.Seeds, Remote: remote.Config{Transport: w.Net.Node("c:1")}},
			Prepare: func(*actor.System) error { calls = append(calls, "prepare"); return nil },
			Open:    func(context.Context, *cluster.Cluster) error { calls = append(calls, "open"); return nil },
			Up: func(_ context.Context, cl *cluster.Cluster) error {
				calls = append(calls, "up")
				ups <- cl.Self()
				return nil
			},
		}
		ctx, cancel := context.WithCancel(context.Background())
		var err error
		done := make(chan struct{})
		go func() { err = r.Run(ctx); close(done) }()
		defer func() { cancel(); <-done }()
		three := func() bool { return len(nodes[0].State().ByAge("")) == 3 }
		w.Until("three", 10*time.Second, three)
		first := <-ups
		require.NoError(t, nodes[0].Down("c:1"))
		w.Until("two", 10*time.Second, func() bool { return len(nodes[0].Members()) == 2 })
		w.Until("it is back", 20*time.Second, three)
		require.Equal(t, uint64(77), first.UID)
		require.NotEqual(t, first.UID, (<-ups).UID)
		require.Equal(t, []string{"prepare", "open", "up", "prepare", "open", "up"}, calls)
		cancel()
		<-done
		require.NoError(t, err)
		w.AwaitUp(5*time.Second, nodes...)
	})
}

func TestRunnerReturnsTheErrorThatStoppedItsNode(t *testing.T) {
	inCluster(t, func(t *testing.T, w *clustertest.World) {
		a := w.Start("a:1", "b:1")[0]
		quiet := zerolog.Nop()
		runner := func() cluster.Runner {
			return cluster.Runner{
				Name: "test", System: actor.Config{Logger: &quiet},
				Cluster: cluster.Config{Listen: "c:1", Advertise: "c:1", Seeds: w.Seeds, Remote: remote.Config{Transport: w.Net.Node("c:1")}},
			}
		}
		ctx := context.Background()
		for _, c := range []struct {
			title  string
			change func(*cluster.Runner)
			want   string
			is     error
		}{
			{"bad settings", func(r *cluster.Runner) { r.RestartAfter = -1 }, "RestartAfter", nil},
			{"bad configuration", func(r *cluster.Runner) { r.Cluster.Seeds = []string{"x"}; r.RestartAfter = time.Second }, "want host:port", nil},
			{"no preparation", func(r *cluster.Runner) { r.Prepare = func(*actor.System) error { return errors.New("no disk") } }, "prepare: no disk", nil},
			{"nothing to run", func(r *cluster.Runner) {
				r.Up = func(context.Context, *cluster.Cluster) error { return errors.New("no port") }
			}, "is up: no port", nil},
			{"nothing to host", func(r *cluster.Runner) {
				r.Open = func(context.Context, *cluster.Cluster) error { return errors.New("no journal") }
			}, "joins: no journal", nil},
			{"downed", func(r *cluster.Runner) {
				r.Up = func(_ context.Context, cl *cluster.Cluster) error { return cl.Down("c:1") }
			}, "declared dead", cluster.ErrDowned},
			{"downed while it stops", func(r *cluster.Runner) {
				restarted := false
				r.RestartAfter = time.Second
				r.Up = func(_ context.Context, cl *cluster.Cluster) error {
					if restarted {
						return errors.New("it restarted")
					}
					restarted = true
					cl.System().BeginStop("signal: interrupt")
					return a.Down("c:1")
				}
			}, "declared dead", cluster.ErrDowned},
			{"incompatible", func(r *cluster.Runner) { r.Cluster.Downing, r.RestartAfter = downing.All{}, time.Second }, "cluster.downing", cluster.ErrIncompatible},
		} {
			r := runner()
			c.change(&r)
			err := r.Run(ctx)
			require.ErrorContains(t, err, c.want, c.title)
			if c.is != nil {
				require.ErrorIs(t, err, c.is, c.title)
			}
			w.Until("alone again", 20*time.Second, func() bool { return len(a.Members()) == 2 })
		}
		r := runner()
		r.Up = func(_ context.Context, cl *cluster.Cluster) error { return a.RequestLeave("c:1") }
		require.NoError(t, r.Run(ctx), "it was asked to leave")
	})
}

// The same over sockets: the deciding member's last message must be sent before its system stops.
func TestAllMembersOfADownedMinorityStopAtOnceOverTCP(t *testing.T) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	quiet := zerolog.Nop()
	var all []*cluster.Cluster
	var seeds []string
	for range 4 {
		sys, err := actor.NewSystem("tcp", actor.Config{Logger: &quiet})
		require.NoError(t, err)
		defer func() { require.NoError(t, sys.Stop(ctx)) }()
		cl, err := cluster.Start(ctx, sys, cluster.Config{
			Listen: "127.0.0.1:0", Seeds: seeds, Heartbeat: cluster.Heartbeat{AcceptablePause: time.Minute}, // otherwise the failure detector would find out
		})
		require.NoError(t, err)
		if seeds == nil {
			seeds = []string{cl.Self().Addr}
		}
		all = append(all, cl)
	}
	for range all[1].Events(ctx) {
		if len(all[1].State().ByAge("")) == 4 {
			break
		}
	}
	cluster.DownTogether(all[1], all[1], all[2], all[3])
	for _, cl := range all[1:] {
		select {
		case <-cl.Done():
		case <-ctx.Done():
			require.Fail(t, "it was not told", "%v", cl.Self())
		}
		require.ErrorIs(t, cl.Err(), cluster.ErrDowned)
	}
}
