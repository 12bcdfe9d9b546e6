package service_test

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/remote"
	"github.com/troupe-go/troupe/testkit/memnet"
)

// otherTypes returns PeerStats.OtherTypes for each peer of r.
func otherTypes(r *remote.Remote) map[string]bool {
	all := map[string]bool{}
	for _, peer := range r.PeerStats() {
		all[peer.Addr] = peer.OtherTypes
	}
	return all
}

func TestPeersCompareTheTypesOfTheSetup(t *testing.T) {
	type order struct{}
	synctest.Test(t, func(t *testing.T) {
		network := memnet.New()
		start := func(addr, wireName string, duringSetup func()) *troupe.Node {
			s := &troupe.Settings{}
			s.Cluster.Listen, s.Cluster.Advertise, s.Cluster.Remote.Transport = addr, addr, network.Node(addr)
			s.Cluster.Seeds = []string{"a:1"}
			s.Management.Listen, s.HTTP.Listen, s.System.Logger = troupe.None, troupe.None, slog.New(slog.DiscardHandler)
			n, err := troupe.Start(t.Context(), "shop", troupe.Options{Loaded: true, Settings: s}, func(n *troupe.Node) error {
				duringSetup()
				return n.Register(troupe.Named[order](wireName))
			})
			require.NoError(t, err)
			t.Cleanup(func() { require.NoError(t, n.Stop(context.Background())) })
			time.Sleep(5 * time.Second)
			return n
		}
		a := start("a:1", "shop.Order.v1", func() {})
		b := start("b:1", "shop.Order.v2", func() {})
		require.Equal(t, map[string]bool{"b:1": true}, otherTypes(a.Cluster().Remote()))
		require.Equal(t, map[string]bool{"a:1": true}, otherTypes(b.Cluster().Remote()))

		// In a rolling update, the members dial a restarted node before its setup has ended.
		require.NoError(t, b.Stop(t.Context()))
		b = start("b:1", "shop.Order.v1", func() {
			a.System().RefAt("b:1", "/user/nobody").Tell("hello")
			time.Sleep(5 * time.Second)
			require.Equal(t, map[string]bool{"b:1": false}, otherTypes(a.Cluster().Remote()))
		})
		require.Equal(t, map[string]bool{"b:1": false}, otherTypes(a.Cluster().Remote()))
		require.Subset(t, otherTypes(b.Cluster().Remote()), map[string]bool{"a:1": false})
	})
}
