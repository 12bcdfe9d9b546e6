package sharding_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/sharding"
)

// open starts a node with its own cluster settings; it shards if shards is set.
func (w *world) open(addr string, shards bool, change func(*clustertest.Config)) *node {
	n := &node{w: w, Cluster: w.Open(addr, change)}
	if shards {
		var err error
		n.sh, err = sharding.Start(n.Cluster, w.config(addr))
		require.NoError(w.t, err)
	}
	return n
}

func TestAReleaseAddsATypeBehindAReadinessGate(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		defaults := func(*clustertest.Config) {}
		old := []*node{w.open("a:1", false, defaults), w.open("b:1", false, defaults)}
		w.AwaitUp(20 * time.Second)
		var fresh *node
		for i := range old {
			fresh = w.open(fmt.Sprintf("new%d:1", i), true, defaults)
			w.Until("the new node is ready", 20*time.Second, func() bool { return fresh.Ready() == nil })
			w.pass(90 * time.Second)
			require.NoError(t, fresh.Ready())
			_, err := actor.Ask(context.Background(), fresh.sh.Ref("e"), get{})
			require.ErrorContains(t, err, "the oldest host, a:1, has to run it")
			w.Stop(old[len(old)-1-i].Cluster)
		}
		require.NoError(t, fresh.Ready())
		fresh.mustRead("e")
	})
}

func inZone(zone, seed string, others ...string) func(*clustertest.Config) {
	return func(c *clustertest.Config) { c.Zone, c.Seeds, c.OtherZones = zone, []string{seed}, others }
}

func TestAnotherZoneLosesNothingWhenItsGatewaysLeave(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		var us []*node
		for _, addr := range []string{"a:1", "b:1", "c:1"} {
			us = append(us, w.open(addr, true, inZone("us", "a:1")))
		}
		w.AwaitUp(20 * time.Second)
		w.open("lighthouse:1", false, inZone("us", "a:1"))
		w.AwaitUp(20 * time.Second)
		eu := w.open("eu:1", true, inZone("eu", "eu:1", "c:1")) // it sends before it knows the other zone
		stop, sent := make(chan struct{}), make(chan int)
		go func() {
			for n := 0; ; n++ {
				select {
				case <-stop:
					sent <- n
					return
				case <-time.After(100 * time.Millisecond):
					for _, id := range ids(8) {
						eu.sh.RefIn("us", id).Tell(add{N: n})
					}
				}
			}
		}()
		for _, n := range us[:2] {
			w.pass(5 * time.Second)
			w.Stop(n.Cluster)
		}
		w.pass(5 * time.Second)
		close(stop)
		n := <-sent
		w.pass(5 * time.Second)
		for _, id := range ids(8) {
			missing := map[int]bool{}
			for i := range n {
				missing[i] = true
			}
			for _, i := range w.received(id) {
				delete(missing, i)
			}
			require.Empty(t, missing, id)
		}
		_, err := actor.Ask(context.Background(), eu.sh.RefIn("asia", "e"), get{})
		require.ErrorContains(t, err, `no node of zone "asia"`)
	})
}
