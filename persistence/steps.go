package persistence

import (
	"errors"
	"fmt"
	"reflect"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/messaging/ref"
	"github.com/troupe-go/troupe/internal/storage/deliveries"
	"github.com/troupe-go/troupe/internal/storage/journals"
)

// A command with the id of a delivery isn't always a duplicate if that delivery is stored, or a later one.
// Dropping such a command would lose work silently:
//
//   - The program may handle one delivery in several steps. A consumer hands each attempt over only once, so
//     the entity that it addresses recognises a second step by the attempt. But a forwarder or an asker
//     may repeat its commands, and a copy of the id has no attempt, so each type of such a command has an
//     entry of its own. If the entity is the one that the delivery addresses, a further entry notes that
//     some second step is stored, so that a redelivery is a duplicate.
//   - The program may confirm a delivery early, and let a later one overtake it; see gaps.go.

// step is a command whose id is that of a reliable delivery.
type step struct {
	key     entryKey            // stored key and origin of the id
	number  uint64              // CommandID.Number
	known   *entry              // the window's entry for key, or nil
	attempt *deliveries.Attempt // nil if the command has only a copy of the id
	// forwarded is set unless the attempt shows that the consumer has handed the delivery to this entity.
	forwarded bool
	byType    bool                // whether key and visitor are specific to the type of the command
	second    journals.Origin     // origin of the further entry of a second step that is known by its type, or 0
	visitor   deliveries.Visitor  // under which the entity notes its progress in the attempt
	earlier   deliveries.Progress // what it has noted there before
	// refusal is set if the entity can neither store the command nor drop it without the risk of an error.
	refusal error
}

// run describes the latest deliveries of one entry, which this incarnation of the entity has stored. It
// proves that a delivery was overtaken even if the gaps have forgotten it.
type run struct {
	stream *deliveries.Stream // has delivered them all
	after  uint64             // the entry's number before the run
}

var (
	errSeveralDeliveries = fmt.Errorf("%w: the command holds several deliveries but has the id of only one, so a redelivery could lose or "+
		"repeat the others: send one command for each delivery, or let CommandID return the zero id and detect duplicates in Decide", ErrInvalid)
	errOvertakenTooFar = errors.New("the command isn't stored now, because later deliveries have overtaken it, and the entity no longer knows " +
		"whether it is a duplicate: let the forwarder confirm each delivery only after it is stored")
)

// newStep returns the step for message, whose id has the given key.
func (e *entity) newStep(ctx *actor.Context, message any, id CommandID, key entryKey) *step {
	s := &step{key: key, number: id.Number, visitor: deliveries.Visitor{Entity: e.store.cfg.ID}}
	var holdsSeveral bool
	s.attempt, holdsSeveral = e.store.counts.attempts.Find(message, key.origin, id.Number)
	if holdsSeveral {
		s.refusal = errSeveralDeliveries
	}
	s.forwarded = s.attempt == nil || !s.attempt.IsAddressedTo(ctx.Self())
	s.byType = s.forwarded || ref.IsAsker(ref.PeekSender(ctx))
	if s.byType {
		if !s.forwarded || s.attempt == nil && deliveries.IsDurablyAddressedTo(key.origin, ctx.Self()) {
			s.second = key.origin.OfSecondSteps()
		}
		s.visitor.Command = reflect.TypeOf(message)
		s.key.origin = key.origin.For(e.nameOfCommand(s.visitor.Command))
	}
	if s.attempt != nil {
		s.earlier = s.attempt.ProgressOf(s.visitor)
	}
	s.known = e.commands.find(id, s.key)
	// Only a new attempt is a redelivery. An older one carries a further step.
	if !s.byType && !s.attempt.IsVisited() {
		if steps := e.commands.peek(entryKey{key.key, key.origin.OfSecondSteps()}); steps.has(s.number) && !s.attempt.IsConfirmed() {
			s.known = steps
		}
	}
	return s
}

// secondOrigin returns s.second. s may be nil.
func (s *step) secondOrigin() journals.Origin {
	if s == nil {
		return 0
	}
	return s.second
}

