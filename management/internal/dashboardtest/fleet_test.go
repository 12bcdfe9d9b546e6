package dashboardtest

import (
	"context"
	"fmt"
	"math"
	"testing"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/management/doctor"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/testkit/multinode"
)

// runNode is the main function of a fleet's processes.
func runNode() {
	configure := func(s *troupe.Settings) error {
		s.Management.Token = token
		s.Cluster.Downing = downing.Off{} // so that a frozen node can return
		for _, rule := range doctor.Rules() {
			s.Management.Accepted = append(s.Management.Accepted, rule.Name) // so that the headline is green
		}
		return nil
	}
	troupe.Main("fleet", troupe.Options{Configure: configure}, func(n *troupe.Node) error {
		troupe.MustSucceed(n.Register(codec.Named[add]("shop.Add"), sharding.Register))
		carts := troupe.Must(sharding.Start(n.Cluster(), sharding.Config[add]{
			Name: "cart", Shards: 4, New: func(*sharding.Entity) actor.Receiver[add] { return &cart{} },
		}))
		return n.OnUp(func(context.Context) error {
			carts.Ref("ada").Tell(add{})
			n.System().Log().Warn().Uint64("uid", math.MaxUint64).Msg("opened on " + n.Cluster().Self().Addr)
			fmt.Println("opened")
			return nil
		})
	})
}

// fleet is a cluster of real processes, which a test can kill and freeze. Each serves a dashboard.
type fleet struct {
	*multinode.Cluster
	addr, url map[string]string // each process's address in the cluster, and its dashboard
}

// newFleet starts a process for each name. The first is the seed node.
func newFleet(t *testing.T, names ...string) *fleet {
	f := &fleet{multinode.New(t, multinode.Config{}), map[string]string{}, map[string]string{}}
	for _, name := range names {
		management := f.FreeAddr()
		f.addr[name], f.url[name] = f.FreeAddr(), "http://"+management+"/dashboard/"
		f.Start(name, multinode.Self("-listen", f.addr[name], "-seeds", f.addr[names[0]], "-management", management, "-http", "none")).Line("opened")
	}
	return f
}
