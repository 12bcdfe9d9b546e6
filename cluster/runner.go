package cluster

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/opaque"
	"github.com/troupe-go/troupe/internal/local/await"
)

// Runner runs a node until it has left its cluster, and can restart it in the same
// process after it was declared dead. All that is left for main is to choose an exit
// code; see [ExitCode].
type Runner struct {
	// Name is the name of the actor system, and of the cluster unless Cluster.Name is
	// set.
	Name string
	// System configures the actor system of each incarnation. A UID applies to the first
	// incarnation only; later ones draw their own.
	System actor.Config
	// Cluster configures how each incarnation joins.
	Cluster Config
	// Prepare, if not nil, is called with each new system before it joins, for instance
	// to register messages.
	Prepare func(sys *actor.System) error
	// Open, if not nil, is called with each incarnation as soon as it starts to join.
	// Start sharding and singletons here: other nodes may ask for them the moment this
	// one is a member. Open must not wait for the node to be Up.
	Open func(ctx context.Context, cl *Cluster) error
	// Up, if not nil, is called when an incarnation is Up. Start work here that needs the
	// cluster. The contexts of Open and Up end when the incarnation begins to stop.
	Up func(ctx context.Context, cl *Cluster) error
	// Signals makes the node leave on an interrupt or SIGTERM; a second signal ends the
	// process at once.
	Signals bool
	// RestartAfter is how long to wait before the next incarnation when one was declared
	// dead or removed, has failed, or gave way to another cluster, unless it was stopping
	// already. It doubles, up to a minute, while incarnations end before they are Up. The
	// default, 0, means no restart: [Runner.Run] returns the reason. A lower value brings
	// the node back sooner, but everything the old incarnation did must have ended by then.
	RestartAfter time.Duration
}

// restartMax limits the time between two incarnations.
const restartMax = time.Minute

// Run runs the node until it has left, because ctx ended, a signal came or another node
// asked it to; it then returns nil. Otherwise it returns why the node ended: an error in
// the configuration, an error of Prepare, Open or Up, or one of those that [Cluster.Err]
// lists. Nothing of the node is left when Run returns.
func (r Runner) Run(ctx context.Context) error {
	if r.RestartAfter < 0 {
		return fmt.Errorf("run node: RestartAfter %v: want a positive time, or 0 for no restart", r.RestartAfter)
	}
	pause := actor.Backoff{Min: r.RestartAfter, Max: restartMax}
	for restarts := 0; ; restarts++ {
		sys, err := actor.NewSystem(r.Name, r.System)
		if err != nil {
			return fmt.Errorf("run node: %w", err)
		}
		wasUp, asked, err := r.live(ctx, sys)
		switch {
		case err == nil || errors.Is(err, ErrLeft):
			return nil
		case r.RestartAfter == 0 || !isRestartable(err) || asked || ctx.Err() != nil:
			return fmt.Errorf("run node: %w", err)
		}
		if wasUp {
			restarts = 0
		}
		wait := pause.Delay(restarts, nil)
		sys.Log().Warn().Err(err).Stringer("after", wait).Msg("the node restarts")
		if await.Sleep(ctx, sys, wait) != nil {
			return nil
		}
		r.System.UID = 0
	}
}

// isRestartable reports whether a new incarnation may succeed.
func isRestartable(err error) bool {
	return errors.Is(err, ErrDowned) || errors.Is(err, ErrEvicted) || errors.Is(err, ErrSuperseded) || errors.Is(err, ErrFailed) || errors.Is(err, ErrNotJoined)
}

// live runs one incarnation to its end. It reports whether the incarnation was ever Up, and whether
// it was asked to stop, by a signal for instance, before it ended in another way.
func (r Runner) live(ctx context.Context, sys *actor.System) (wasUp, asked bool, err error) {
	defer func() {
		stopErr := sys.Stop(context.WithoutCancel(ctx))
		if err == nil {
			err = stopErr
		}
	}()
	if r.Prepare != nil {
		if err := r.Prepare(sys); err != nil {
			return false, false, fmt.Errorf("prepare: %w", err)
		}
	}
	// Set this up before the cluster is opened: the node may end at once.
	life, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var stopping actor.Latch
	if err := sys.OnStop(actor.PhaseBeforeServiceUnbind, "end the context of the node's parts", func(context.Context) error {
		cancel(errors.New("the node stops"))
		stopping.Open()
		return nil
	}); err != nil {
		return false, false, err
	}
	cl, err := Open(sys, r.Cluster)
	if err != nil {
		return false, false, err
	}
	if r.Signals {
		sys.StopOnSignal()
	}
	var stoppedFirst atomic.Bool
	cl.Ended().Notify(func() {
		// A node that ends stops its system, with its end as the reason. Any other reason was first.
		stoppedFirst.Store(sys.Stopping() && sys.StopReason() != opaque.Load(&cl.last).String())
		cancel(cl.Err())
		stopping.Open()
	})
	if r.Open != nil {
		if err := r.Open(life, cl); err != nil && life.Err() == nil {
			return false, false, fmt.Errorf("node %v joins: %w", cl.Self(), err)
		}
	}
	if sys.Wait(life, &cl.settled) == nil && cl.up.IsOpen() {
		wasUp = true
		if r.Up != nil {
			if err := r.Up(life, cl); err != nil && life.Err() == nil {
				return wasUp, false, fmt.Errorf("node %v is up: %w", cl.Self(), err)
			}
		}
		_ = sys.Wait(ctx, &stopping) // whatever the result, the end follows
	}
	if err := sys.Stop(context.WithoutCancel(ctx)); err != nil {
		return wasUp, false, err
	}
	return wasUp, stoppedFirst.Load(), cl.Err()
}
