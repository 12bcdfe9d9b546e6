package troupe

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"sync"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/config"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/base/ending"
	"github.com/troupe-go/troupe/internal/failure/contain"
	"github.com/troupe-go/troupe/internal/storage/holds"
	"github.com/troupe-go/troupe/internal/storage/storehealth"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/persistence/reminder"
	"github.com/troupe-go/troupe/receptionist"
)

// Node is one member of a service's cluster. [Main], [Run], [Start] and [Attach] create a Node and
// pass it to the application's setup function.
//
// Call [Node.Serve], [Node.ServeConns], [Node.OnUp] and the functions that start a component only
// from the setup function, and not concurrently. The other methods are safe for concurrent use.
type Node struct {
	cluster   *cluster.Cluster
	settings  *Settings
	backend   Backend
	dialects  dialects
	life      *ending.Context
	types     map[string]*entityType
	hosted    []hostedType
	outboxes  []declaredOutbox
	holds     holdDirectory
	tasks     []func(context.Context) error
	web       web
	setupDone bool // set once the setup function has returned

	background *background // goroutine that runs the node; nil unless Start created it

	failureMu sync.Mutex
	failure   error
}

// Backend holds the stores of a node. A field may be nil; a component that needs that store then
// fails to start.
type Backend struct {
	// Store holds the events and snapshots of persistent entities.
	Store persistence.Store
	// Reminders stores the reminders of entities and sagas.
	Reminders reminder.Store
	// Offsets stores how far each [Projection] has read.
	Offsets projection.Offsets
	// DB is the SQL database for the application's tables and for the offset of each
	// [SQLProjection].
	DB *sql.DB
}

// Attach runs setup on cl, a cluster node that the caller has opened, and returns the resulting
// Node. It is for test kits, and for programs that assemble their cluster and stores themselves;
// other programs use [Start].
//
// Attach opens no port and doesn't join the cluster. The caller serves [Node.Handler] or calls
// [Node.Adopt]. The caller must also stop the actor system and close the stores, even if Attach
// fails. Attach uses only the sections Sharding, EntityTypes and HTTP of s, and ignores HTTP.Listen
// and HTTP.TLS.
func Attach(cl *cluster.Cluster, b Backend, s Settings, setup func(n *Node) error) (*Node, error) {
	if cl == nil || setup == nil {
		return nil, errors.New("a node needs a cluster and a setup function")
	}
	n := &Node{cluster: cl, settings: s.clone(), backend: b, life: ending.New(), types: map[string]*entityType{}}
	sys := cl.System()
	n.web.unavailable = &unavailableLog{sys: sys, routes: map[string]unloggedRequests{}}
	end := func() {
		n.life.End(fmt.Errorf("node %v: %w", cl.Self(), actor.ErrStopped))
		n.web.unavailable.flush() // its next summary may be due after the stop
	}
	sys.Stopped().Notify(end) // in case the shutdown skips the phase below
	if err := sys.OnStop(actor.PhaseBeforeServiceUnbind, "end the node's context", func(context.Context) error {
		end()
		return nil
	}); err != nil {
		return nil, err
	}
	storehealth.WatchConnections(n.life, sys, b.Store)
	if err := receptionist.Start(cl); err != nil {
		return nil, err
	}
	var err error
	if n.holds, err = holds.Open(cl, cl.Config().Roles, b.Store); err != nil {
		return nil, err
	}
	if err := callTask(n.life, func(context.Context) error { return setup(n) }); err != nil {
		if p, ok := errors.AsType[*actor.PanicError](err); ok {
			return nil, fmt.Errorf("setup: %w\n%s", err, p.Stack)
		}
		return nil, fmt.Errorf("setup: %w", err)
	}
	n.setupDone = true
	component.AnnounceTypes(sys)
	if err := errors.Join(n.checkTypes(), config.CheckEntityTypes(sys, n.settings.Config)); err != nil {
		return nil, err
	}
	// Couriers start only after setup, because an outbox may be declared before its entity types.
	if err := n.startCouriers(); err != nil {
		return nil, err
	}
	n.reportMainJournal()
	if err := n.includeInBackups(); err != nil {
		return nil, err
	}
	if err := n.watchStores(); err != nil {
		return nil, err
	}
	if err := n.holds.Start(); err != nil {
		return nil, err
	}
	for _, task := range n.tasks {
		if err := n.schedule(task); err != nil {
			return nil, err
		}
	}
	return n, nil
}

