package sharding

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"strconv"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/messaging/ref"
	"github.com/troupe-go/troupe/internal/wire"
	"github.com/troupe-go/troupe/sharding/internal/host"
	"github.com/troupe-go/troupe/singleton"
)

// DaemonConfig describes a sharded daemon: a number of workers that the cluster keeps running.
// Name, Count and New are required; all nodes must agree on them.
type DaemonConfig[M any] struct {
	// Name is the name of the daemon, with the same rules as [Config].Name.
	Name string
	// Role is the role of the nodes that run workers; "" means all nodes.
	Role string
	// Count is the number of workers, 1 to 1024, until [Daemon.Rescale] changes it. If a new
	// version of your program changes Count, the workers are replaced as soon as the oldest node of
	// the role runs that version.
	Count int
	// New creates the actor of a worker.
	New func(w Worker) actor.Receiver[M]
	// KeepAliveEvery is the time between two checks that all workers run. Default 10 s. A
	// worker that fails or stops is restarted after a backoff, and a worker whose node has gone
	// is started elsewhere, without waiting for the next check.
	KeepAliveEvery time.Duration
	// Backups lets a worker's warm state survive the loss of its node; see [Config].Backups. After a
	// change of Count, all workers start cold. Default 0.
	Backups int
	// BackupEvery is as in [Config]. Default 1 s.
	BackupEvery time.Duration
	// AnswerBeforeBackup is as in [Config]. Default false.
	AnswerBeforeBackup bool
}

// Worker identifies the worker that [DaemonConfig].New is to create.
type Worker struct {
	// Index is the number of this worker, from 0 to Count-1. Count is the total number of workers.
	Index, Count int
	// Epoch is the worker's fencing token; see [Entity.Epoch].
	Epoch actor.Epoch
}

// Daemon is a set of numbered workers that the cluster keeps running and spreads over its nodes,
// with one instance of each: for example, one worker for each range of a table. Create one with
// [StartDaemon]. All methods are safe for concurrent use.
type Daemon[M any] struct{ daemon daemonOperations }

// daemonOperations is the interface through which [Daemon] calls its implementation. It hides the
// implementation's generic field types, so that they aren't compiled again in each package that
// uses Daemon.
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
	refs    sync.Map // cache of the workers' refs, from index to actor.PID
}

// StartDaemon starts a sharded daemon on this node. The node can then send to all workers, and runs
// some of them if it has cfg.Role. StartDaemon doesn't block, and fails for the same reasons as
// [Start].
func StartDaemon[M any](cl *cluster.Cluster, cfg DaemonConfig[M]) (*Daemon[M], error) {
	var factory host.Factory
	if newWorker := cfg.New; newWorker != nil {
		factory = factoryOf(func(e *Entity) actor.Receiver[M] { return newWorker(workerOf(e)) })
	}
	given := DaemonConfig[any]{
		Name: cfg.Name, Role: cfg.Role, Count: cfg.Count, KeepAliveEvery: cfg.KeepAliveEvery,
		Backups: cfg.Backups, BackupEvery: cfg.BackupEvery, AnswerBeforeBackup: cfg.AnswerBeforeBackup,
	}
	d, err := startDaemon(cl, given, reflect.TypeFor[M](), isMessage[M], factory, func() any { return cfg.New(Worker{Count: cfg.Count}) })
	if err != nil {
		return nil, err
	}
	return &Daemon[M]{daemon: d}, nil
}

// workerOf returns the worker that the entity e runs.
func workerOf(e *Entity) Worker {
	s, index, _ := parseWorker(e.ID()) // workers.guard has checked the id
	return Worker{Index: index, Count: s.Count, Epoch: e.Epoch()}
}

