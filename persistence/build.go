package persistence

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/outbox"
	"github.com/troupe-go/troupe/persistence/internal/fields"
)

// write is a command that changes something, with the results of the stage build.
type write struct {
	command
	surviving positions // all that a deletion keeps; the command stays as it is, because build may still refuse it

	deletion uint64 // the number of the event DeletedName
	batch    batch
	events   []any        // as Evolve gets them
	next     statePointer // the state after events
	outcome  outcome      // without a key unless the command is remembered

	outcomeAt   int        // the place in batch that is reserved for outcome
	positionsAt int        // the place of the positions
	few         [2]any     // spares most commands an allocation for events
	single      [1]Event   // and another for batch
	call        submission // and another for the append
}

// batch is the events of one append. It numbers each event once, when the event is added.
type batch struct {
	after  uint64 // the number of the last stored event
	time   time.Time
	events []Event
}

// add adds an event, and returns its place in the batch.
func (b *batch) add(e Event) *Event {
	e.Seq, e.Time = b.last()+1, b.time
	b.events = append(b.events, e)
	return &b.events[len(b.events)-1]
}

// addRecord adds the event that stores o.
func (b *batch) addRecord(o outcome) { b.add(Event{Name: HandledName, Payload: o.append(nil)}) }

// last returns the number of the last event.
func (b *batch) last() uint64 { return b.after + uint64(len(b.events)) }

// reserveOutcome adds the event that will remember the command. Its payload has the replies, which need the next state.
func (w *write) reserveOutcome() {
	if w.id.Key != "" {
		w.outcomeAt = len(w.batch.events)
		w.batch.add(Event{Name: HandledName})
	}
}

// build lays out the append. It returns an error for a batch that can't be read back, or that no store accepts. Records
// in brackets are left out if they are empty:
//
//	events      [messages…] [command] [position] [tokens] events…
//	tail        [messages…] events… [earlier commands] [command] [checkpoint] last event; see tail.go
//	deletion    [messages…] Deleted [earlier commands] [command] [all positions]
func (e *entity) build(ctx *actor.Context, w *write) (err error) {
	w.batch = batch{after: e.seq, time: ctx.Now(), events: slices.Grow(w.single[:0], len(w.plan.events))}
	w.events = w.few[:0]
	if w.postable {
		if err := e.addMessages(ctx, w); err != nil {
			return err
		}
	}
	switch {
	case w.plan.deletes:
		e.layOutDeletion(w)
	case e.store.readsTail():
		err = e.layOutTail(ctx, w)
	default:
		err = e.layOutEvents(ctx, w)
	}
	if err != nil {
		return err
	}
	if w.postable || w.durable {
		w.noteExtent()
	}
	return badData(e.checkLimits(w))
}

// checkLimits returns an error if the append is too large, or has an invalid key or tag.
func (e *entity) checkLimits(w *write) error {
	if err := w.id.check(len(w.batch.events)); err != nil {
		return err
	}
	if err := CheckAppend(e.store.cfg.ID, w.batch.events); err != nil || e.store.checker == nil {
		return err
	}
	return e.checkWithJournal(w)
}

// maxOutcome is the longest stored outcome of a command. A reply's name has a byte or more, and its two lengths add at most two
// bytes for each byte of the reply.
const maxOutcome = IDMax + 3*binary.MaxVarintLen64 + 3*maxAnswers

// outcomeFiller stands in for an outcome whose replies are still unknown.
var outcomeFiller = make([]byte, maxOutcome)

// checkWithJournal applies the journal's own limits. The replies of a remembered command are made after Evolve, when it is too
// late to refuse the command, so they count with their greatest size.
func (e *entity) checkWithJournal(w *write) error {
	if w.id.Key != "" {
		reserved := &w.batch.events[w.outcomeAt]
		reserved.Payload = outcomeFiller
		defer func() { reserved.Payload = nil }()
	}
	return e.store.checker.CheckAppendLimits(e.store.cfg.ID, w.batch.events)
}

// noteExtent stores where the append ends; see outbox.AppendExtent.
func (w *write) noteExtent() {
	at := w.positionsAt
	if w.postable {
		at = 0
	}
	record := &w.batch.events[at]
	record.Payload = outbox.AppendExtent(record.Payload, len(w.batch.events)-at-1)
}

// addPositions adds a record with positions.
func (w *write) addPositions(record outcome) {
	w.positionsAt = len(w.batch.events)
	w.batch.addRecord(record)
}

// layOutEvents puts the records first, so that the command's last event is the last of the append.
func (e *entity) layOutEvents(ctx *actor.Context, w *write) error {
	w.reserveOutcome()
	if p := w.positions(); p != nil {
		w.addPositions(p.record())
	}
	if len(w.tokens) > 0 {
		w.batch.addRecord(w.tokens.record())
	}
	return e.encode(ctx, w, w.plan.events)
}