// System returns the node's actor system.
func (n *Node) System() *actor.System { return n.cluster.System() }

// Cluster returns the node's handle of the cluster, on which further components can be started.
func (n *Node) Cluster() *cluster.Cluster { return n.cluster }

// Log returns the node's logger.
func (n *Node) Log() *slog.Logger { return n.System().Slog() }

// Settings returns the node's settings. The management API starts after the setup function returns,
// so that function may still add checks and metrics to the Management section. The settings must
// not be changed after that.
func (n *Node) Settings() *Settings { return n.settings }

// Backend returns the node's stores, for components that the application starts itself. If
// both the store and the driver's SQL pool could hold offsets or reminders, the first call may wait
// up to two seconds to learn the pool's dialect; see [persistence.Driver].
func (n *Node) Backend() Backend {
	if n.dialects.choose != nil {
		return n.dialects.choose()
	}
	return n.backend
}

// DB returns the database for the application's tables, or an error if the node has none. With
// PostgreSQL it is the journal's database, and with SQLite it is a second file. If the store
// doesn't support SQL, it is the database that [StoreSettings].SQL names.
func (n *Node) DB() (*sql.DB, error) {
	const inTest = ", or in a test set troupetest.Config.Driver"
	switch {
	case n.backend.DB != nil:
		return n.backend.DB, nil
	case n.backend.Store != nil:
		return nil, errors.New("the node has no SQL database: " + sqlAdvice + inTest)
	}
	return nil, errors.New("the node has no SQL database: set Options.Drivers and -data or -sql" + inTest)
}

// HasRole reports whether the node has a role. Every node has the role "".
func (n *Node) HasRole(role string) bool {
	return role == "" || slices.Contains(n.cluster.Config().Roles, role)
}

// Context returns a context that is cancelled when the node begins to stop. The node is still
// serving requests at that point.
func (n *Node) Context() context.Context { return n.life }

// Ready returns nil if the node should receive requests: it is Up, isn't stopping, and its store
// accepts writes. Otherwise the error gives the reason. [cluster.Cluster.ReadyWhen] adds further
// conditions.
func (n *Node) Ready() error {
	if sys := n.System(); sys.Stopping() {
		return fmt.Errorf("%w: node %v is shutting down: %s", cluster.ErrNotReady, n.cluster.Self(), sys.StopReason())
	}
	return n.cluster.Ready()
}

// OnUp runs task in the background once the node is Up, and passes it [Node.Context]. A stopping
// node waits for the task to return before it hands off its shards. If the task is still running
// after the timeout of [actor.PhaseServiceStop], the stop continues, and [Node.Err] reports an
// error.
//
// If the task returns an error or panics, the node stops with that error. Once ctx is cancelled,
// errors that merely report the shutdown, such as ctx.Err(), are ignored.
func (n *Node) OnUp(task func(ctx context.Context) error) error {
	switch {
	case n.setupDone:
		return fmt.Errorf("OnUp: %w", errSetupDone)
	case task == nil:
		return errors.New("OnUp: the task is nil")
	}
	n.tasks = append(n.tasks, task)
	return nil
}

var errSetupDone = errors.New("setup has returned; make this call in setup")

