package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/testkit/multinode"
)

// The service of each node computes the mean with the workers of all three.
func TestEveryNodeComputesTheMean(t *testing.T) {
	cfg := multinode.Config{
		Roles:     []string{"first", "second", "third"},
		Configure: func(_ string, _ *actor.Config, node *cluster.Config) { node.Roles = []string{compute} },
	}
	multinode.Run(t, cfg, func(t *testing.T, n *multinode.Node) {
		require.NoError(t, register(n.System()))
		require.NoError(t, work(n.Join(), "group"))
		n.AwaitMembers()
		n.Barrier("started")

		ask := func(role string) {
			service := actor.Narrow[Job](n.System().RefAt(n.Addr(role), "/user/stats"))
			result, err := actor.Call(t.Context(), service, Job{Text: "this is the text that will be analyzed"})
			require.NoError(t, err)
			require.Equal(t, Result{Mean: 3.875, Node: n.Addr(role)}, result)
		}
		n.RunOn("second", func() { ask("third") })
		n.Barrier("asked from one node")
		ask(n.Role())
	})
}
