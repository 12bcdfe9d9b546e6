package persistence

import (
	"reflect"
	"slices"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/storage/deliveries"
)

// A command with the id of a delivery isn't always a duplicate if the window covers that id. The program
// may handle one delivery in several steps, or confirm it early and let a later one overtake it. Dropping
// such a command would lose work silently. This file tells them from redeliveries, with the numbers
// of overtaken.go, and with evidence that exists only in memory. Without evidence, the command is a
// duplicate.

// step is a command whose id is that of a reliable delivery.
type step struct {
	entity  string              // the entity's persistence id
	key     entryKey            // stored key and origin of the id
	number  uint64              // CommandID.Number
	known   *entry              // the window's entry for key, or nil
	attempt *deliveries.Attempt // nil if the command has only a copy of the id
	visit   deliveries.Visit    // what the entity notes in the attempt
}

// run describes the latest deliveries of one entry that this incarnation of the entity has stored.
type run struct {
	// stream has delivered them all. It is nil if their commands had only copies of the ids.
	stream *deliveries.Stream
	after  uint64         // the entry's number before the run
	types  []reflect.Type // types of their commands
}

// newStep returns the step for message, whose id has the given key and number. known is the result of
// [dedupWindow.find].
func (e *entity) newStep(ctx *actor.Context, message any, key entryKey, number uint64, known *entry) *step {
	s := &step{entity: e.store.cfg.ID, key: key, number: number, known: known}
	s.attempt = e.store.counts.attempts.Find(message, key.origin, number)
	s.visit = deliveries.Visit{Type: reflect.TypeOf(message), Addressed: s.attempt != nil && s.attempt.IsAddressedTo(ctx.Self())}
	return s
}

// wasOvertaken reports whether the window proves that the forwarded command isn't stored, although it
// has a later one of its sender. s may be nil.
func (s *step) wasOvertaken() bool {
	return s != nil && !s.visit.Addressed && s.known != nil && s.known.stored.lacks(s.number)
}

// noteDuplicate handles a command that counts as a duplicate. If the entity has decided this very command
// before, its append was in doubt and has succeeded, so the forwarder's next step must pass. s may be nil.
func (s *step) noteDuplicate() {
	if s == nil || s.attempt == nil || !s.known.covers(s.number) {
		return
	}
	if earlier := s.attempt.VisitTo(s.entity); earlier.Type == s.visit.Type && !earlier.Addressed {
		s.visit.Stored = true
		s.noteVisit()
	}
}

// isNew reports whether the command has yet to take effect, although its id counts as handled.
func (s *step) isNew() bool {
	isInRun := s.known.covers(s.number) && s.known.run != nil && (s.number == 0 || s.number > s.known.run.after)
	if s.attempt == nil || isInRun && s.known.run.stream == nil {
		// A copy of the id reveals no attempt, but a redelivery would have the type that was stored.
		return isInRun && !slices.Contains(s.known.run.types, s.visit.Type)
	}
	earlier := s.attempt.VisitTo(s.entity)
	// A consumer hands each attempt over once, but a forwarder may repeat its command.
	isNextStep := earlier.Addressed || earlier.Type != s.visit.Type
	switch {
	case earlier.Stored:
		return isNextStep
	case s.known != nil && s.known.Number == s.number: // another attempt has stored this very message
		return false
	case isInRun && s.known.run.stream == s.attempt.Stream(): // later messages of its stream have overtaken it
		return true
	}
	// The entity has put the message aside. Unless it is confirmed, a redelivery may have been stored since.
	return earlier.Type != nil && s.attempt.IsConfirmed() && isNextStep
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

// extendRun returns the run of the command's entry once the command is stored with its id.
func (s *step) extendRun() *run {
	var stream *deliveries.Stream
	if s.attempt != nil {
		stream = s.attempt.Stream()
	}
	var r *run
	switch {
	case s.known == nil:
		r = &run{stream: stream}
	case s.known.run == nil || s.known.run.stream != stream:
		r = &run{stream: stream, after: s.known.Number}
	default:
		r = s.known.run
	}
	if !slices.Contains(r.types, s.visit.Type) {
		r.types = append(r.types, s.visit.Type)
	}
	return r
}
