package cluster_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/internal/testing/short"
)

func TestWatchesSurviveABrokenLink(t *testing.T) {
	inCluster(t, func(t *testing.T, w *clustertest.World) {
		nodes := w.Start("a:1", "b:1", "c:1")
		x, err := nodes[0].System().Spawn("x", func() actor.Actor { return actor.Func(func(*actor.Context) {}) })
		require.NoError(t, err)
		y, err := nodes[1].System().Spawn("y", func() actor.Actor { return actor.Func(func(*actor.Context) {}) })
		require.NoError(t, err)
		w.Net.Cut("a:1", "b:1")
		ofY := watch(t, nodes[0], nodes[0].System().RefOf(y.Location()))
		ofX := watch(t, nodes[1], nodes[1].System().RefOf(x.Location()))
		<-time.After(2 * time.Second)
		w.Net.Heal("a:1", "b:1")
		nodes[0].System().StopActor(x)
		nodes[1].System().StopActor(y)
		<-time.After(10 * time.Second)
		require.Len(t, ofX, 1)
		require.Len(t, ofY, 1)
		w.AwaitUp(time.Second, nodes...)
	})
}

func TestOnlyTheTwoEndsOfABrokenLinkReportEachOtherUnreachable(t *testing.T) {
	inCluster(t, func(t *testing.T, w *clustertest.World) {
		w.Configure = func(c *clustertest.Config) { c.Downing = downing.Off{} }
		nodes := w.Start("a:1", "b:1", "c:1")
		a, b, c := nodes[0].Self(), nodes[1].Self(), nodes[2].Self()
		w.Net.Stall("a:1", "b:1")
		<-time.After(15 * time.Second)
		reach := nodes[2].State().Reachability()
		require.Equal(t, membership.Unreachable, reach.Status(a, b))
		require.Equal(t, membership.Unreachable, reach.Status(b, a))
		require.Equal(t, membership.Reachable, reach.Status(c, a))
		require.Equal(t, membership.Reachable, reach.Status(c, b))
		w.Net.Heal("a:1", "b:1")
		w.AwaitUp(15*time.Second, nodes...)
		w.Crash(nodes[2])
		<-time.After(15 * time.Second)
		reach = nodes[0].State().Reachability()
		require.NotEqual(t, membership.Reachable, reach.Status(a, c))
		require.NotEqual(t, membership.Reachable, reach.Status(b, c))
		require.Equal(t, membership.Reachable, reach.Status(a, b))
	})
}

func TestWatchesOfNodesThatArentMembersEndOnce(t *testing.T) {
	inCluster(t, func(t *testing.T, w *clustertest.World) {
		nodes := w.Start("a:1", "b:1")
		a := nodes[0]
		late := w.Open("c:1", func(c *clustertest.Config) { c.JoinLater = true })
		early := watch(t, a, echo(t, late, "x", a)) // before it is a member
		require.NoError(t, late.JoinSeeds(w.Seeds...))
		w.AwaitUp(5*time.Second, a, nodes[1], late)
		after := watch(t, a, echo(t, late, "y", a))
		synctest.Wait()
		gone := echo(t, late, "z", a)
		w.Crash(late)
		w.AwaitUp(20*time.Second, nodes...)
		synctest.Wait()
		require.Len(t, early, 1)
		require.Len(t, after, 1)
		<-time.After(time.Minute)
		long := watch(t, a, gone) // watches an actor of a node that was removed long ago
		<-time.After(10 * time.Second)
		require.Len(t, long, 1)
		require.Len(t, early, 1, "once")
	})
}

