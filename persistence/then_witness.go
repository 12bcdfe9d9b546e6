package persistence

import "github.com/troupe-go/troupe/actor"

// thenWitness is an optional interface of an executor that tracks whether the functions passed to
// [Effect.Then] run. The simulator implements it to detect skipped functions, which leave no trace
// in the journal.
type thenWitness interface {
	// ThenWaits reports that f is due to run after the next append of the entity id.
	ThenWaits(id string, f any)
	// ThenRuns reports that the entity id is about to run a function passed to [Effect.Then].
	ThenRuns(id string)
	// EntityEnds reports that the current incarnation of the entity id is stopping, and will run no
	// further [Effect.Then] function.
	EntityEnds(id string)
}

// witness returns the executor of sys if it implements [thenWitness], and nil otherwise.
func witness(sys *actor.System) thenWitness {
	if sys == nil { // the entity has never started
		return nil
	}
	w, _ := sys.Executor().(thenWitness)
	return w
}

// announceThen reports the first [Effect.Then] function in p to the simulator, if there is one,
// before the events of p are appended.
func (e *entity) announceThen(p *plan) {
	for i := range p.then {
		if p.then[i].kind != typedAction {
			continue
		}
		if w := witness(e.store.sys); w != nil {
			w.ThenWaits(e.store.cfg.ID, p.then[i].value)
		}
		return
	}
}

// runThen calls a function of [Effect.Then].
func (e *entity) runThen(ctx *actor.Context, f any) {
	if w := witness(e.store.sys); w != nil {
		w.ThenRuns(e.store.cfg.ID)
	}
	e.store.behaviour.run(ctx, f, e.state)
}

// announceEnd reports to the simulator, if there is one, that this incarnation is stopping.
func (e *entity) announceEnd() {
	if w := witness(e.store.sys); w != nil {
		w.EntityEnds(e.store.cfg.ID)
	}
}