// schedule arranges for an OnUp task to run when the node is Up, and for the shutdown to wait for
// it.
func (n *Node) schedule(task func(context.Context) error) error {
	sys := n.System()
	var due, done actor.Latch
	err := sys.OnStop(actor.PhaseServiceStop, "wait for a task of OnUp", func(ctx context.Context) error {
		err := sys.Wait(ctx, &done)
		if err != nil {
			n.fail(fmt.Errorf("a task of OnUp hasn't returned, so its last work may be lost: "+
				"return when its context ends, or raise system.shutdown.%s.timeout: %w", actor.PhaseServiceStop, err))
		}
		return err
	})
	if err != nil {
		return err
	}
	n.cluster.Up().Notify(func() { due.Open() })
	// If the node stops before it is Up, runTask skips the task. done must open all the same, or
	// the stop task above would wait until its timeout.
	ending.AfterFunc(n.life, func() { due.Open() })
	due.Notify(func() {
		sys.Executor().Go(func() {
			defer done.Open()
			n.runTask(task)
		})
	})
	return nil
}

func (n *Node) runTask(task func(context.Context) error) {
	if n.life.Err() != nil {
		return
	}
	err := callTask(n.life, task)
	_, panicked := errors.AsType[*actor.PanicError](err)
	ended := n.life.Err() != nil && (errors.Is(err, n.life.Err()) || errors.Is(err, actor.ErrStopped) || errors.Is(err, net.ErrClosed))
	if panicked || err != nil && !ended {
		n.fail(fmt.Errorf("task of OnUp: %w", err))
	}
}

// callTask runs the setup function or an OnUp task. It returns a panic as an *actor.PanicError,
// except for a failure of [Must], which it returns as the original error.
func callTask(ctx context.Context, task func(context.Context) error) (err error) {
	defer contain.Panic(func(p *actor.PanicError) {
		err = p
		if failure, ok := p.Value.(mustFailure); ok {
			err = failure.cause
		}
	})
	return task(ctx)
}

// Err returns the first failure of a [Node.OnUp] task, the HTTP server, a listener of
// [Node.ServeConns] or the store, or nil if there was none. That failure either caused the node to
// stop, or lost work during the stop. [Run] returns it too.
func (n *Node) Err() error {
	n.failureMu.Lock()
	defer n.failureMu.Unlock()
	if n.failure == nil {
		return component.NodeFailure(n.System())
	}
	return n.failure
}

// fail records err as the node's failure, logs it, and begins a graceful stop. It does nothing if
// err is nil or a failure is already recorded.
func (n *Node) fail(err error) {
	n.failureMu.Lock()
	first := err != nil && n.failure == nil
	if first {
		n.failure = err
	}
	n.failureMu.Unlock()
	if !first {
		return
	}
	line := n.System().Log().Error().Err(err)
	if p, ok := errors.AsType[*actor.PanicError](err); ok {
		line = line.Bytes("stack", p.Stack)
	}
	line.Msg("the node stops")
	n.System().BeginStop(err.Error())
}

// componentConfig returns the optional config of a call that starts a component, or the zero config
// if none was passed. It returns an error if the setup function has already returned, or if there
// is more than one config.
func componentConfig[C any](n *Node, optional []C) (cfg C, err error) {
	if len(optional) == 1 {
		cfg = optional[0]
	}
	return cfg, n.checkComponentCall(len(optional))
}

// checkComponentCall is the non-generic part of componentConfig. It returns an error if the setup
// function has returned, or if count, the number of configs passed, exceeds one.
func (n *Node) checkComponentCall(count int) error {
	switch {
	case n.setupDone:
		return errSetupDone
	case count > 1:
		return fmt.Errorf("%d configs: pass at most one", count)
	}
	return nil
}

// checkName returns an error if inConfig, the Name in a component's config, is set and differs from
// name.
func checkName(name, inConfig string) error {
	if inConfig != "" && inConfig != name {
		return fmt.Errorf("the config has the name %q: leave that field empty", inConfig)
	}
	return nil
}

var (
	errStoreRequired = errors.New("the node has no store: set Options.Drivers and -data")
	errNoStore       = fmt.Errorf("%w, or set a Role that this node doesn't have", errStoreRequired)
)

// errNoReminders returns an error that explains why the node has no store for reminders.
func (n *Node) errNoReminders() error {
	if n.backend.Store == nil {
		return errStoreRequired
	}
	return errors.New("the node's store keeps no reminders, so they need a SQL database: " + sqlAdvice)
}
