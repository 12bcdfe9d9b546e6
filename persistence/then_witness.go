package persistence

import "github.com/troupe-go/troupe/actor"

// thenWitness is an executor that follows the functions of [Effect.Then], as that of the simulator does. The journal can't
// show that such a function was skipped.
type thenWitness interface {
	// ThenWaits says that f is to run after the next append of the entity.
	ThenWaits(id string, f any)
	// ThenRuns says that the functions of the entity's last append begin.
	ThenRuns(id string)
	// EntityEnds says that this incarnation of the entity runs no further function.
	EntityEnds(id string)
}

// witness returns the system's witness, or nil.
func witness(sys *actor.System) thenWitness {
	if sys == nil { // the entity has never started
		return nil
	}
	w, _ := sys.Executor().(thenWitness)
	return w
}

// announceThen tells the witness of the first function that waits for the append of p.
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

// announceEnd tells the witness that this incarnation ends.
func (e *entity) announceEnd() {
	if w := witness(e.store.sys); w != nil {
		w.EntityEnds(e.store.cfg.ID)
	}
}
