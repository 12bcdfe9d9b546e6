package singleton_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/gossip"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/singleton"
)

// Each zone has its own instance, and a proxy can reach the instance of another zone.
func TestAProxyLeadsToAnotherZone(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		configure := w.Configure
		w.Configure = func(c *clustertest.Config) {
			configure(c)
			c.Zone, c.Seeds = "eu", []string{"a:1"}
			if c.Listen == "c:1" {
				c.Zone, c.OtherZones, c.Seeds = "us", []string{"a:1"}, []string{"c:1"}
			}
		}
		a := w.start("a:1", func(c *singleton.Config[any]) { c.NewWithEpoch, c.New = nil, here("a:1") })
		w.start("c:1", func(c *singleton.Config[any]) { c.NewWithEpoch, c.New = nil, here("c:1") })
		w.Until("a knows the other zone", 10*time.Second, func() bool {
			us, ok := a.State().InZone("us")
			return ok && len(us.ByAge("work")) == 1
		})
		ask := func(zone string) (answer, error) {
			to, err := singleton.Proxy[any](a.Cluster, singleton.ProxyConfig{Zone: zone, Name: "clerk", Role: "work"})
			require.NoError(t, err)
			ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
			defer cancel()
			return actor.Ask(ctx, to, whoIs{})
		}
		for zone, addr := range map[string]string{"eu": "a:1", "us": "c:1"} {
			who, err := ask(zone)
			require.NoError(t, err)
			require.Equal(t, addr, who.Node)
		}
		a.mustBe("a:1")
		_, err := ask("mars")
		require.ErrorContains(t, err, `no node of zone "mars" with the role "work" is known`)
		_, err = singleton.Proxy[any](a.Cluster, singleton.ProxyConfig{Zone: "us"})
		require.ErrorContains(t, err, "Name is empty")
	})
}

// here returns a factory for instances that report where they run.
func here(addr string) func() actor.Receiver[any] {
	return func() actor.Receiver[any] { return stationed(addr) }
}

type stationed string

func (s stationed) Receive(ctx *actor.Context, msg any) {
	if m, ok := msg.(whoIs); ok {
		actor.Reply(ctx, m, answer{Node: string(s)})
	}
}

// Another zone learns only after some time that the node to which it sends has left.
func TestAHandOverLosesNoMessageOfAnotherZone(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		configure := w.Configure
		w.Configure = func(c *clustertest.Config) {
			configure(c)
			c.Zone, c.Seeds = "eu", []string{"a:1"}
			if c.Listen == "far:1" {
				c.Zone, c.OtherZones, c.Seeds = "us", []string{"a:1"}, []string{"far:1"}
			}
		}
		nodes := w.up("a:1", "b:1")
		far := w.Open("far:1")
		w.Until("the zones know each other", 10*time.Second, func() bool {
			eu, ok := far.State().InZone("eu")
			return ok && len(eu.ByAge("work")) == 2 && len(nodes[0].State().Zones()) == 1
		})
		to, err := singleton.Proxy[any](far, singleton.ProxyConfig{Zone: "eu", Name: "clerk", Role: "work"})
		require.NoError(t, err)
		time.AfterFunc(100*time.Millisecond, func() { _ = nodes[0].Leave(context.Background()) })
		var sent []int
		for i := range 300 {
			sent = append(sent, i)
			to.Tell(order{i})
			time.Sleep(20 * time.Millisecond)
		}
		nodes[1].mustBe("b:1")
		w.mu.Lock()
		defer w.mu.Unlock()
		require.Equal(t, sent, w.got)
	})
}

func TestAProxyKeepsOrderAndGetsRepliesWhileALinkBreaksAndHeals(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		configure := w.Configure
		w.Configure = func(c *clustertest.Config) {
			configure(c)
			c.Zone, c.Seeds = "eu", []string{"a:1"}
			if c.Listen == "far:1" {
				c.Zone, c.OtherZones, c.Seeds = "us", []string{"b:1"}, []string{"far:1"}
			}
		}
		nodes := w.up("a:1", "b:1")
		far := w.Open("far:1")
		w.Until("far knows the zone", 10*time.Second, func() bool {
			eu, ok := far.State().InZone("eu")
			return ok && len(eu.ByAge("work")) == 2
		})
		to, err := singleton.Proxy[any](far, singleton.ProxyConfig{Zone: "eu", Name: "clerk", Role: "work"})
		require.NoError(t, err)
		sent := 0
		send := func(count int) {
			for range count {
				to.Tell(order{sent})
				sent++
				time.Sleep(100 * time.Millisecond)
			}
		}
		send(20)
		w.Net.Stall("far:1", "a:1")
		send(100)
		who, err := actor.Ask(context.Background(), to, whoIs{})
		require.NoError(t, err)
		require.Equal(t, "a:1", who.Node)
		w.Net.Heal("far:1", "a:1")
		send(100)
		w.mu.Lock()
		defer w.mu.Unlock()
		require.IsIncreasing(t, w.got)
		require.Equal(t, sent-120, w.got[len(w.got)-120], "only messages on the broken link are lost")
		dead := far.System().Dropped(actor.DropUnreachable) + nodes[0].System().Dropped(actor.DropUnreachable)
		require.GreaterOrEqual(t, len(w.got)+int(dead), sent, "losses are counted")
	})
}

func TestABurstOfAnotherZoneWaitsForTheEndOfAHandOver(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		configure := w.Configure
		w.Configure = func(c *clustertest.Config) {
			configure(c)
			c.Zone, c.Seeds = "eu", []string{"a:1"}
			if c.Listen == "far:1" {
				c.Zone, c.OtherZones, c.Seeds = "us", []string{"a:1"}, []string{"far:1"}
			}
		}
		nodes := w.up("a:1", "b:1")
		w.slow = 5 * time.Second
		far := w.Open("far:1")
		enteredAt := func(addr string) bool {
			eu, _ := far.State().InZone("eu")
			n, _ := gossip.Entrance(eu, "work", 0)
			return n.Addr == addr && len(eu.Members()) == 2
		}
		w.Until("far knows the zone", 10*time.Second, func() bool { return enteredAt("a:1") })
		to, err := singleton.Proxy[any](far, singleton.ProxyConfig{Zone: "eu", Name: "clerk", Role: "work"})
		require.NoError(t, err)
		to.Tell(order{0})
		left := make(chan error, 1)
		go func() { left <- nodes[0].Leave(context.Background()) }()
		w.Until("far knows of the leave", 10*time.Second, func() bool { return enteredAt("b:1") })
		const count = 1500 // more than the default of BufferMax
		for i := 1; i < count; i++ {
			to.Tell(order{i})
		}
		require.NoError(t, <-left)
		who, err := actor.Ask(context.Background(), to, whoIs{}) // follows the burst
		require.NoError(t, err)
		require.Equal(t, "b:1", who.Node)
		w.mu.Lock()
		defer w.mu.Unlock()
		require.Equal(t, count, len(w.got))
		require.IsIncreasing(t, w.got)
	})
}
