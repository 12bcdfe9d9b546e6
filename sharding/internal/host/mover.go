package host

import (
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/actors/lifecycle"
	"github.com/troupe-go/troupe/internal/wire"
	"github.com/troupe-go/troupe/sharding/internal/handoff"
	"github.com/troupe-go/troupe/sharding/internal/life"
	"github.com/troupe-go/troupe/sharding/internal/move"
)

// mover connects the entities of a shard that is being handed off to package move, which decides
// when each of them stops, and which messages it receives until then. It performs the effects on
// messages, and leaves the others to shard.advanceMoves. The route's lock guards it.
type mover struct {
	*shared
	handOff *handoff.State
	marker  lifecycle.Drain // the message that tests whether an entity is idle
	hasNews bool            // set if the next host has yet to learn that an entity accepts forwarded messages
}

// beginning returns the move of an entity that has had no input yet.
func (v *mover) beginning(r *record) move.Entity {
	if r.life.IsCounted() {
		return move.Begin(v.handOff.Began(), &v.deadlines.Limits, move.Checking)
	}
	return move.Begin(v.handOff.Began(), &v.deadlines.Limits, move.Unmarked)
}

// moveOf returns the move of an entity.
func (v *mover) moveOf(r *record) *entityMove {
	rare := r.rareFields()
	if rare.move == nil {
		rare.move = &entityMove{Entity: v.beginning(r)}
	}
	return rare.move
}

// step passes an input to the move of an entity. It performs the effects on the entity's messages,
// and returns all effects.
func (v *mover) step(r *record, now time.Time, in move.Input) move.Effects {
	effects := v.moveOf(r).Step(now, in)
	if effects.Has(move.Announce) {
		v.hasNews = true
	}
	if effects.Has(move.Serve) {
		v.serve(r)
	}
	if effects.Has(move.Mark) {
		r.pid.Tell(v.marker)
	}
	return effects
}

// observe examines an entity on its own turn, and reports whether it has to stop now.
func (v *mover) observe(r *record, turn lifecycle.Hosted[actor.PID], atMarker, hasNextHost bool) (stop bool) {
	now, in := v.now(), move.Observed{Activity: turn.Activity(), AtMarker: atMarker, HasNextHost: hasNextHost}
	in.OnlyTicks = atMarker && in.HasBacklog && turn.HasOnlyTicks()
	if first := v.beginning(r); r.rare == nil && first.Step(now, in) == move.Stop {
		return true // there may be a million idle entities, so nothing is allocated for them
	}
	effects := v.step(r, now, in)
	switch {
	case effects.Has(move.ScanAll):
		effects = v.step(r, now, move.Scanned{Portable: turn.CanMailboxTravel(v.buffer.isPortable)})
	case effects.Has(move.Scan):
		effects = v.step(r, now, move.Scanned{Portable: turn.IsBacklogPortable(v.buffer.isPortable)})
	}
	rule := v.moveOf(r).TimerRule()
	if v.handOff.Evacuates() { // the move is about to be forced
		rule = lifecycle.LimitTimerWork
	}
	if rule != lifecycle.AwaitTimerWork {
		turn.SetTimerRule(v.marker, rule)
	}
	return effects.Has(move.Stop)
}

// deliver delivers or buffers a message for a lingering entity. A buffered message doesn't count
// towards BufferMax, because it would be in the entity's mailbox without the move.
func (v *mover) deliver(m Message, r *record) error {
	state, now, runs := v.moveOf(r), v.now(), r.life.IsAlive()
	v.step(r, now, move.Used{})
	switch m.Msg.(type) {
	case Wake:
		if runs {
			m.From.Tell(Woken{ID: m.ID})
			return nil
		}
	case Halt:
		v.step(r, now, move.Force{})
	}
	m.callsBack = state.IsForced() && v.isCallback(m, r)
	needs := v.describe(m).Needs
	passes := runs && m.isPlain() && needs <= state.Service() && v.isNext(m, r)
	if passes && (r.rare.mailbox == nil || !r.rare.mailbox.IsFull()) {
		r.note(life.ServedLate)
		return r.pid.Offer(m.Msg, m.From)
	}
	m.exempt = true
	if reason, fits := v.buffer.reserve(&m, r.buffered, false); !fits {
		return v.buffer.Drop(m, reason)
	}
	if passes {
		r.serveLate(&v.buffer, []Message{m})
		return nil
	}
	if needs == move.ServeDependents || needs == move.ServeReads && !r.holdsFrom(m.sender.Node) {
		state.unexamined = true
	}
	if needs == move.ServeAll && state.Service() == move.ServeReads && m.isAsk() {
		v.explainHeldAsk(m)
	}
	r.buffered = append(r.buffered, m)
	if state.State() == move.Working {
		v.serve(r)
	}
	return nil
}

// isNext reports whether a message may enter the mailbox ahead of the buffered messages.
func (v *mover) isNext(m Message, r *record) bool {
	state := v.moveOf(r)
	if state.State() == move.Checking {
		return !state.IsForced() && v.visitor.Outranks(r.pid, m.Msg)
	}
	return !r.holdsFrom(m.sender.Node)
}

// holdsFrom reports whether any buffered message may have been sent from the node source.
func (r *record) holdsFrom(source move.Source) bool {
	return slices.ContainsFunc(r.buffered, func(m Message) bool { return m.sender.Node.MayEqual(source) })
}

// isCallback reports whether the entity may be waiting for the actor that has sent a message.
func (v *mover) isCallback(m Message, r *record) bool {
	sender, here := v.stoppingShards.senderOf(&m), move.SourceOf(v.sys.UID())
	// Another node may have the same Source, so sender.Node doesn't prove that the asker is on this
	// node.
	return sender.Caller == here && (m.From.IsLocal() || v.visitor.AsksRemotely(r.pid))
}

// describe returns the properties of a message that package move needs.
func (v *mover) describe(m Message) move.Request {
	sender := v.stoppingShards.senderOf(&m)
	r := move.Request{Source: sender.Node, Needs: move.ServeAll, Outside: sender.Outside}
	switch {
	case sender.Dependent || m.callsBack:
		r.Needs = move.ServeDependents
	case access.Direct.TraitsOf(m.Msg).ReadOnly:
		r.Needs = move.ServeReads
	}
	return r
}

// serve delivers those of an entity's buffered messages that its move currently allows.
func (v *mover) serve(r *record) {
	state := v.moveOf(r)
	service := state.Service()
	if len(r.buffered) == 0 || service != move.ServeAll && !state.unexamined || !r.canServeLate() {
		return
	}
	state.unexamined = false
	waiting := make([]move.Request, len(r.buffered))
	for i, m := range r.buffered {
		waiting[i] = v.describe(m)
	}
	var admitted, held []Message
	for i, admits := range service.Select(waiting) {
		if admits {
			admitted = append(admitted, r.buffered[i])
		} else {
			held = append(held, r.buffered[i])
		}
	}
	r.buffered = held
	r.serveLate(&v.buffer, admitted)
}

// explainHeldAsk logs, once for a type of entities, why an ask waits during a forced move.
func (v *mover) explainHeldAsk(m Message) {
	if v.explainedHeldAsk.Swap(true) {
		return
	}
	request, _ := wire.Untrace(m.Msg)
	v.sys.Log().Info().Str("sharding", v.name).Str("entity", m.ID).Type("request", request).
		Msg("a request waits for the next host of its busy entity; if the request only reads, declare that with actor.RequestTraits.ReadOnly")
}
