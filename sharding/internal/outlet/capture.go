package outlet

import (
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/lifecycle"
	"github.com/troupe-go/troupe/internal/warm"
)

// The methods in this file run on the entity's turn. They encode its state, and give it to the keeper.

// Keeper makes the states of one incarnation of an entity safe. Its methods are called on the entity's turn.
type Keeper interface {
	// Prepare turns an encoded state into the form that is kept. If it fails, so does the entity.
	Prepare(state []byte) (kept []byte, err error)
	// Put keeps a result of Prepare, or removes the state if that is nil. It calls c.Done when this
	// and all earlier states are safe, or can't be.
	Put(kept []byte, c Copy)
	// Delete prepares the removal of the state from the store; see sharding.Delete.
	Delete() error
	// Close is called after the last Put.
	Close(Ending)
}

// Copy stands for the answers that wait for one call of [Keeper].Put.
type Copy struct {
	outlet *Outlet
	number uint64
}

// Done sends the answers, or fails them with err. It may be called from any goroutine.
func (c Copy) Done(err error) { c.outlet.copied(c.number, err) }

// Outlet returns the outlet in which the answers wait.
func (c Copy) Outlet() *Outlet { return c.outlet }

// source is the state of an entity, as a value and in its latest encoding.
type source struct {
	variable warm.State
	keeper   Keeper
	last     []byte // the latest state that was put
	// passivation is nil until the entity calls sharding.Passivate.
	passivation *passivation
}

// captureOnTurn runs between two messages of the entity.
func (o *Outlet) captureOnTurn(turn lifecycle.Hosted[actor.PID]) {
	switch {
	case !turn.IsIntact(): // End follows
	case o.dropsState(turn):
		o.put(nil)
	default:
		turn.Protect(o.current)
	}
}

func (o *Outlet) dropsState(turn lifecycle.Hosted[actor.PID]) bool {
	return !o.group.Saved && (turn.IsRetiring() || o.HasPassivated() && !o.IsRevived())
}

// CopyBeforeStop is called before the entity's PostStop, so that the answers of its last messages don't wait
// for the end of that hook.
func (o *Outlet) CopyBeforeStop(turn lifecycle.Hosted[actor.PID]) {
	o.mu.Lock()
	isAwaited := o.awaitsNextCopy()
	o.mu.Unlock()
	if !isAwaited {
		return
	}
	var state []byte
	var err error
	if !o.dropsState(turn) {
		state, err = o.encode()
	}
	if err == nil { // otherwise End reports the error
		o.put(state)
		o.Touch() // PostStop may change the state, and answer
	}
}

// encode returns the state in the form that is kept. Unlike putCurrent, it survives a faulty serializer.
func (o *Outlet) encode() ([]byte, error) {
	state, err := warm.Encode(o.group.sys, o.source.variable)
	if err != nil {
		return nil, err
	}
	return o.source.keeper.Prepare(state)
}

// Delete reports that the entity has called sharding.Delete.
func (o *Outlet) Delete() error {
	o.Touch()
	return o.source.keeper.Delete()
}

// putCurrent copies the state of the running entity. It fails if that can't be encoded or kept.
func (o *Outlet) putCurrent() error {
	state, err := warm.EncodeLike(o.group.sys, o.source.last, o.source.variable)
	if err == nil {
		if state, err = o.source.keeper.Prepare(state); err != nil {
			o.blameLastRequest(o.group.notSafe(err))
		}
	}
	if err != nil {
		o.fail(err)
		return o.group.notSafe(err)
	}
	o.put(state)
	return nil
}

// put copies a state, or its removal if that is nil.
func (o *Outlet) put(state []byte) {
	o.mu.Lock()
	o.copies++
	o.dirty, o.overdue, o.visiting, o.messages = false, false, false, 0
	c := Copy{o, o.copies}
	o.mu.Unlock()
	o.source.last = state
	o.source.keeper.Put(state, c)
}

// Ending specifies what becomes of the state of an entity that has stopped.
type Ending uint8

// The endings.
const (
	Failed  Ending = iota // the state may be half changed, so the latest copy remains
	Kept                  // the next incarnation continues from it
	Dropped               // the next incarnation starts cold, or from the store if the type has one
)

// End is called on the entity's turn when it has stopped. If the state is [Kept], End returns its last
// encoding, which the caller must not modify, or the reason why it has none.
func (o *Outlet) End(how Ending) (state []byte, err error) {
	o.mu.Lock()
	o.ended = true
	if o.timer != nil {
		o.timer.Stop()
	}
	o.mu.Unlock()
	switch {
	case how == Failed:
		err = errEntityFailed
	case how == Kept || o.group.Saved:
		state, err = o.encode()
	}
	if err != nil {
		o.fail(err)
	} else {
		o.put(state)
	}
	o.source.keeper.Close(how)
	o.source = source{} // a Responder may keep the outlet for long
	return state, err
}
