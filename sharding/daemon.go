package sharding

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/internal/local/ref"
	"github.com/troupe-go/troupe/singleton"
)

// DaemonConfig says which workers run all the time, and how many. Name, Count and New are
// required; all nodes must agree on them.
type DaemonConfig[M any] struct {
	// Name is the name of the workers, like [Config].Name for entities.
	Name string
	// Role is the role of the nodes that run workers; "" means all nodes.
	Role string
	// Count is the number of workers, 1 to 1024, until [Daemon.Rescale] changes it. If a
	// release changes Count, the workers are replaced as soon as the oldest node of the role runs
	// that release.
	Count int
	// New makes a worker.
	New func(w Worker) actor.Receiver[M]
	// KeepAliveEvery is the time between two checks that all workers run. Default 10 s. A
	// worker that fails or stops is restarted after a backoff, and a worker whose node has gone
	// is started elsewhere, without waiting for the next check.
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
// exactly once: for instance one for each range of a table. Make one with
// [StartDaemon]. All methods are safe for concurrent use.
type Daemon[M any] struct{ daemon daemonOperations }

// daemonOperations hides the generic containers of a daemon from the packages that name a [Daemon].
type daemonOperations interface {
	count() int
	ref(index int) actor.PID
	rescale(ctx context.Context, count int) error
}

// daemon is the part of a [Daemon] that doesn't depend on the type of the messages.
type daemon struct {
	workers *workers
	keeper  actor.Ref[any]
	accepts func(msg any) bool
	refs    sync.Map // of workers, by index
}

// StartDaemon makes this node take part in running the workers. It doesn't block, and
// fails for the same reasons as [Start].
func StartDaemon[M any](cl *cluster.Cluster, cfg DaemonConfig[M]) (*Daemon[M], error) {
	fail := func(err error) (*Daemon[M], error) {
		return nil, fmt.Errorf("start daemon %q: %w", cfg.Name, err)
	}
	switch {
	case cfg.Count < 1 || cfg.Count > maxWorkers:
		return fail(fmt.Errorf("Count %d: want 1 to %d", cfg.Count, maxWorkers))
	case cfg.New == nil:
		return fail(errors.New("New: want the factory of workers"))
	case cfg.KeepAliveEvery < 0:
		return fail(fmt.Errorf("KeepAliveEvery %v: want a positive time, or 0 for the default", cfg.KeepAliveEvery))
	}
	cfg.KeepAliveEvery = cmp.Or(cfg.KeepAliveEvery, 10*time.Second)
	e, err := startEngine(cl, cfg.Count, Config[M]{
		Name: cfg.Name, Role: cfg.Role, Shards: maxWorkers, PassivateAfter: -1, Placement: LeastShards{Relative: 0.5},
		ShardOf: func(id string) int {
			_, index, err := parseWorker(id)
			if err != nil {
				return -1
			}
			return index
		},
		New: func(en *Entity) actor.Receiver[M] {
			s, index, _ := parseWorker(en.ID()) // workers.guard has checked the id
			return cfg.New(Worker{Index: index, Count: s.Count, Epoch: en.Epoch()})
		},
	})
	if err != nil {
		return fail(err)
	}
	keeper, err := singleton.Start(cl, singleton.Config[any]{Name: "daemon-" + cfg.Name, Role: cfg.Role, New: func() actor.Receiver[any] {
		return &keeper{engine: e, configured: cfg.Count, every: cfg.KeepAliveEvery}
	}})
	if err != nil {
		return fail(err)
	}
	d := &daemon{workers: e.workers, keeper: keeper, accepts: isMessage[M]}
	ref := d.ref
	e.workers.ref.Store(&ref)
	return &Daemon[M]{daemon: d}, nil
}

// Count returns the number of workers as far as this node knows; 0 until it knows. During a change
// it is the new number.
func (d *Daemon[M]) Count() int { return d.daemon.count() }

func (d *daemon) count() int {
	if s := d.workers.scale.Load(); s != nil {
		return cmp.Or(s.Count, s.Target)
	}
	return 0
}

// Ref returns the ref to the worker with the index. If Rescale replaces the worker, the
// ref leads to the new one. Up to 10 000 messages wait while this node doesn't know the number of
// workers, or the number changes. Like the ref of an entity, it can be sent to nodes that have started
// the daemon, and its subscriptions to topics belong to the cluster.
func (d *Daemon[M]) Ref(index int) actor.Ref[M] { return actor.Narrow[M](d.daemon.ref(index)) }

// ref returns the same ref for each call with a possible index.
func (d *daemon) ref(index int) actor.PID {
	if known, ok := d.refs.Load(index); ok {
		return known.(actor.PID)
	}
	w := d.workers
	pid := ref.New(w.sys, workerPrefix(w.name)+strconv.Itoa(index), &workerRef{w, index, d.accepts})
	if index < 0 || index >= maxWorkers {
		return pid
	}
	known, _ := d.refs.LoadOrStore(index, pid)
	return known.(actor.PID)
}

func isMessage[M any](msg any) bool {
	_, ok := msg.(M)
	return ok
}

// Rescale changes the number of workers. All workers stop before the new ones start, so
// workers with different Counts never run at the same time. Rescale blocks until the new
// workers have been told to start. A change that has begun is completed even if ctx ends or a
// node fails, and Rescale can be repeated after an error. The nodes remember the new number but
// don't store it: the number in the config applies again once all nodes have stopped, or a
// release has changed it.
func (d *Daemon[M]) Rescale(ctx context.Context, count int) error {
	return d.daemon.rescale(ctx, count)
}

func (d *daemon) rescale(ctx context.Context, count int) error {
	if count < 1 || count > maxWorkers {
		return fmt.Errorf("rescale daemon %q to %d workers: want 1 to %d", d.workers.name, count, maxWorkers)
	}
	s, err := actor.AskAs[scale](ctx, d.keeper, any(rescale{Count: count}))
	if err == nil { // so that Count is the new number from here on
		d.workers.region.Tell(s)
		_, err = actor.AskAs[scale](ctx, d.workers.region, any(getScale{}))
	} else if why := d.workers.whyWaiting(); why != nil {
		err = fmt.Errorf("%w: %w", err, why)
	}
	if err != nil {
		return fmt.Errorf("rescale daemon %q to %d workers: %w", d.workers.name, count, err)
	}
	return nil
}
