package multinode_test

import (
	"net/url"
	"testing"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/testkit/multinode"
)

func TestALeavingNodeIsRemoved(t *testing.T) {
	t.Parallel()
	roles := []string{"first", "second", "third"}
	multinode.Run(t, multinode.Config{Roles: roles}, func(t *testing.T, n *multinode.Node) {
		n.AwaitMembers("first", "second", "third")
		n.Barrier("joined")

		n.RunOn("first", func() { n.Terminate("third") })
		n.Barrier("terminated")

		n.AwaitMembers("first", "second")
	})
}

// The same test function runs in three processes. The test partitions one of them from the others,
// and waits for its removal.
func ExampleRun() {
	_ = func(t *testing.T) { // a test function
		cfg := multinode.Config{
			Roles: []string{"front", "back1", "back2"},
			Configure: func(role string, _ *actor.Config, node *cluster.Config) {
				node.Downing = downing.KeepMajority{StableAfter: time.Second}
				if role != "front" {
					node.Roles = []string{"backend"}
				}
			},
		}
		multinode.Run(t, cfg, func(t *testing.T, n *multinode.Node) {
			n.AwaitMembers()
			n.Barrier("joined")
			n.RunOn("front", func() {
				n.Partition("back2")
				n.AwaitMembers("front", "back1")
			})
		})
	}
	// Output:
}

// This test runs a service as external processes, performs a rolling update, and then disconnects
// one node from its database.
func ExampleNew() {
	_ = func(t *testing.T, database url.URL) { // a test function
		previous := multinode.Build(t, "./cmd/shop", "-C", "../shop-1.4")
		current := multinode.Build(t, "./cmd/shop")
		roles := []string{"a", "b", "c"}
		c := multinode.New(t, multinode.Config{Roles: roles})
		c.AddService("db", database.Host)
		start := func(role, path string) {
			database.Host = c.ServiceAddr(role, "db")
			c.Start(role, multinode.Program{Path: path, Args: []string{"-data", database.String()}})
		}
		for _, role := range roles {
			start(role, previous)
		}
		for _, role := range roles {
			c.Process(role).Line("ready")
		}
		for _, role := range roles { // a rolling update
			c.Terminate(role)
			start(role, current)
			c.Process(role).Line("ready")
		}
		c.Cut("b", "db")
		c.Process("b").ErrLine("the database doesn't answer")
		c.Heal()
	}
	// Output:
}