// addSecondStep notes that the command o is a stored second step of its delivery, unless second is 0.
func (w *dedupWindow) addSecondStep(o outcome, second journals.Origin) {
	if second != 0 {
		w.addInAnyOrder(outcome{Key: o.Key, Number: o.Number, Origin: second, At: o.At}, nil)
	}
}

// nameOfCommand returns the wire name of the command type t. Only a type that isn't registered is known by
// its Go name.
func (e *entity) nameOfCommand(t reflect.Type) string {
	if !e.store.commandsAreReferences { // see commandForFilters
		t = t.Elem()
	}
	if registered, err := e.store.sys.Registry().OfType(t); err == nil {
		return registered.Name()
	}
	return t.String()
}

// wasOvertaken reports whether the window proves that the command isn't stored, although it has a later one
// of its sender. That doesn't count for a delivery that comes straight from the consumer: it is the
// redelivery of one that has stored nothing, and would now take effect out of order. s may be nil.
func (s *step) wasOvertaken() bool {
	return s != nil && s.known.lacks(s.number) && (s.byType || s.earlier != deliveries.Unseen || s.attempt.IsConfirmed())
}

// isNew reports whether the command's attempt proves that it has yet to take effect, although its id counts
// as handled. s may be nil.
func (s *step) isNew() bool {
	switch {
	case s == nil || s.attempt == nil:
		return false
	case s.earlier == deliveries.Stored:
		return !s.byType
	case s.known.has(s.number): // another attempt has stored it, or an append that was in doubt
		return false
	case s.continuesRun() && s.number > s.known.run.after && s.known.hasForgotten(s.number):
		return true // later messages of its stream have overtaken it
	}
	// The entity has put the message aside. Unless it is confirmed, a redelivery may have been stored since.
	return !s.byType && s.earlier == deliveries.Decided && s.attempt.IsConfirmed()
}

// continuesRun reports whether the stream of the command's attempt has delivered the entry's latest command.
func (s *step) continuesRun() bool {
	return s.known != nil && s.known.run != nil && s.known.run.stream == s.attempt.Stream()
}

// refuseIfUncertain refuses a command that counts as a duplicate, if it may as well have been overtaken.
// That is impossible for a delivery that still awaits its confirmation. s may be nil.
func (s *step) refuseIfUncertain() {
	if s == nil || s.attempt == nil || s.earlier == deliveries.Stored || s.known.has(s.number) {
		return
	}
	isUncertain := s.earlier == deliveries.Unseen // a later delivery without events has preceded a deletion
	if s.known.hasForgotten(s.number) {
		isUncertain = s.known.Origin != 0 // release 0.10 has stored no gaps, and took such a command for a duplicate
	}
	if isUncertain && s.attempt.IsConfirmed() {
		s.refusal = errOvertakenTooFar
	}
}

// note records progress in the command's attempt, if it has one. It replaces what the step has noted before,
// but not the progress of earlier commands. s may be nil.
func (s *step) note(progress deliveries.Progress) {
	if s != nil && s.attempt != nil {
		s.attempt.Note(s.visitor, max(s.earlier, progress))
	}
}

// rememberStored records the command of w, which is stored, so that its duplicates are recognised.
func (e *entity) rememberStored(w *write) {
	s := w.step
	s.note(deliveries.Stored)
	if s == nil || w.outcome.Key == "" {
		e.commands.add(w.outcome, nil)
		return
	}
	e.commands.addSecondStep(w.outcome, s.second)
	e.commands.addInAnyOrder(w.outcome, s.extendRun())
}

// extendRun returns the run of the command's entry once the command is stored with its id, or nil.
func (s *step) extendRun() *run {
	switch {
	case s.attempt == nil || s.number == 0:
		return nil
	case s.continuesRun():
		return s.known.run
	case s.known == nil:
		return &run{stream: s.attempt.Stream()}
	}
	return &run{s.attempt.Stream(), s.known.Number}
}
