package host

import (
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/sharding/internal/life"
	"github.com/troupe-go/troupe/sharding/internal/saver"
)

// Timers and calls aren't copied with a state. So an entity with backups and hooks is resumed: it starts
// as soon as its state has arrived on a new host, which lets PreStart set its timers again, and makes
// sure that PostStop runs before the state is dropped. The starts take the same path as those of
// remembered entities, with their batches (shard_restore.go) and their guard against crash loops
// (shard_trials.go). This file holds what differs.

// HasHooks reports whether receiver, the result of a factory, would notice that it doesn't run.
func HasHooks(receiver any) bool {
	_, starts := receiver.(actor.PreStarter)
	_, stops := receiver.(actor.PostStopper)
	return starts || stops
}

// statesArrived is called when the backup has received the states of entities from a former host.
func (sh *shard) statesArrived(ctx *actor.Context, ids ...string) {
	for _, id := range ids {
		if sh.settings.Resumes && sh.hasStateToResume(id) {
			// The state isn't parked, or PassivateAfter would drop it during a long wait for its start.
			sh.toRestore = append(sh.toRestore, id)
		} else {
			sh.park(ctx, id)
		}
	}
	sh.resume(ctx)
}

// resume begins to start the entities whose states have arrived, if the shard is ready for that.
func (sh *shard) resume(ctx *actor.Context) {
	if sh.settings.Resumes && sh.readiness == ready && len(sh.toRestore) > 0 && !ctx.HasTimer(restoreNext{}) {
		sh.pace = 1
		ctx.AfterKey(restoreNext{}, 0, restoreNext{}) // the entities with messages go first
	}
}

// hasStateToResume reports whether the backup has a state of an entity. The entity may have deleted its
// state, or have been started by a message and passivated since.
func (sh *shard) hasStateToResume(id string) bool { return saver.HasState(sh.backup.State(id)) }

// resumedBatchSize returns the size of the next batch of resumed entities.
//
// Most of them are idle, and their starts may queue at a service that a requested entity needs too. So the
// batches begin with one entity, double while the starts are quick, and return to one after a slow start.
func (sh *shard) resumedBatchSize() int {
	if sh.capacity != nil { // the entities beyond the shard's share take turns in its last place
		return min(sh.pace, max(1, sh.capacity.share()-sh.running-1))
	}
	return sh.pace
}

// admitResumed applies EntitiesMax to an entity that is being resumed. If the shard has more states than its
// share, the policy would take the entity for the most recently used one, and evict one that is really in
// use. So an entity that doesn't fit only runs its hooks, and stops again unless a message arrives first.
func (sh *shard) admitResumed(s *entitySet, r *record) {
	needed := 1
	if len(sh.toRestore)+len(sh.announced) > 0 {
		needed++ // the remaining entities need a permit to run their hooks
	}
	if sh.capacity != nil && sh.running+needed > sh.capacity.share() {
		r.note(life.Passivate)
	} else {
		s.touch(r.id, r)
	}
}

// isResuming reports whether an entity has yet to finish its PreStart, or the calls of actor.Await that
// stem from it. An entity that stops again at once counts until it has returned its permit.
func (s *entitySet) isResuming(r *record) bool {
	return r.life.IsStarting() || r.recovering || r.life.WasAskedToStop() || r.isActive() && s.visitor.IsAwaiting(r.pid)
}
