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
	"github.com/troupe-go/troupe/internal/base/ending"
	"github.com/troupe-go/troupe/internal/local/contain"
	"github.com/troupe-go/troupe/internal/local/dbusage"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/persistence/reminder"
	"github.com/troupe-go/troupe/receptionist"
)

// Node is one member of a service's cluster. [Main], [Run], [Start] and [Attach] make one and pass it to setup.
//
// The functions that start a component, [Node.Serve] and [Node.OnUp] are for setup, and must not be
// called concurrently. The other methods are safe for concurrent use.
type Node struct {
	cluster  *cluster.Cluster
	settings *Settings
	backend  Backend
	life     *ending.Context
	types    map[string]*entityType
	hosted   []hostedType
	outboxes []declaredOutbox
	tasks    []func(context.Context) error
	web      web
	sealed   bool // setup has returned

	background *background // nil unless Start has made the node

	failureMu sync.Mutex
	failure   error
}

// Backend has the stores of a node. A component that needs a missing one refuses to start.
type Backend struct {
	// Store has events and snapshots.
	Store persistence.Store
	// Reminders has the reminders of entities and sagas.
	Reminders reminder.Store
	// Offsets has the progress of each [Projection].
	Offsets projection.Offsets
	// DB has the application's tables, and the progress of each [SQLProjection].
	DB *sql.DB
}

// Attach runs setup on a cluster node that the caller has opened, and returns the node. It is for test
// kits, and for programs that assemble their cluster and stores themselves; other programs use [Start]. Attach opens no
// port and doesn't join: the caller serves [Node.Handler] or calls [Node.Adopt], and stops the system and closes the stores, also
// after an error. Of the settings, only Sharding, EntityTypes and HTTP without Listen and TLS have an effect.
func Attach(cl *cluster.Cluster, b Backend, s Settings, setup func(n *Node) error) (*Node, error) {
	if cl == nil || setup == nil {
		return nil, errors.New("a node needs a cluster and a setup function")
	}
	n := &Node{cluster: cl, settings: s.clone(), backend: b, life: ending.New(), types: map[string]*entityType{}}
	sys := cl.System()
	end := func() { n.life.End(fmt.Errorf("node %v: %w", cl.Self(), actor.ErrStopped)) }
	sys.Stopped().Notify(end) // phases can be skipped
	if err := sys.OnStop(actor.PhaseBeforeServiceUnbind, "end the node's context", func(context.Context) error {
		end()
		return nil
	}); err != nil {
		return nil, err
	}
	dbusage.Watch(n.life, sys, b.Store)
	if err := receptionist.Start(cl); err != nil {
		return nil, err
	}
	if err := callTask(n.life, func(context.Context) error { return setup(n) }); err != nil {
		if p, ok := errors.AsType[*actor.PanicError](err); ok {
			return nil, fmt.Errorf("setup: %w\n%s", err, p.Stack)
		}
		return nil, fmt.Errorf("setup: %w", err)
	}
	n.sealed = true
	if err := errors.Join(n.checkTypes(), config.CheckEntityTypes(sys, n.settings.Config)); err != nil {
		return nil, err
	}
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

// Settings returns the node's settings. Management starts after setup, so setup may still add checks
// and metrics to that section. Nothing may change the settings afterwards.
func (n *Node) Settings() *Settings { return n.settings }

// Backend returns the node's stores, for components that the application starts itself.
func (n *Node) Backend() Backend { return n.backend }

// DB returns the database for the application's tables, or an error if the node has none. In
// PostgreSQL it is the database of the journal; with SQLite it is a second file. Beside a store without SQL, it is the
// database of [StoreSettings].SQL.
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

// Context returns a context that ends when the node begins to stop. Requests are still served then.
func (n *Node) Context() context.Context { return n.life }

// Ready returns nil if the node should get requests: it is Up, isn't stopping, and its store accepts
// writes. [cluster.Cluster.ReadyWhen] adds conditions.
func (n *Node) Ready() error {
	if sys := n.System(); sys.Stopping() {
		return fmt.Errorf("%w: node %v is shutting down: %s", cluster.ErrNotReady, n.cluster.Self(), sys.StopReason())
	}
	return n.cluster.Ready()
}

// OnUp runs task in the background once the node is Up. ctx is [Node.Context], and the node waits for
// the task to return before it hands over its shards, up to the timeout of [actor.PhaseServiceStop]. If
// the task returns an error or panics, the node stops with that error; once ctx has ended, an error that
// only reports the end doesn't count. A task that outlasts the timeout is an error too.
func (n *Node) OnUp(task func(ctx context.Context) error) error {
	switch {
	case n.sealed:
		return fmt.Errorf("OnUp: %w", errSealed)
	case task == nil:
		return errors.New("OnUp: the task is nil")
	}
	n.tasks = append(n.tasks, task)
	return nil
}

var errSealed = errors.New("setup has returned; make this call in setup")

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

func callTask(ctx context.Context, task func(context.Context) error) (err error) {
	defer contain.PanicAs(&err)
	return task(ctx)
}

// Err returns the failure that has made the node stop, or that lost work while it stopped: that of
// a task of [Node.OnUp], of the HTTP server or of the store. [Run] returns it too.
func (n *Node) Err() error {
	n.failureMu.Lock()
	defer n.failureMu.Unlock()
	return n.failure
}

// fail stops the node in order, unless err is nil. The first failure counts.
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

// admit checks a call that starts a component, and returns its optional config.
func admit[C any](n *Node, optional []C) (cfg C, err error) {
	if len(optional) == 1 {
		cfg = optional[0]
	}
	return cfg, n.admitConfigs(len(optional))
}

// admitConfigs is the part of admit that is compiled once.
func (n *Node) admitConfigs(count int) error {
	switch {
	case n.sealed:
		return errSealed
	case count > 1:
		return fmt.Errorf("%d configs: pass at most one", count)
	}
	return nil
}

// checkName refuses a config that contradicts the name in the call.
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

// errNoReminders says why the node's backend has no reminders.
func (n *Node) errNoReminders() error {
	if n.backend.Store == nil {
		return errStoreRequired
	}
	return errors.New("the node's store keeps no reminders, so they need a SQL database: " + sqlAdvice)
}