func TestHeartbeatsDoNotWaitForGossip(t *testing.T) {
	inCluster(t, func(t *testing.T, w *clustertest.World) {
		w.Configure = func(c *clustertest.Config) {
			c.Downing = downing.Off{}
			c.Membership.GossipEvery = 5 * time.Minute
		}
		a := w.Start("a:1")[0]
		b := w.Open("b:1")
		w.Until("let in", 5*time.Second, func() bool { _, ok := b.State().Member(a.Self()); return ok })
		w.Net.Stall("a:1", "b:1")
		w.Until("silence of a", 15*time.Second, func() bool { return len(b.Unreachable()) == 1 })
		w.Net.Heal("a:1", "b:1")
		w.Until("a is heard", 15*time.Second, func() bool { return len(b.Unreachable()) == 0 })
		<-time.After(5 * time.Second)
		require.Empty(t, b.State().Unreachable())
	})
}

func TestTheOldestSurvivesAloneWithEvenIfAlone(t *testing.T) {
	inCluster(t, func(t *testing.T, w *clustertest.World) {
		w.Configure = func(c *clustertest.Config) {
			c.Downing = downing.KeepOldest{StableAfter: time.Second, EvenIfAlone: true}
		}
		nodes := w.Start("a:1", "b:1", "c:1", "d:1", "e:1", "f:1")
		for _, n := range nodes[1:] {
			w.Cut(n)
		}
		w.AwaitUp(30*time.Second, nodes[0])
	})
}

func TestAClusterSurvivesTwoCrashesInARow(t *testing.T) {
	inCluster(t, func(t *testing.T, w *clustertest.World) {
		nodes := w.Start("a:1", "b:1", "c:1", "d:1")
		w.Crash(nodes[3])
		w.AwaitUp(30*time.Second, nodes[:3]...)
		w.Crash(nodes[1])
		w.AwaitUp(30*time.Second, nodes[0], nodes[2])
	})
}

func TestARestartedJoinerWaitsWhileAMemberIsUnreachable(t *testing.T) {
	inCluster(t, func(t *testing.T, w *clustertest.World) {
		w.Configure = func(c *clustertest.Config) { c.Downing, c.Membership.WeaklyUpAfter = downing.Off{}, -1 }
		nodes := w.Start("a:1", "c:1")
		w.Net.Stall("a:1", "c:1")
		w.Until("c is unreachable", 10*time.Second, func() bool { return len(nodes[0].Unreachable()) == 1 })
		b := w.Open("b:1")
		w.Net.Stall("b:1", "c:1")
		w.Until("b is joining", 5*time.Second, func() bool { return len(nodes[0].Members()) == 3 })
		w.Until("it knows", 5*time.Second, func() bool { return b.Status() == membership.Joining })
		w.Crash(b)
		w.Net.Stall("b:1", "c:1")
		again := w.Open("b:1")
		<-time.After(5 * time.Second)
		require.NotEqual(t, membership.Up, again.Status())
		w.Net.Heal("a:1", "c:1")
		w.Net.Heal("b:1", "c:1")
		w.AwaitUp(30*time.Second, nodes[0], nodes[1], again)
		require.NotEqual(t, b.Self(), again.Self())
	})
}

func TestNothingHappensWithoutFaults(t *testing.T) {
	inCluster(t, func(t *testing.T, w *clustertest.World) {
		nodes := w.Start("a:1", "b:1", "c:1", "d:1", "e:1")
		_, got := listen(t, nodes[2], "listener")
		<-got
		<-time.After(30 * time.Second)
		require.Empty(t, eventsOf(got))
		w.AwaitUp(time.Second, nodes...)
	})
}

// mourned sends a message to another actor when it stops.
type mourned struct{ heir actor.PID }

func (mourned) Receive(*actor.Context)      {}
func (m mourned) PostStop(c *actor.Context) { c.Tell(m.heir, lastWord{}) }

type lastWord struct{}

