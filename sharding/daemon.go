package sharding

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/sharding/internal/host"
	"github.com/troupe-go/troupe/singleton"
)

// DaemonConfig says which workers run all the time, and how many. Name, Count and New are
// required; all nodes must have the same.
type DaemonConfig[M any] struct {
	// Name is the name of the workers, like [Config].Name for entities.
	Name string
	// Role is the role of the nodes that run workers; "" means all nodes.
	Role string
	// Count is the number of workers, 1 to 1024, until [Daemon.Rescale] changes it.
	Count int
	// New makes a worker.
	New func(w Worker) actor.Receiver[M]
	// KeepAliveEvery is the time between two checks that all workers run. Default 10 s. A
	// worker that fails is restarted after a backoff, without waiting for the next check.
	KeepAliveEvery time.Duration
}

// Worker tells the factory of a worker which worker to make.
type Worker struct {
	// Index is the number of the worker, from 0 to Count-1.
	Index, Count int
	// Epoch is the worker's fencing token; see [Entity.Epoch].
	Epoch actor.Epoch
}

// Daemon is a number of workers that run all the time, spread over the nodes, each
// exactly once: for instance one for each partition of a topic. Make one with
// [StartDaemon]. All methods are safe for concurrent use.
type Daemon[M any] struct {
	sharding *Sharding[M]
	keeper   actor.Ref[any]
}

// StartDaemon makes this node take part in running the workers. It doesn't block, and
// fails for the same reasons as [Start].
func StartDaemon[M any](cl *cluster.Cluster, cfg DaemonConfig[M]) (*Daemon[M], error) {
	fail := func(err error) (*Daemon[M], error) {
		return nil, fmt.Errorf("start daemon %q: %w", cfg.Name, err)
	}
	switch {
	case cfg.Count < 1 || cfg.Count > workersMax:
		return fail(fmt.Errorf("Count %d: want 1 to %d", cfg.Count, workersMax))
	case cfg.New == nil:
		return fail(errors.New("New: want the factory of workers"))
	case cfg.KeepAliveEvery < 0:
		return fail(fmt.Errorf("KeepAliveEvery %v: want a positive time, or 0 for the default", cfg.KeepAliveEvery))
	}
	if cfg.KeepAliveEvery == 0 {
		cfg.KeepAliveEvery = 10 * time.Second
	}
	var here atomic.Pointer[engine] // workers may start before Start returns
	sh, err := Start(cl, Config[M]{
		Name: cfg.Name, Role: cfg.Role, Shards: workersMax, PassivateAfter: -1, Placement: inTurns{},
		ShardOf: func(id string) int {
			_, index, err := parseWorker(id)
			if err != nil {
				return -1
			}
			return index
		},
		New: func(en *Entity) actor.Receiver[M] {
			s, index, err := parseWorker(en.ID())
			if err != nil {
				return outdated[M]{}
			}
			if e := here.Load(); e != nil {
				if now := e.scale.Load(); now != nil && s.Revision < now.Revision {
					return outdated[M]{}
				}
			}
			return cfg.New(Worker{Index: index, Count: s.Count, Epoch: en.Epoch()})
		},
	})
	if err != nil {
		return fail(err)
	}
	e := sh.engine
	here.Store(e)
	keeper, err := singleton.Start(cl, singleton.Config[any]{Name: "daemon-" + cfg.Name, Role: cfg.Role, New: func() actor.Receiver[any] {
		return &keeper{engine: e, scale: scale{Count: cfg.Count}, every: cfg.KeepAliveEvery}
	}})
	if err != nil {
		return fail(err)
	}
	return &Daemon[M]{sharding: sh, keeper: keeper}, nil
}

// inTurns assigns shards to the hosts in turn, by number. Whatever the number of workers,
// the shares of any two hosts differ by at most one. When a host comes or goes, many
// workers move.
type inTurns struct{}

// Allocate implements [Strategy].
func (inTurns) Allocate(shard int, hosts []Host) int { return shard % max(1, len(hosts)) }

// Rebalance implements [Strategy].
func (s inTurns) Rebalance(owners []int, hosts []Host) (moves []int) {
	for _, h := range hosts {
		if h.Outdated {
			return nil // what moves now would move again when that node is replaced
		}
	}
	for shard, i := range owners {
		if i >= 0 && i != s.Allocate(shard, hosts) {
			moves = append(moves, shard)
		}
	}
	return moves
}

// outdated takes the place of a worker from before the last change. It stops at once.
type outdated[M any] struct{}

