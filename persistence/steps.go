package persistence

import (
	"errors"
	"fmt"
	"reflect"
	"slices"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/storage/deliveries"
)

// A command with the id of a delivery isn't always a duplicate if that delivery is stored, or a later one.
// Dropping such a command would lose work silently:
//
//   - The program may handle one delivery in several steps. If the command holds the Delivery, its attempt
//     shows that the entity has seen this very value. A copy of the id has no attempt, so each type of
//     command has an entry of its own. So has the second step of a forwarder, which may repeat its commands.
//   - A forwarder may confirm a delivery early, and let a later one overtake it; see gaps.go.

// step is a command whose id is that of a reliable delivery.
type step struct {
	entity  string              // the entity's persistence id
	key     entryKey            // stored key and origin of the id
	number  uint64              // CommandID.Number
	known   *entry              // the window's entry for key, or nil
	attempt *deliveries.Attempt // nil if the command has only a copy of the id
	visit   deliveries.Visit    // what the entity notes in the attempt
	earlier deliveries.Visit    // what it has noted there before
	byType  bool                // whether key is specific to the type of the command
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
	errOvertakenTooFar = errors.New("the command isn't stored now, because too many later deliveries have overtaken it to tell whether it is " +
		"a duplicate: let the forwarder confirm each delivery only after it is stored")
)

// newStep returns the step for message, whose id has the given key.
func (e *entity) newStep(ctx *actor.Context, message any, id CommandID, key entryKey) *step {
	s := &step{entity: e.store.cfg.ID, key: key, number: id.Number, visit: deliveries.Visit{Type: reflect.TypeOf(message)}}
	var others []*deliveries.Attempt
	s.attempt, others = e.store.counts.attempts.Find(message, key.origin, id.Number)
	holdsSeveral := s.attempt != nil || len(others) > 1 // a program may derive an id of its own from a single one
	if holdsSeveral && slices.ContainsFunc(others, func(a *deliveries.Attempt) bool { return !a.VisitTo(s.entity).Stored }) {
		s.refusal = errSeveralDeliveries
	}
	if s.attempt != nil {
		s.visit.Addressed, s.earlier = s.attempt.IsAddressedTo(ctx.Self()), s.attempt.VisitTo(s.entity)
	}
	s.byType = s.attempt == nil || s.earlier.Stored && !s.earlier.Addressed && s.earlier.Type != s.visit.Type
	if s.byType {
		s.key.origin = key.origin.For(e.nameOfCommand(s.visit.Type))
	}
	s.known = e.commands.find(id, s.key)
	return s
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

// wasOvertaken reports whether the window proves that the forwarded command isn't stored, although it
// has a later one of its sender. s may be nil.
func (s *step) wasOvertaken() bool {
	return s != nil && !s.visit.Addressed && s.known.lacks(s.number)
}

// isNew reports whether the command's attempt proves that it has yet to take effect, although its id counts
// as handled.
func (s *step) isNew() bool {
	switch {
	case s.byType:
		return false
	case s.earlier.Stored: // a consumer hands each attempt over once, but a forwarder may repeat its command
		return s.earlier.Addressed
	case s.known != nil && s.known.Number == s.number: // another attempt has stored this very message
		return false
	case s.continuesRun() && s.number > s.known.run.after && s.known.covers(s.number) && s.isUndecidable():
		return true // later messages of its stream have overtaken it
	}
	// The entity has put the message aside. Unless it is confirmed, a redelivery may have been stored since.
	return s.earlier.Type != nil && s.attempt.IsConfirmed() && (s.earlier.Addressed || s.earlier.Type != s.visit.Type)
}

// continuesRun reports whether the stream of the command's attempt has delivered the entry's latest command.
func (s *step) continuesRun() bool {
	return s.known != nil && s.known.run != nil && s.known.run.stream == s.attempt.Stream()
}

// isUndecidable reports whether the window can't tell if the command is stored.
func (s *step) isUndecidable() bool { return s.visit.Addressed || s.known.hasForgotten(s.number) }

// noteDuplicate handles a command that counts as a duplicate. s may be nil.
func (s *step) noteDuplicate() {
	switch {
	case s == nil || s.byType || s.earlier.Stored || s.earlier.Addressed || s.visit.Addressed || !s.known.covers(s.number):
	// A delivery that still awaits its confirmation can't have been overtaken, so it is a redelivery.
	case s.known.Origin != 0 && s.known.hasForgotten(s.number) && s.attempt.IsConfirmed():
		s.refusal = errOvertakenTooFar
	// The entity has decided this very command before. Its append was in doubt and has succeeded, so the
	// forwarder's next step must pass.
	case s.earlier.Type == s.visit.Type:
		s.visit.Stored = true
		s.noteVisit()
	}
}

// noteVisit notes the command in its attempt, if it has one. s may be nil.
func (s *step) noteVisit() {
	if s != nil && s.attempt != nil {
		s.attempt.Note(s.entity, s.visit)
	}
}

// rememberStored records the command of w, which is stored, so that its duplicates are recognised.
func (e *entity) rememberStored(w *write) {
	s := w.step
	if s == nil {
		e.commands.add(w.outcome, nil)
		return
	}
	s.visit.Stored = true
	s.noteVisit()
	switch {
	case w.outcome.Key == "":
	case s.visit.Addressed:
		e.commands.add(w.outcome, s.extendRun())
	default:
		e.commands.addInAnyOrder(w.outcome, s.extendRun())
	}
}

// extendRun returns the run of the command's entry once the command is stored with its id, or nil.
func (s *step) extendRun() *run {
	switch {
	case s.byType || s.number == 0:
		return nil
	case s.continuesRun():
		return s.known.run
	case s.known == nil:
		return &run{stream: s.attempt.Stream()}
	}
	return &run{s.attempt.Stream(), s.known.Number}
}