// Section 8.7: however an actor of another node ends, its last message arrives before its
// Terminated.
func TestLastMessagesComeBeforeTerminated(t *testing.T) {
	const count = 100
	for title, end := range map[string]func(n, other *cluster.Cluster, all []actor.PID){
		"poison pills": func(_, _ *cluster.Cluster, all []actor.PID) {
			for _, pid := range all {
				pid.Tell(actor.PoisonPill{})
			}
		},
		"the system stops": func(n, _ *cluster.Cluster, _ []actor.PID) { n.System().BeginStop("test") },
		"the node leaves": func(n, _ *cluster.Cluster, _ []actor.PID) {
			n.System().Executor().Go(func() { _ = n.Leave(context.Background()) })
		},
		"it is asked to go": func(n, other *cluster.Cluster, _ []actor.PID) { _ = other.RequestLeave(n.Self().Addr) },
	} {
		t.Run(title, func(t *testing.T) {
			inCluster(t, func(t *testing.T, w *clustertest.World) {
				nodes := w.Start("a:1", "b:1", "c:1")
				for _, n := range nodes {
					require.NoError(t, codec.Register[lastWord](n.System().Registry(), "test.lastWord.v1"))
				}
				var all, seen []actor.PID // the refs on their own node, and on this one
				var heard []chan any
				for range count {
					got := make(chan any, 10)
					heir, err := nodes[0].System().Spawn("", func() actor.Actor {
						return actor.Func(func(ctx *actor.Context) {
							if w, ok := ctx.Message().(watchThis); ok {
								ctx.Watch(w.who)
								return
							}
							got <- ctx.Message()
						})
					})
					require.NoError(t, err)
					far := nodes[1].System().RefOf(heir.Location())
					child, err := nodes[1].System().Spawn("", func() actor.Actor { return mourned{far} })
					require.NoError(t, err)
					all, heard = append(all, child), append(heard, got)
					seen = append(seen, nodes[0].System().RefOf(child.Location()))
					heir.Tell(watchThis{seen[len(seen)-1]})
				}
				<-time.After(2 * time.Second)
				end(nodes[1], nodes[0], all)
				<-time.After(time.Minute)
				for i, got := range heard {
					require.Len(t, got, 2)
					require.Equal(t, lastWord{}, <-got)
					require.Equal(t, actor.Terminated{Ref: seen[i]}, <-got)
				}
			})
		})
	}
}

type watchThis struct{ who actor.PID }

// bulk is a large message.
type bulk struct{ Body []byte }

func TestLargeMessagesDoNotSilenceANode(t *testing.T) {
	short.Skip(t, "it is a stress test")
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	quiet := zerolog.Nop()
	const bursts, each, size = 3, 15, 2 << 20
	arrived := make(chan int, bursts*each)
	var all []*cluster.Cluster
	var seeds []string
	for range 2 {
		sys, err := actor.NewSystem("tcp", actor.Config{Logger: &quiet})
		require.NoError(t, err)
		defer func() { require.NoError(t, sys.Stop(ctx)) }()
		require.NoError(t, codec.Register[bulk](sys.Registry(), "test.Bulk.v1", codec.MaxSize(4<<20)))
		cl, err := cluster.Start(ctx, sys, cluster.Config{
			Listen: "127.0.0.1:0", Seeds: seeds, Heartbeat: cluster.Heartbeat{AcceptablePause: 20 * time.Second},
		})
		require.NoError(t, err)
		if seeds == nil {
			seeds = []string{cl.Self().Addr}
		}
		all = append(all, cl)
	}
	sink, err := all[1].System().Spawn("sink", func() actor.Actor {
		return actor.Func(func(ctx *actor.Context) {
			if m, ok := ctx.Message().(bulk); ok {
				arrived <- len(m.Body)
			}
		})
	})
	require.NoError(t, err)
	far := all[0].System().RefOf(sink.Location())
	for range bursts {
		for range each {
			far.Tell(bulk{make([]byte, size)})
		}
		for range each {
			select {
			case n := <-arrived:
				require.Equal(t, size, n)
			case <-ctx.Done():
				require.Fail(t, "a large message has got lost")
			}
		}
	}
	for _, cl := range all {
		require.Empty(t, cl.Unreachable())
		require.NoError(t, cl.Err())
	}
}
