package cluster_test

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
)

// inZone returns a configuration change that places a node in zone, with the given seeds and addresses
// in other zones.
func inZone(zone string, others []string, seeds ...string) func(*clustertest.Config) {
	return func(c *clustertest.Config) { c.Zone, c.OtherZones, c.Seeds = zone, others, seeds }
}

func TestTwoZonesTrackEachOtherAndSurviveALongPartition(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		a := w.Open("a:1", inZone("eu", []string{"c:1"}, "a:1"))
		b := w.Open("b:1", inZone("eu", []string{"c:1"}, "a:1"))
		c := w.Open("c:1", inZone("us", nil, "c:1"))
		w.AwaitUp(10*time.Second, a, b)
		w.AwaitUp(10*time.Second, c)
		require.Equal(t, "test", a.Name())
		require.Equal(t, "test.eu", a.Scope())
		knows := func(n *cluster.Cluster, zone string, members int, unreachable bool) func() bool {
			return func() bool {
				all := n.State().Zones()
				return len(all) == 1 && all[0].Name == zone && all[0].Unreachable == unreachable && len(all[0].State.Members()) == members
			}
		}
		w.Until("b knows c", 10*time.Second, knows(b, "us", 1, false))
		w.Until("c knows a and b, although it was told of nobody", 10*time.Second, knows(c, "eu", 2, false))
		require.Equal(t, "eu", b.State().Zone())

		var gone actor.Latch
		watcher, err := a.System().Spawn("watcher", func() actor.Actor {
			return actor.Func(func(ctx *actor.Context) {
				switch m := ctx.Message().(type) {
				case actor.PID:
					ctx.Watch(m)
				case actor.Terminated:
					gone.Open()
				}
			})
		})
		require.NoError(t, err)
		watched, err := c.System().Spawn("watched", func() actor.Actor { return actor.Func(func(*actor.Context) {}) })
		require.NoError(t, err)
		watcher.Tell(a.System().RefOf(watched.Location()))

		w.Cut(c)
		w.Until("the zones miss each other", 20*time.Second, func() bool {
			return knows(b, "us", 1, true)() && knows(c, "eu", 2, true)()
		})
		time.Sleep(11 * time.Minute) // remoting would give up on a node of the same zone after ten minutes
		w.AwaitUp(time.Second, a, b)
		w.AwaitUp(time.Second, c)
		w.Heal(c)
		w.Until("the zones meet again", 20*time.Second, func() bool {
			return knows(b, "us", 1, false)() && knows(c, "eu", 2, false)()
		})
		require.False(t, gone.IsOpen(), "a cut is no death")
		c.System().StopActor(watched)
		w.Until("the watcher knows of the end", 10*time.Second, gone.IsOpen)
		w.Stop(b)
		w.Until("c knows that b has left", 20*time.Second, knows(c, "eu", 1, false))
		w.Stop(c)
		w.Until("a knows that the zone was shut down", 20*time.Second, func() bool { return len(a.State().Zones()) == 0 })
	})
}

// An actor's watchers in another zone learn of its end when its own zone has removed the node.
func TestDeathsAreKnownInOtherZones(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		a := w.Open("a:1", inZone("eu", []string{"c:1"}, "a:1"))
		var us []*cluster.Cluster
		for _, addr := range []string{"c:1", "d:1", "e:1"} {
			us = append(us, w.Open(addr, inZone("us", nil, "c:1", "d:1", "e:1")))
		}
		w.AwaitUp(10*time.Second, us...)
		var events []string
		listening, cancel := context.WithCancel(context.Background())
		ended := make(chan struct{})
		go func() {
			defer close(ended)
			for e := range a.Events(listening) {
				if _, ok := e.(membership.ZoneEvent); ok {
					events = append(events, e.String())
				}
			}
		}()
		w.Until("a knows the others", 10*time.Second, func() bool {
			us, ok := a.State().InZone("us")
			return ok && len(us.ByAge("")) == 3
		})
		watched, err := us[2].System().Spawn("watched", func() actor.Actor { return actor.Func(func(*actor.Context) {}) })
		require.NoError(t, err)
		var gone actor.Latch
		_, err = a.System().Spawn("watcher", func() actor.Actor {
			return actor.Func(func(ctx *actor.Context) {
				if _, ok := ctx.Message().(actor.Terminated); ok {
					gone.Open()
					return
				}
				ctx.Watch(a.System().RefOf(watched.Location()))
			})
		})
		require.NoError(t, err)
		a.System().RefAt("", "/user/watcher").Tell("begin")
		w.Until("time passes", 2*time.Second, func() bool { return true })
		w.Crash(us[2])
		w.Until("the watcher knows", 40*time.Second, gone.IsOpen)
		cancel()
		<-ended
		require.Contains(t, events, "zone us: removed "+us[2].Self().String()+" (was up)")
	})
}

