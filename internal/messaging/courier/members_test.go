package courier_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/durablemessages/outbox"
	"github.com/troupe-go/troupe/internal/testing/outboxtest"
	"github.com/troupe-go/troupe/testkit/simtest"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

type idleActor struct{}

func (idleActor) Receive(*actor.Context) {}

// twoReleases starts a node with each setup. The first node is the oldest.
func twoReleases(w *simtest.World, first, second func(*troupe.Node) error) (*troupetest.Simulation, []*simtest.Node) {
	service := troupetest.Simulate(w, func(n *troupe.Node) error {
		if strings.HasPrefix(n.Cluster().Self().Addr, "node1:") {
			return first(n)
		}
		return second(n)
	})
	nodes := service.Fleet(2)
	w.Until("both nodes are up", time.Minute, w.AllUp(nodes...))
	w.StaysBusy() // the couriers poll
	return service, nodes
}

// on runs f on a node, and waits until it has returned.
func on(w *simtest.World, n *troupe.Node, f func(*actor.System)) {
	returned := false
	n.System().Executor().Go(func() {
		f(n.System())
		returned = true
	})
	w.Until("the call has returned", time.Minute, simtest.That(func() bool { return returned }))
}

func TestRefusalsAreEncryptedUnlessAMemberHasTheOutboxWithRelease06(t *testing.T) {
	simtest.Run(t, 1, func(w *simtest.World) {
		updated := false
		service, nodes := twoReleases(w, (&outboxtest.Bank{}).Setup, func(n *troupe.Node) error {
			if updated {
				return (&outboxtest.Bank{}).Setup(n)
			}
			// Release 0.6 has the manager of each courier, but no marker.
			_, err := n.System().Internal().Spawn("singleton-outbox-account", func() actor.Actor { return idleActor{} })
			return err
		})
		canDecrypt := func(senders string) (can bool) {
			on(w, service.Node(nodes[0]), func(sys *actor.System) { can = outbox.Of(sys, senders).CanDecrypt(context.Background()) })
			return can
		}
		require.False(w.T(), canDecrypt("account"))
		require.True(w.T(), canDecrypt("order"))
		updated = true
		service.Node(nodes[1]).System().BeginStop("the update") // the fleet starts the node again
		w.Run(time.Minute)
		require.True(w.T(), canDecrypt("account"))
	})
}
