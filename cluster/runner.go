package cluster

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/await"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/base/concurrent"
)

// Runner runs a node until it has left its cluster, and can restart it in the same
// process after it was declared dead. All that is left for main is to choose an exit
// code; see [ExitCode].
type Runner struct {
	// Name is the name of the actor system, and of the cluster unless Cluster.Name is
	// set.
	Name string
	// System configures the actor system of each incarnation. If System.UID is set, it applies only
	// to the first incarnation; later ones use a random UID.
	System actor.Config
	// Cluster configures how each incarnation joins.
	Cluster Config
	// Prepare, if not nil, is called with each new system before it joins, for instance
	// to register messages.
	Prepare func(sys *actor.System) error
	// Open, if not nil, is called with each incarnation as soon as it starts to join. Start
	// sharding and singletons here, because other nodes may send requests to them as soon as this
	// node is a member. Open must not wait for the node to be Up.
	Open func(ctx context.Context, cl *Cluster) error
	// Up, if not nil, is called when an incarnation is Up. Start work here that needs the cluster.
	// The contexts passed to Open and Up are cancelled when the incarnation begins to stop.
	Up func(ctx context.Context, cl *Cluster) error
	// Signals makes the node leave on an interrupt or SIGTERM; a second signal ends the
	// process at once.
	Signals bool
	// RestartAfter is the delay before the node is restarted after it was downed, removed or
	// superseded by another cluster, or has failed or found no cluster. A node that had already
	// been asked to stop isn't restarted. The delay doubles, up to a minute, with each incarnation
	// that never becomes Up. The default, 0, means no restart: [Runner.Run] returns the reason. A
	// lower value brings the node back sooner, but all work of the old incarnation must have
	// stopped by then.
	RestartAfter time.Duration
}

// restartMax is the longest delay before a [Runner] restarts its node.
const restartMax = time.Minute

// Run starts the node and blocks until it has stopped completely. It returns nil if the node left
// the cluster because ctx was done, a signal arrived, or another node asked it to leave. Otherwise
// it returns a configuration error, an error from Prepare, Open or Up, the failure of a component
// that has stopped the node, or one of the errors that [Cluster.Err] lists.
//
// If the first seed is downed during a partition, and neither another seed nor the database would
// keep it from forming a second cluster, Run stops the node but doesn't restart it or return yet. It
// waits until 3 s after a former member has answered, until all of them have refused a connection, or
// until ctx is done.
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
		switch failure := component.NodeFailure(sys); {
		case failure != nil:
			return fmt.Errorf("run node: %w", failure)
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

// isRestartable reports whether restarting may help a node that has stopped with err.
func isRestartable(err error) bool {
	return errors.Is(err, ErrDowned) || errors.Is(err, ErrEvicted) || errors.Is(err, ErrSuperseded) || errors.Is(err, ErrFailed) || errors.Is(err, ErrNotJoined)
}

// live runs one incarnation of the node until sys has stopped. wasUp reports whether the node ever
// became Up. asked reports whether it had already been asked to stop, for example by a signal, when
// its membership ended.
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
	// Register the stop task before opening the cluster, because the system may begin to stop right
	// afterwards.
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
		// When the membership ends, the daemon stops the system with the Ended event as the reason.
		// Any other reason shows that a stop had been requested before.
		stoppedFirst.Store(sys.Stopping() && sys.StopReason() != concurrent.Load(&cl.last).event().String())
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
		_ = sys.Wait(ctx, &stopping) // the system is stopped next, even if ctx is done
	}
	err = sys.Stop(context.WithoutCancel(ctx))
	if !stoppedFirst.Load() {
		cl.awaitSurvivors(ctx)
	}
	if err != nil {
		return wasUp, false, err
	}
	return wasUp, stoppedFirst.Load(), cl.Err()
}
