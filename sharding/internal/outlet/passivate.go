package outlet

import (
	"bytes"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/lifecycle"
	"github.com/troupe-go/troupe/internal/warm"
)

// An entity that has called sharding.Passivate still handles the messages in its mailbox. Without a store,
// dropping its state would lose their changes, although they are answered. Keeping the state after any
// such message would let a mere poll bring back a session that has ended. So the outlet compares the state
// before and after those messages. The methods in this file run on the entity's turn.

// passivation records what has happened since an entity's latest call of sharding.Passivate.
type passivation struct {
	turn       lifecycle.Hosted[actor.PID]
	hasMessage bool // whether the entity has begun to handle a message from another actor
	// before is the encoded state from before the latest run of handlers and callbacks whose changes count. It
	// is nil if the latest handler or callback doesn't count.
	before    []byte
	isChanged bool // whether an earlier such run has changed the state
}

// Passivate reports that the entity of turn has called sharding.Passivate.
func (o *Outlet) Passivate(turn lifecycle.Hosted[actor.PID]) {
	o.source.passivation = &passivation{turn: turn}
}

// HasPassivated reports whether the entity has called sharding.Passivate. Call it before [Outlet.End].
func (o *Outlet) HasPassivated() bool { return o.source.passivation != nil }

// IsRevived reports whether the state must be kept although the entity has called sharding.Passivate, because
// a message has changed it since. It is always false if the state is saved. Call it before [Outlet.End].
func (o *Outlet) IsRevived() bool {
	p := o.source.passivation
	if p == nil || p.before == nil {
		return p != nil && p.isChanged
	}
	now, err := warm.Encode(o.group.sys, o.source.variable)
	return err != nil || !bytes.Equal(p.before, now)
}

// watchChanges is called before a handler, a callback or PostStop, once the entity has called
// sharding.Passivate. isMessage is set for a handler.
func (o *Outlet) watchChanges(isMessage bool) {
	p := o.source.passivation
	if p.isChanged || o.group.Saved {
		return
	}
	switch counts := p.counts(isMessage); {
	case counts && p.before == nil:
		var err error
		p.before, err = warm.Encode(o.group.sys, o.source.variable)
		p.isChanged = err != nil // the next copy reports the error
	case !counts && p.before != nil:
		p.isChanged, p.before = o.IsRevived(), nil
	}
}

// counts reports whether the changes of the code that is about to run keep the state.
func (p *passivation) counts(isMessage bool) bool {
	switch p.turn.Stimulus() {
	case lifecycle.OutsideMessage:
		// The entity knew of its earlier work when it called Passivate. But once it has handled a further message,
		// any callback may be that message's.
		p.hasMessage = p.hasMessage || isMessage
		return p.hasMessage
	case lifecycle.OwnActivity:
		// A timer or a child may complete a request that the entity has put aside, and have it answered.
		return p.hasMessage && p.turn.Activity().Owes
	}
	return false
}