func (outdated[M]) PreStart(ctx *actor.Context) error { ctx.Stop(ctx.Self()); return nil }
func (outdated[M]) Receive(*actor.Context, M)         {}

// Count returns the number of workers as far as this node knows; 0 until it knows.
func (d *Daemon[M]) Count() int {
	if s := d.sharding.engine.scale.Load(); s != nil {
		return s.Count
	}
	return 0
}

// Ref returns the ref to the worker with the index. If Rescale replaces the worker, the
// ref leads to the new one. The ref works on this node only.
func (d *Daemon[M]) Ref(index int) actor.Ref[M] {
	return d.sharding.ByID(func(M) string {
		if s := d.sharding.engine.scale.Load(); s != nil && index >= 0 && index < s.Count {
			return s.id(index)
		}
		return ""
	})
}

// Rescale changes the number of workers. All workers stop before the new ones start, so
// workers with different Counts never run at the same time. Rescale blocks until the new
// workers have been told to start. It can be repeated after a failure. The nodes remember
// the new number but don't store it: once all nodes have stopped, the number in the
// config applies again.
func (d *Daemon[M]) Rescale(ctx context.Context, count int) error {
	if count < 1 || count > workersMax {
		return fmt.Errorf("rescale daemon %q to %d workers: want 1 to %d", d.sharding.Name(), count, workersMax)
	}
	if _, err := actor.AskAs[scale](ctx, d.keeper, any(rescale{Count: count})); err != nil {
		return fmt.Errorf("rescale daemon %q to %d workers: %w", d.sharding.Name(), count, err)
	}
	return nil
}

// keepAlive makes the keeper check the workers.
type keepAlive struct{}

// keeper is the singleton that keeps all workers running.
type keeper struct {
	*engine
	scale scale
	every time.Duration

	asked  int             // nodes that have not answered yet, plus one during PreStart
	old    map[string]bool // workers that must stop before the next scale applies
	next   scale
	asking actor.PID // the sender of the rescale
}

// PreStart asks all nodes for the latest scale.
func (k *keeper) PreStart(ctx *actor.Context) error {
	nodes := k.cluster.State().Members()
	k.asked = 1
	for _, m := range nodes {
		k.asked++
		actor.AskAsThen(ctx, k.regionAt(m.Node), any(getScale{}), func(s scale, err error) {
			if err == nil && s.Revision > k.scale.Revision {
				k.scale = s
			}
			k.answered(ctx)
		})
	}
	k.answered(ctx)
	ctx.Every(k.every, keepAlive{})
	return nil
}

func (k *keeper) answered(ctx *actor.Context) {
	if k.asked--; k.asked == 0 {
		k.keep(ctx)
	}
}

// keep tells all nodes the number of workers, and wakes the workers.
func (k *keeper) keep(ctx *actor.Context) {
	for _, m := range k.cluster.State().Members() {
		if m.Status != membership.Down {
			k.send(ctx, m.Node, k.scale)
		}
	}
	for i := range k.scale.Count {
		_ = k.host.Send(host.Message{ID: k.scale.id(i), Msg: host.Wake{}, From: ctx.Self()}) // if dropped, it is already counted
	}
}

// Receive keeps the workers running, and changes their number.
func (k *keeper) Receive(ctx *actor.Context, msg any) {
	switch m := msg.(type) {
	case keepAlive:
		switch {
		case k.asked > 0:
		case len(k.old) > 0:
			k.halt(ctx)
		default:
			k.keep(ctx)
		}
	case rescale:
		switch {
		case k.asked > 0 || len(k.old) > 0:
			ctx.Reply(actor.Failure{Err: errors.New("another change is under way; try again")})
		case m.Count == k.scale.Count:
			ctx.Reply(k.scale)
		default:
			k.next, k.asking, k.old = scale{Revision: k.scale.Revision + 1, Count: m.Count}, ctx.Sender(), map[string]bool{}
			for i := range k.scale.Count {
				k.old[k.scale.id(i)] = true
			}
			k.halt(ctx)
		}
	case host.Halted:
		if !k.old[m.ID] {
			return
		}
		if delete(k.old, m.ID); len(k.old) == 0 {
			k.scale = k.next
			k.keep(ctx)
			k.asking.Tell(k.scale)
		}
	}
}

// halt stops the workers from before the change that still run.
func (k *keeper) halt(ctx *actor.Context) {
	for i := range k.scale.Count {
		if id := k.scale.id(i); k.old[id] {
			_ = k.host.Send(host.Message{ID: id, Msg: host.Halt{}, From: ctx.Self()}) // if dropped, it is already counted
		}
	}
}
