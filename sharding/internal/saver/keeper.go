package saver

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/lifecycle"
	"github.com/troupe-go/troupe/internal/failure/errclass"
	"github.com/troupe-go/troupe/internal/warm"
	"github.com/troupe-go/troupe/sharding/internal/outlet"
	"github.com/troupe-go/troupe/sharding/internal/saving"
)

// keeper is the outlet.Keeper of a saved entity. Only the entity's turn uses it.
type keeper struct {
	entry    *entry
	variable warm.State
	prepare  warm.Preparer
	initial  []byte // the state that the factory has returned
	// isBlank is set while initial stands for no state: after Delete, and if a new state is empty.
	isBlank bool
	// last is this release's encoding of the latest state, and kept the result of prepare for it. Both are nil
	// while the entity has no state.
	last, kept []byte
	hasChanged bool // whether kept has changed since the latest Put
	erases     bool // whether Delete has removed a state since then
}

// Attach gives a starting entity its state and an outlet. variable holds the state that the factory has returned.
// Call it after [Shard.Open] has returned true, and before the entity's PreStart.
func (s *Shard) Attach(turn lifecycle.Hosted[actor.PID], pid actor.PID, id string, variable warm.State) (*outlet.Outlet, error) {
	e, state, err := s.take(id)
	if err != nil {
		return nil, err
	}
	k := &keeper{entry: e, variable: variable, prepare: s.store.Preparer(id, state, s.losses), kept: state}
	k.isBlank = state == nil && warm.IsEmpty(variable)
	if k.initial, err = warm.Encode(s.sys, variable); err != nil {
		return nil, err
	}
	if err := warm.Decode(s.sys, variable, state); err != nil {
		// The cause isn't wrapped, because callers would take an error of the codec for a fault of their request.
		return nil, fmt.Errorf("the entity's saved state can't be decoded, and is kept: %v; run a release that can decode it", err)
	}
	if state != nil { // another release may encode the same value differently, which is no change
		if k.last, err = warm.Encode(s.sys, variable); err != nil {
			return nil, err
		}
		if bytes.Equal(k.last, state) {
			k.last = state // saves memory
		}
	}
	o := s.outlets.Attach(turn, pid, variable, k)
	o.SetHurries(s.backup != nil)
	s.mu.Lock()
	defer s.mu.Unlock()
	e.outlet = o
	return o, nil
}

// take returns the entry of a starting entity with its state, or the reason why the start must fail.
func (s *Shard) take(id string) (*entry, []byte, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch e := s.entries[id]; {
	case e != nil && e.life.IsRunning():
		return e, e.state, nil
	case e != nil && e.err != nil:
		return nil, nil, fmt.Errorf("the entity's state can't be loaded: %w", e.err)
	}
	return nil, nil, errclass.Mark(errDroppedEarly, errclass.ErrTemporary)
}

var errDroppedEarly = errors.New("the entity's unsaved state was given up while it was starting")

func (k *keeper) Prepare(state []byte) ([]byte, error) {
	k.isBlank = k.isBlank && bytes.Equal(state, k.initial)
	if k.isBlank {
		state = nil
	}
	if bytes.Equal(state, k.last) && !k.erases {
		return k.kept, nil
	}
	var kept []byte
	if state != nil {
		var err error
		if kept, err = k.prepare(state); err != nil {
			return nil, err
		}
	}
	k.last, k.kept, k.hasChanged = state, kept, true
	return kept, nil
}

func (k *keeper) Put(kept []byte, c outlet.Copy) {
	e, s := k.entry, k.entry.shard
	s.mu.Lock()
	defer s.unlockAndPerform()
	if e.life.IsGone() {
		cause := e.cause()
		s.later = append(s.later, func() { c.Done(cause) })
		return
	}
	if k.erases {
		e.erasedBy = e.life.Latest() + 1
	}
	if k.hasChanged {
		e.state = kept
		e.step(saving.Changed, occasion{})
	}
	k.hasChanged, k.erases = false, false
	w := waiter{e.life.Latest(), c}
	if s.backup == nil {
		e.await(w, false)
		return
	}
	// Even without a change, the outputs need the proof that this host owns the entity.
	s.onCopied = func(hasCopy bool, err error) { e.copied(w, hasCopy, err) }
}

func (k *keeper) Close(how outlet.Ending) {
	event := saving.Parked
	switch how {
	case outlet.Kept:
		event = saving.Moved
	case outlet.Dropped:
		event = saving.Passivated
	}
	s := k.entry.shard
	s.mu.Lock()
	defer s.unlockAndPerform()
	k.entry.outlet = nil
	k.entry.step(event, occasion{})
}

// Delete resets the state to what the entity's factory has returned. Until that changes, the entity has no state
// in the store.
func (k *keeper) Delete() error {
	s := k.entry.shard
	if err := warm.Decode(s.sys, k.variable, k.initial); err != nil {
		return fmt.Errorf("reset the state to that of the factory: %w", err)
	}
	k.isBlank, k.erases = true, k.erases || k.last != nil
	k.prepare = s.store.Preparer(k.entry.id, nil, s.losses) // a later state must not inherit unknown fields
	return nil
}
