package host

import (
	"errors"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/actors/lifecycle"
	"github.com/troupe-go/troupe/internal/warm"
	"github.com/troupe-go/troupe/sharding/internal/copier"
)

// stateParked tells a shard that a failed entity has left a state in the backup, and may never start again.
type stateParked struct{ id string }

// CheckBackedUp returns an error if the state of receiver, the result of a factory, can't be backed up.
func CheckBackedUp(receiver any) error {
	if _, isPersistent := receiver.(interface{ Durability() lifecycle.Durability }); isPersistent {
		return errors.New("Backups: the entities are persistent, and recover from their journal: leave Backups out")
	}
	if warm.StateOf(receiver) == (warm.State{}) {
		return errors.New("Backups: the entities have no state to copy: give their actor a method WarmState that returns handoff.Of(&state)")
	}
	return nil
}

// attachOutlet makes the entity's answers wait for its copies. It fails if the factory has returned
// another kind of actor than at the start of the type.
func (r *record) attachOutlet(ctx *actor.Context) error {
	variable := r.home.states.variableOf(r.id)
	if variable == (warm.State{}) || r.recoverable {
		return CheckBackedUp(nil)
	}
	r.home.states.setOutlet(r.id, r.home.backup.Attach(access.Turn(ctx).Hosted(), ctx.Self(), r.id, variable))
	return nil
}

// endOutlet decides what becomes of the state of an entity that has stopped. moves is set if it has
// stopped for a hand-off.
func (r *record) endOutlet(o *copier.Outlet, end lifecycle.End[actor.PID], moves bool) {
	states := r.home.states
	switch {
	case end.Failure != nil || r.Actor != nil: // r.Actor is still set if PostStop has panicked
		o.End(copier.Failed)
		if !moves {
			r.home.pid.Tell(stateParked{r.id})
		}
	case !end.Retired && (moves || states.forced.Load() || states.sys.Stopping() || !r.home.mayRun()):
		o.End(copier.Kept)
	default:
		o.End(copier.Dropped)
	}
}