// layOutTail repeats what a recovery must know just before the last event. If the command only sends or decides a durable message,
// a durable state is stored again, because a recovery reads only the last events.
func (e *entity) layOutTail(ctx *actor.Context, w *write) error {
	events := w.plan.events
	if len(events) == 0 && e.states.last.exists {
		w.plan.tags = union(e.states.last.repeatedTags(), w.plan.tags)
		events = []any{reflect.ValueOf(e.state).Elem().Interface()}
	}
	last := max(len(events)-1, 0)
	if err := e.encode(ctx, w, events[:last]); err != nil {
		return err
	}
	e.addCommands(w)
	all, erasing := e.feeds.with(w.positions()), e.erasingTo()
	if len(all) > 0 || erasing > 0 {
		w.addPositions(checkpoint(all, erasing))
	}
	return e.encode(ctx, w, events[last:])
}

// maxDeletionEvents is the most events that layOutDeletion adds.
const maxDeletionEvents = 4

// layOutDeletion adds the deletion, followed by what recognises redeliveries.
func (e *entity) layOutDeletion(w *write) {
	w.deletion = w.batch.add(Event{Name: DeletedName, Tags: w.plan.tags}).Seq
	e.addCommands(w)
	if len(w.surviving) > 0 {
		w.addPositions(w.surviving.record())
	}
}

// addCommands adds the digests of the earlier commands, and the place for the current command.
func (e *entity) addCommands(w *write) {
	if earlier := e.commands.erasedRecord(); len(earlier.answers) > 0 {
		w.batch.addRecord(earlier)
	}
	w.reserveOutcome()
}

// encode adds events to the batch as they are stored, and to w.events as a recovery will read them.
func (e *entity) encode(ctx *actor.Context, w *write, events []any) error {
	store, first := &e.store, len(w.batch.events)
	for _, event := range events {
		name, payload, err := e.payloadOf(ctx, event)
		if err != nil {
			return err
		}
		stored, before := w.batch.add(Event{Name: name, Payload: payload, Tags: w.plan.tags}), len(w.events)
		w.events, err = store.readEvents(w.events, stored)
		if err != nil {
			return fmt.Errorf("it could not be read again, so it isn't stored: %w", err)
		}
		if len(w.events) == before {
			return fmt.Errorf("%w: event %T isn't stored: the adapter for %s would drop it when it is read", ErrInvalid, event, name)
		}
		for _, read := range w.events[before:] { // a stored event has the tags of all that it becomes
			stored.Tags = union(stored.Tags, store.behaviour.tags(read))
		}
	}
	if store.cfg.StoreTraces {
		addTrace(w.batch.events[first:], ctx.Trace())
	}
	return nil
}

// The room that an event gets before it is encoded, in bytes: for the first event of an incarnation, and at most.
const roomFirst, maxRoom = 128, 4096

// payloadOf returns the stored form of an event.
func (e *entity) payloadOf(ctx *actor.Context, event any) (name string, payload []byte, err error) {
	store := &e.store
	room := make([]byte, 0, cmp.Or(e.room, roomFirst)+fields.MarkSize)
	name, payload, err = store.cfg.Adapters.appendTo(room, store.sys.Scope(), event)
	if err != nil {
		return "", nil, fmt.Errorf("encode event: %w", err)
	}
	e.room = min(len(payload), maxRoom)
	if rewriter, ok := store.hooks.(fields.Rewriter); ok {
		payload = rewriter.RewritePayload(payload)
	}
	payload, err = e.states.keepUnknown(ctx, name, payload)
	if err != nil {
		return "", nil, err
	}
	return name, store.counts.layouts.Mark(store.sys.Registry(), name, payload, PayloadMax), nil
}

// evolve completes a write that was built: it computes the next state, and the replies that are stored. An error is a
// panic of the behaviour.
func (e *entity) evolve(ctx *actor.Context, w *write) error {
	behaviour, at := e.store.behaviour, Position{e.store.cfg.ID, w.batch.last()}
	if w.plan.deletes {
		w.next, at.Seq = behaviour.initialState(), w.deletion
	} else {
		w.next = behaviour.copyState(e.state)
	}
	err := guard("evolve", func() {
		for _, event := range w.events {
			behaviour.evolve(w.next, event)
		}
	})
	if err != nil || w.id.Key == "" {
		return err
	}
	return e.remember(ctx, w, at)
}

// remember makes the replies of a command, and puts its outcome into the reserved event.
func (e *entity) remember(ctx *actor.Context, w *write, at Position) error {
	var replies []any
	err := guard("reply", func() {
		replies = w.plan.fixReplies(func(value any) any { return e.store.behaviour.compute(value, w.next, at) })
	})
	if err != nil {
		return err
	}
	answers, err := encodeAnswers(e.store.sys.Scope(), replies)
	if err != nil {
		ctx.Log().Warn().Str("id", at.ID).Err(err).Msg("can't store the reply to a command; a duplicate of the command will get an error")
	}
	w.outcome = outcome{w.id, answers}
	w.batch.events[w.outcomeAt].Payload = w.outcome.append(nil)
	return nil
}