// startDaemon is the part of [StartDaemon] that doesn't depend on the type of the messages. factory
// replaces cfg.New, and is nil if the user's config has none. sample calls it for the first worker.
func startDaemon(cl *cluster.Cluster, cfg DaemonConfig[any], messages reflect.Type, accepts func(msg any) bool, factory host.Factory, sample func() any) (daemonOperations, error) {
	fail := func(err error) (daemonOperations, error) {
		return nil, fmt.Errorf("start daemon %s: %w", wire.Excerpt(cfg.Name), err)
	}
	switch {
	case cfg.Count < 1 || cfg.Count > maxWorkers:
		return fail(fmt.Errorf("Count %d: want 1 to %d", cfg.Count, maxWorkers))
	case factory == nil:
		return fail(errors.New("New: want the factory of workers"))
	case cfg.KeepAliveEvery < 0:
		return fail(fmt.Errorf("KeepAliveEvery %v: want a positive time, or 0 for the default", cfg.KeepAliveEvery))
	}
	if cfg.Backups > 0 {
		if _, err := checkState(sample, nil); err != nil {
			return fail(err)
		}
	}
	cfg.KeepAliveEvery = cmp.Or(cfg.KeepAliveEvery, 10*time.Second)
	cfg.BackupEvery = cmp.Or(cfg.BackupEvery, defaultBackupEvery)
	e, err := startEngine(cl, cfg.Count, &settings{
		Name: cfg.Name, Role: cfg.Role, Shards: maxWorkers, PassivateAfter: -1, Placement: LeastShards{Relative: 0.5},
		Backups: cfg.Backups, BackupEvery: cfg.BackupEvery, AnswerBeforeBackup: cfg.AnswerBeforeBackup,
		ShardOf: func(id string) int {
			_, index, err := parseWorker(id)
			if err != nil {
				return -1
			}
			return index
		},
	}, messages, factory, nil)
	if err != nil {
		return fail(err)
	}
	keeperName := "daemon-" + cfg.Name
	component.MarkBuiltIn(cl.System(), keeperName)
	keeper, err := singleton.Start(cl, singleton.Config[any]{Name: keeperName, Role: cfg.Role, New: func() actor.Receiver[any] {
		return &keeper{engine: e, configured: cfg.Count, every: cfg.KeepAliveEvery}
	}})
	if err != nil {
		return fail(err)
	}
	d := &daemon{workers: e.workers, keeper: keeper, accepts: accepts}
	ref := d.ref
	e.workers.ref.Store(&ref)
	return d, nil
}

// Count returns the number of workers, or 0 if this node doesn't know it yet. During a rescale, it
// returns the new number.
func (d *Daemon[M]) Count() int { return d.daemon.count() }

func (d *daemon) count() int {
	if s := d.workers.scale.Load(); s != nil {
		return cmp.Or(s.Count, s.Target)
	}
	return 0
}

// Ref returns the ref to the worker with the given index. If Rescale replaces the worker, the ref
// leads to the new one. Up to 10 000 messages are buffered while this node doesn't know the number
// of workers, or during a rescale. Like the ref of an entity, the ref can be sent to nodes that
// have started the daemon, and its topic subscriptions are cluster-wide instead of being tied to
// this node.
func (d *Daemon[M]) Ref(index int) actor.Ref[M] { return actor.Narrow[M](d.daemon.ref(index)) }

// ref returns the ref to the worker with the given index. Refs for indexes from 0 to maxWorkers-1
// are cached, so that repeated calls return equal refs.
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

// Rescale changes the number of workers to count. All workers stop before the new ones start, so
// workers with different Counts never run at the same time. Rescale blocks until the new workers
// have been told to start. A change that has begun is completed even if ctx is cancelled or a node
// fails, and Rescale can be repeated after an error.
//
// The new number is kept only in memory. [DaemonConfig].Count applies again after all nodes have
// stopped, or when a new version of your program changes it.
func (d *Daemon[M]) Rescale(ctx context.Context, count int) error {
	return d.daemon.rescale(ctx, count)
}

func (d *daemon) rescale(ctx context.Context, count int) error {
	if count < 1 || count > maxWorkers {
		return fmt.Errorf("rescale daemon %q to %d workers: want 1 to %d", d.workers.name, count, maxWorkers)
	}
	s, err := actor.AskAs[scale](ctx, d.keeper, any(rescale{Count: count}))
	// Pass the result to the local region and wait until it is handled, so that Count returns the
	// new number when Rescale returns.
	if err == nil {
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