// If a zone is shut down, watchers elsewhere are notified at once. If it has crashed, they are notified
// when an operator reports that.
func TestWatchersLearnOfTheEndOfAZone(t *testing.T) {
	for title, end := range map[string]func(t *testing.T, w *clustertest.World, a *cluster.Cluster, us []*cluster.Cluster) time.Duration{
		"shut down": func(_ *testing.T, w *clustertest.World, _ *cluster.Cluster, us []*cluster.Cluster) time.Duration {
			for _, n := range us {
				w.Stop(n)
			}
			return time.Second
		},
		"crashed": func(t *testing.T, w *clustertest.World, a *cluster.Cluster, us []*cluster.Cluster) time.Duration {
			for _, n := range us {
				w.Crash(n)
			}
			require.ErrorContains(t, a.ForgetZone("us"), "can reach it")
			require.ErrorContains(t, a.ForgetZone("eu"), "belongs to it")
			require.ErrorContains(t, a.ForgetZone("mars"), `only ["us"]`)
			w.Until("the zone can't be reached", 20*time.Second, func() bool { return a.State().Zones()[0].Unreachable })
			require.NoError(t, a.ForgetZone("us"))
			return 6 * time.Second
		},
	} {
		t.Run(title, func(t *testing.T) {
			clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
				a := w.Open("a:1", inZone("eu", []string{"c:1"}, "a:1"))
				us := []*cluster.Cluster{w.Open("c:1", inZone("us", nil, "c:1")), w.Open("d:1", inZone("us", nil, "c:1"))}
				w.AwaitUp(10*time.Second, us...)
				w.Until("the zones know each other", 10*time.Second, func() bool {
					v, ok := a.State().InZone("us")
					return ok && len(v.ByAge("")) == 2 && len(us[0].State().Zones()) == 1 && len(us[1].State().Zones()) == 1
				})
				var gone atomic.Int32
				watcher, err := a.System().Spawn("watcher", func() actor.Actor {
					return actor.Func(func(ctx *actor.Context) {
						switch m := ctx.Message().(type) {
						case actor.PID:
							ctx.Watch(m)
						case actor.Terminated:
							gone.Add(1)
						}
					})
				})
				require.NoError(t, err)
				for _, n := range us {
					watched, err := n.System().Spawn("watched", func() actor.Actor { return actor.Func(func(*actor.Context) {}) })
					require.NoError(t, err)
					watcher.Tell(a.System().RefOf(watched.Location()))
				}
				time.Sleep(time.Second) // the watches arrive
				within := end(t, w, a, us)
				w.Until("the watcher knows", within, func() bool { return gone.Load() == 2 })
				w.Until("a forgets the zone", 20*time.Second, func() bool { return len(a.State().Zones()) == 0 })
				require.NotNil(t, a.State().Zones(), "it has heard of one")
			})
		})
	}
}

func TestInvalidZoneSettingsAreRefused(t *testing.T) {
	require.ErrorContains(t, cluster.Config{Zone: "eu west"}.Validate(), `zone "eu west": want at most 63 letters`)
	require.ErrorContains(t, cluster.Config{OtherZones: []string{"somewhere"}}.Validate(), `addresses in other zones: address "somewhere"`)
}

func TestABrokenLinkToAnotherZoneIsFound(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		var us []*cluster.Cluster
		for _, addr := range []string{"a:1", "b:1", "c:1"} {
			us = append(us, w.Open(addr, inZone("us", nil, "a:1")))
			w.AwaitUp(10*time.Second, us...)
		}
		eu := w.Open("x:1", inZone("eu", []string{"a:1"}, "x:1"))
		cutOff := func() []membership.Node { return eu.State().Zones()[0].CutOff }
		<-time.After(15 * time.Second)
		require.Empty(t, cutOff())
		for _, breakLink := range []func(a, b string){w.Net.Stall, w.Net.Cut} {
			breakLink("x:1", "a:1")
			w.Until("only a is cut off", 8*time.Second, func() bool { return slices.Equal(cutOff(), []membership.Node{us[0].Self()}) })
			w.Net.Heal("x:1", "a:1")
			w.Until("a is back", 20*time.Second, func() bool { return len(cutOff()) == 0 })
		}
		w.Stall(eu)
		for range 20 {
			<-time.After(time.Second)
			require.Empty(t, cutOff(), "no other link works")
		}
		w.Heal(eu)
	})
}

// The other zone may know the node already, and send to it.
func TestALeavingNodeWaitsForAZoneThatItHasNotHeardOf(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		a, b := w.Open("a:1", inZone("us", nil, "a:1")), w.Open("b:1", inZone("us", nil, "a:1"))
		w.AwaitUp(10*time.Second, a, b)
		x := w.Open("x:1", inZone("eu", []string{"a:1"}, "x:1"))
		w.Until("a has answered the other zone", 10*time.Second, func() bool { return len(x.State().Zones()) == 1 })
		begin := time.Now()
		w.Stop(b)
		require.GreaterOrEqual(t, time.Since(begin), 2500*time.Millisecond)
	})
}
