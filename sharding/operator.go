package sharding

import (
	"context"
	"fmt"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
)

func (e *engine) drain(ctx context.Context) error {
	d := &drain{}
	var over actor.Latch
	d.done.Notify(func() { over.Open() })
	e.ended.Notify(func() { over.Open() })
	e.region.Tell(d)
	err := e.sys.Wait(ctx, &over)
	switch {
	case d.done.IsOpen():
		err = d.err
	case err == nil:
		return fmt.Errorf("drain sharding %q: the node has ended: %w", e.name, actor.ErrStopped)
	}
	if err != nil {
		return fmt.Errorf("drain sharding %q: %d shards are still here: %w", e.name, len(e.hostedShards()), err)
	}
	return nil
}

func (e *engine) resume() { e.region.Tell(resume{}) }

func (e *engine) move(ctx context.Context, shard int, to membership.Node) error {
	fail := func(err error) error { return fmt.Errorf("move shard %d of %q: %w", shard, e.name, err) }
	if shard < 0 || shard >= e.config.Shards {
		return fail(fmt.Errorf("want 0 to %d", e.config.Shards-1))
	}
	node, registered := e.coordinatorNode()
	if !registered {
		return fail(fmt.Errorf("no coordinator has been found yet"))
	}
	if _, err := actor.AskAs[moveShard](ctx, e.regionAt(node), any(moveShard{uint32(shard), to})); err != nil {
		return fail(err)
	}
	return nil
}

// Remembered is the result of [Sharding.VerifyRemembered]: the differences between the store of
// remembered entities and the entities that are running.
type Remembered struct {
	// Entities is how many remembered entities this node should run.
	Entities int
	// Missing are the entities that run without being in the store, and Surplus those in the store
	// that don't run. Both are sorted by shard, then by id.
	Missing, Surplus []string
}

func (e *engine) verifyRemembered(ctx context.Context, rebuild bool) (Remembered, error) {
	if e.config.Remember == nil {
		return Remembered{}, fmt.Errorf("verify the remembered entities of %q: set Config.Remember first", e.name)
	}
	found, err := e.host.VerifyRemembered(ctx, rebuild)
	return Remembered(found), err
}
