package sharding

import (
	"context"
	"fmt"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
)

// Drain moves all shards away from this node. The node stays in the cluster and can still
// send to entities. Drain blocks until the node hosts no shards, or returns ctx's error.
// Either way, the node takes no shards until [Sharding.Resume] is called. If no other
// host can take a shard, the shard stays and Drain keeps waiting. Drain also fails if Resume is
// called first, or the node has ended.
func (s *Sharding[M]) Drain(ctx context.Context) error {
	return s.engine.drain(ctx)
}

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

// Resume lets this node host shards again after [Sharding.Drain].
func (s *Sharding[M]) Resume() { s.engine.region.Tell(resume{}) }

// Move moves a shard to another node, for instance because its entities take more than their
// share of a busy one. It returns when the move has begun. The shard stays there for an hour, or
// until that node leaves, drains or is gone; then the placement strategy decides again. It does
// so earlier, too, if the coordinator moves to another node. Move blocks like [actor.Ask].
func (s *Sharding[M]) Move(ctx context.Context, shard int, to membership.Node) error {
	return s.engine.move(ctx, shard, to)
}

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

// Remembered compares the store of remembered entities with those that run; see
// [Sharding.VerifyRemembered].
type Remembered struct {
	// Entities is how many remembered entities this node should run.
	Entities int
	// Missing are the entities that run without being in the store, and Surplus those in the store
	// that don't run. Both are sorted by shard, then by id.
	Missing, Surplus []string
}

// VerifyRemembered reads the store of remembered entities again, and compares it with those that
// this node runs. If rebuild is set, it also makes the store agree with them. Use that after the
// store has lost data or was replaced by an older backup: what is missing there wouldn't start
// again after a crash.
//
// It takes one shard after the other and blocks until it has seen all. Entities of that shard
// that are to start for the first time wait meanwhile. It fails if ctx ends, there is no
// [Config].Remember, or the store fails; the result is then about the shards before.
func (s *Sharding[M]) VerifyRemembered(ctx context.Context, rebuild bool) (Remembered, error) {
	return s.engine.verifyRemembered(ctx, rebuild)
}

func (e *engine) verifyRemembered(ctx context.Context, rebuild bool) (Remembered, error) {
	if e.config.Remember == nil {
		return Remembered{}, fmt.Errorf("verify the remembered entities of %q: set Config.Remember first", e.name)
	}
	found, err := e.host.VerifyRemembered(ctx, rebuild)
	return Remembered(found), err
}
