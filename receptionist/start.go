package receptionist

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/ddata"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/receptionist/directory"
)

// The names and paths of the receptionist's two actors. Other nodes address them by these paths.
const (
	replicatorName = "cluster-receptionist"
	relayName      = "cluster-relay"
	replicatorPath = "/system/" + replicatorName
	relayPath      = "/system/" + relayName
)

// Start connects the services and topics of this node with those of the cluster, until the actor
// system stops. Call it before the first use of a service key or topic. Such a use starts a
// receptionist that is only local, and Start then fails with actor.ErrNameTaken.
func Start(cl *cluster.Cluster) error {
	if err := start(cl); err != nil {
		return fmt.Errorf("start the cluster's receptionist: %w", err)
	}
	return nil
}

func start(cl *cluster.Cluster) error {
	sys := cl.System()
	if err := registerTypes(sys.Registry()); err != nil {
		return err
	}
	if dir, err := directory.Of(sys); err != nil {
		return err
	} else if dir.IsOpen() {
		return fmt.Errorf("%w: the system already has a receptionist; call Start once, before any use of a topic or a service key", actor.ErrNameTaken)
	}
	dir, err := directory.Open(sys)
	if err != nil {
		return err
	}
	data, err := ddata.Start(cl, ddata.Config{Name: "receptionist"})
	if err != nil {
		return err
	}
	// Spawn the relay before the replicator. Other members send to the relay as soon as the replicator
	// has advertised a subscription.
	if _, err := access.Spawner(sys).Spawn(relayName, func() actor.Actor { return relayActor{dir} }); err != nil {
		return err
	}
	r := newReplicator(cl, data, dir)
	if err := dir.Replicate(link{cl, sys.RefAt("", replicatorPath)}, r.members.forDirectory); err != nil {
		return err
	}
	// The factory reuses r, so that a restart keeps its record of the contents of the directory and
	// the distributed data.
	if _, err := access.Spawner(sys).Spawn(replicatorName, func() actor.Actor { return r }); err != nil {
		return err
	}
	cl.Ended().Notify(func() {
		if !hasLeft(cl) {
			dir.Seal() // only a node that has left may still send to the members
		}
		dir.Ended(cmp.Or(cl.Err(), actor.ErrStopped))
	})
	// Entries of entities and singletons outlive the node, so they must be written before it leaves.
	return sys.OnStop(actor.PhaseClusterLeave, "replicate the last registrations", func(ctx context.Context) error {
		var written actor.Latch
		sys.RefAt("", replicatorPath).Tell(syncDue{&written})
		return sys.Wait(ctx, &written)
	})
}

// hasLeft reports whether the node's membership has ended gracefully.
func hasLeft(cl *cluster.Cluster) bool { return errors.Is(cl.Err(), cluster.ErrLeft) }
