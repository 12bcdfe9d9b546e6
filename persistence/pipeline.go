package persistence

import (
	"errors"
	"fmt"
	"reflect"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/local/access"
	"github.com/troupe-go/troupe/internal/local/asker"
	"github.com/troupe-go/troupe/internal/local/contain"
	"github.com/troupe-go/troupe/internal/local/outbox"
	"github.com/troupe-go/troupe/internal/local/relay"
)

// A command passes through six stages, all on the actor's turns:
//
//	admit    Duplicates and outdated reminders end here, so that Decide never sees them.
//	decide   The behaviour returns its effect. New reminders are added to their store.
//	build    The events and durable messages are encoded, read back and numbered, and Evolve computes the next state.
//	append   The journal stores the batch. Messages wait in the mailbox meanwhile.
//	apply    The entity and its parts take on what the batch has changed.
//	reply    The side effects run in their order, and a feed's record is confirmed.
//
// A command that stores nothing skips build and apply. It appends an empty batch if its answer needs proof that the
// entity still owns its id. A durable message always stores its position. A deletion erases the earlier data between apply and reply.
//
// Invariants:
//
//  1. One command is in the pipeline at a time, so Decide sees the stored state.
//  2. Evolve has succeeded on the events, as a recovery will read them, before they are appended.
//  3. All that a command changes is in one append: its events, its messages, its id and replies, its position in a feed, and
//     the tokens of its reminders. So a command has either taken effect and is recognised when it comes again, or neither.
//  4. What a recovery would rebuild changes only in apply, after the journal has confirmed the append.
//  5. Success is reported only after apply, and a feed's record is confirmed only after its position is stored.
//  6. An error before Evolve refuses the command, and the entity goes on. Any later error ends the incarnation: Evolve may
//     have changed the state in place, and only a recovery can resolve a write in doubt.

// command is what the stages know about the message in the pipeline.
type command struct {
	// Set by receive and admit.
	id       CommandID   // zero unless the entity remembers the command
	record   *relay.Step // nil unless a feed or a courier has sent the command to this entity
	position positions   // of record; nil if the entity stores no positions
	delivery bool        // the command has an id, and its sender repeats it until it is confirmed
	reminder string      // the name of the reminder that the command delivers, if once is set
	once     bool        // the command delivers a reminder that doesn't repeat
	durable  bool        // record is a durable message

	// Set by decide.
	refuses     bool        // the plan refuses a durable message
	postable    bool        // the journal is prepared for messages
	marksSender bool        // the command stores the entity's first message
	refusalKey  *outbox.Key // encrypts the returned message; nil if there is none, or if it stays readable
	plan        plan
	tokens      tokens // the change of the reminders
}

// stores reports whether the command changes anything.
func (c *command) stores() bool {
	return len(c.plan.events) > 0 || len(c.tokens) > 0 || c.plan.deletes || c.plan.sends
}

// positions returns the positions that the command's append stores.
func (c *command) positions() positions {
	if c.marksSender {
		return append(positions{{log: senderLog}}, c.position...)
	}
	return c.position
}

// currentCommand returns the variable with the command that is being received. Reflection spares each behaviour generic code.
func (e *entity) currentCommand() reflect.Value {
	return reflect.ValueOf(e.store.behaviour.commandVariable()).Elem()
}

// receive runs the pipeline for the current command.
func (e *entity) receive(ctx *actor.Context) {
	if e.store.mixedCommands {
		e.store.checkIdentified(reflect.TypeOf(ctx.Message()))
	}
	c := command{record: relay.OwnStep(ctx)}
	switch {
	case c.record != nil && c.record.Durable() != nil:
		if e.admitMessage(ctx, &c, c.record.Durable()) {
			e.decide(ctx, &c)
		}
	case c.record != nil && e.feeds.needsLoad(c.record):
		e.receiveAfterLoad(ctx, c.record)
	case e.admit(ctx, &c):
		e.decide(ctx, &c)
	}
}

// receiveAfterLoad reads the positions of records without events, and then runs the pipeline for the current record.
func (e *entity) receiveAfterLoad(ctx *actor.Context, record *relay.Step) {
	variable := e.currentCommand()
	saved := reflect.New(variable.Type()).Elem()
	saved.Set(variable)
	e.feeds.load(ctx, func(err error) {
		if err != nil {
			record.Fail(e.errorAt("recovery", fmt.Errorf("%w: read the positions of feeds: %v", ErrUnavailable, err)))
			return
		}
		variable.Set(saved)
		e.receive(ctx)
		variable.SetZero()
	})
}

// admit identifies the command, and reports whether it goes on to Decide. If it doesn't, admit has dealt with it.
func (e *entity) admit(ctx *actor.Context, c *command) bool {
	var message any
	if e.commands != nil || e.store.reminderStore() != nil {
		message = e.currentCommand().Interface()
	}
	c.id = e.identify(message)
	original, repeated := e.commands.find(c.id)
	if c.record != nil && !e.admitRecord(ctx, c, repeated) {
		return false
	}
	if delivery, ok := message.(confirmer); ok && c.id.Key != "" {
		if repeated || e.feeds.precedesDeletion(c.id) {
			delivery.Confirm()
			return false
		}
		c.delivery = true
	}
	if repeated {
		original.answerAgain(ctx)
		return false
	}
	return e.admitReminder(ctx, c, message)
}

// admitRecord is admit for the record of a feed. repeated says that the command in the record took effect before.
func (e *entity) admitRecord(ctx *actor.Context, c *command, repeated bool) bool {
	if e.feeds.isDuplicate(c.record) {
		c.record.Confirm(true)
		return false
	}
	c.position = e.feeds.positionOf(c.record)
	switch {
	case repeated: // the record is confirmed as new; from a duplicate, a feed may infer that its topic is new
		e.replyWithoutEvents(ctx, c)
		return false
	case e.feeds.wasRefused(c.record):
		ctx.Reply(actor.Failure{Err: errRefusedBefore})
		return false
	}
	return true
}

// admitReminder is admit for a message that may be the delivery of a reminder.
func (e *entity) admitReminder(ctx *actor.Context, c *command, message any) bool {
	row, delivered := e.reminders.delivered(message)
	if delivered && !e.reminders.isCurrent(row) {
		// A former owner doesn't know the reminders of its successor, so it must not drop them.
		c.plan.add(ownAction, func(ctx *actor.Context) { e.reminders.drop(ctx, row) }, nil)
		e.verify(ctx, c)
		return false
	}
	c.reminder, c.once = row.Name, delivered && row.Once
	return true
}

// decide gets the effect of the command, and passes it on.
func (e *entity) decide(ctx *actor.Context, c *command) {
	e.stampCommand(ctx)
	c.plan = e.store.behaviour.decide(e.state)
	if c.once {
		c.plan.endReminder(c.reminder)
	}
	checkReplies(ctx, &c.plan)
	switch {
	case c.durable && !e.classifyDecision(ctx, c):
	case c.plan.verdict == stashed:
		_ = ctx.Stash() // if the stash is full, the command becomes a dead letter
	case c.plan.verdict == unhandled:
		e.unhandled(ctx, c)
	case (c.stores() || len(c.plan.reminders) > 0) && actor.TraitsOf(ctx.Message()).ReadOnly:
		e.refuse(ctx, c, fmt.Errorf("%w: the request %T declares that it is read-only, but its effect stores events, changes reminders "+
			"or deletes; return an effect that stores nothing, or remove ReadOnly from its RequestTraits", ErrInvalid, ctx.Message()))
	case len(c.plan.reminders) > 0:
		e.prepareReminders(ctx, *c)
	default:
		e.carryOut(ctx, c)
	}
}

var errUnhandled = errors.New("the entity doesn't handle the command")

func (e *entity) unhandled(ctx *actor.Context, c *command) {
	ctx.Unhandled()
	if relay.StepOf(asker.Peek(ctx)) != nil { // a feed needs an answer, also for a record that was forwarded
		c.plan, c.delivery = refusal(fmt.Errorf("%w %T", errUnhandled, e.currentCommand().Interface())), false
		e.carryOut(ctx, c)
	}
}

// prepareReminders adds the command's reminders to their store before their tokens are appended.
func (e *entity) prepareReminders(ctx *actor.Context, c command) {
	e.reminders.prepare(ctx, &c.plan, e.seq+1, func(changes tokens, err error) {
		if err != nil {
			e.refuse(ctx, &c, err)
			return
		}
		c.tokens = changes
		e.carryOut(ctx, &c)
	})
}

// carryOut chooses the remaining stages of a command that was decided.
func (e *entity) carryOut(ctx *actor.Context, c *command) {
	switch {
	case c.stores() && e.store.readOnly():
		e.refuse(ctx, c, fmt.Errorf("%w: this actor shows the state after event %d and stores nothing; "+
			"send the command to one without Config.RecoverTo%s", ErrInvalid, e.seq, inEntityConfig))
	case (c.plan.sends || c.refuses) && !c.postable:
		e.prepareMessages(ctx, *c)
	case c.plan.deletes:
		e.prepareDeletion(ctx, &write{command: *c})
	case c.stores() || c.durable:
		e.commit(ctx, &write{command: *c})
	case (e.store.cfg.VerifyOwner || c.record != nil) && !e.store.readOnly(): // a replaced owner must not confirm a record
		e.verify(ctx, c)
	default:
		e.replyWithoutEvents(ctx, c)
	}
}

// prepareDeletion gathers the positions that a deletion must keep.
func (e *entity) prepareDeletion(ctx *actor.Context, w *write) {
	e.feeds.collect(ctx, w.positions(), func(all positions, err error) {
		if err != nil {
			e.abort(ctx, &w.command, "persist", fmt.Errorf("%w: nothing is deleted: %v", ErrUnavailable, err))
			return
		}
		w.surviving = all
		e.commit(ctx, w)
	})
}

// commit runs the stages build and append.
func (e *entity) commit(ctx *actor.Context, w *write) {
	if err := e.build(ctx, w); err != nil {
		e.refuse(ctx, &w.command, err)
		return
	}
	if err := e.evolve(ctx, w); err != nil {
		e.abort(ctx, &w.command, "persist", err)
		return
	}
	if e.seq == 0 {
		e.claim.Keep()
	}
	e.announceThen(&w.plan)
	e.store.append(ctx, &w.call, w.batch.events, func(_ any, err error) { e.committed(ctx, w, inDoubtIfSilent(err)) })
}

// committed runs the stages apply and reply, once the journal has answered.
func (e *entity) committed(ctx *actor.Context, w *write, err error) {
	if err != nil {
		e.abort(ctx, &w.command, "persist", err)
		return
	}
	e.store.counts.wrote(len(w.batch.events), ctx.Now().Sub(w.batch.time))
	if w.plan.deletes {
		e.applyDeletion(ctx, w)
		e.erase(ctx, w)
		return
	}
	e.apply(ctx, w)
	e.reply(ctx, &w.command)
}

// apply lets stored events take effect, and starts the housekeeping that they make due.
func (e *entity) apply(ctx *actor.Context, w *write) {
	before := e.seq
	e.state, e.seq = w.next, w.batch.last()
	e.commands.add(w.outcome)
	e.feeds.apply(w.positions())
	e.reminders.apply(ctx, w.tokens)
	e.snapshots.apply(w.batch.events)
	e.states.apply(ctx, w.batch.events)
	if e.snapshots.due(before, e.seq, e.state, w.events) {
		e.saveSnapshot(ctx)
	}
	if len(w.events) > 0 {
		e.publish(ctx, w.events)
	}
}

// applyDeletion lets a stored deletion take effect. Only what recognises redeliveries stays.
func (e *entity) applyDeletion(ctx *actor.Context, w *write) {
	e.state, e.erased, e.seq = w.next, w.deletion-1, w.batch.last()
	e.commands.setErased(e.commands.erasedRecord())
	e.commands.add(w.outcome)
	e.feeds.applyDeletion(w.surviving)
	e.reminders.applyDeletion()
	e.snapshots.applyDeletion(e.erased)
	e.states.applyDeletion(e.erased)
	e.publish(ctx, nil)
}

func (e *entity) publish(ctx *actor.Context, events []any) {
	if e.store.cfg.Publish {
		ctx.System().Publish(e.store.behaviour.stored(e.store.cfg.ID, e.seq, events))
	}
}

// erase deletes what precedes a deletion, and then replies.
func (e *entity) erase(ctx *actor.Context, w *write) {
	to := e.erased
	if to == 0 {
		e.reply(ctx, &w.command)
		return
	}
	actor.Await(ctx, e.store.erasure(to), func(_ any, err error) {
		if err != nil {
			e.abort(ctx, &w.command, "persist", fmt.Errorf("%w: the next recovery deletes the rest: %w", ErrInDoubt, err))
			return
		}
		e.reminders.erase(ctx, to+1, func() { e.reply(ctx, &w.command) })
	})
}

// verify replies to a command without events, if the entity still owns its id.
func (e *entity) verify(ctx *actor.Context, current *command) {
	c := *current
	e.store.append(ctx, &submission{}, nil, func(_ any, err error) {
		err = inDoubtIfSilent(err)
		switch {
		case err == nil:
			e.replyWithoutEvents(ctx, &c)
		case errors.Is(err, ErrInDoubt): // not in doubt: there was nothing to store
			e.abort(ctx, &c, "verify", fmt.Errorf("%w: %v", ErrUnavailable, err))
		default:
			e.abort(ctx, &c, "verify", err)
		}
	})
}

// reply carries out the rest of the effect.
func (e *entity) reply(ctx *actor.Context, c *command) {
	if c.durable {
		c.record.Confirm(false) // the decision is stored, so no reply can change it
		c.record.Blame(true)    // in case a side effect panics
	}
	for _, s := range c.plan.then {
		switch {
		case s.kind == durableMessage:
		case s.kind == typedAction:
			e.runThen(ctx, s.value)
		case s.kind == ownAction:
			s.value.(func(*actor.Context))(ctx)
		case asker.Peek(ctx).IsZero():
		case s.kind == computedReply:
			ctx.Reply(e.store.behaviour.compute(s.value, e.state, Position{e.store.cfg.ID, e.seq}))
		default:
			ctx.Reply(s.value)
		}
	}
	if c.record != nil {
		c.record.Confirm(false) // a record needs no reply
		c.record.Blame(false)
	}
	if c.plan.unstash {
		ctx.UnstashAll()
	}
	if c.plan.stop {
		ctx.Stop(ctx.Self())
	}
}

// replyWithoutEvents is reply for a command that has stored nothing. If the command may be redelivered, its position
// is stored; see confirmed.go.
func (e *entity) replyWithoutEvents(ctx *actor.Context, c *command) {
	switch {
	case e.store.readOnly():
		e.reply(ctx, c)
	case c.position != nil:
		e.replyToRecord(ctx, c)
	case c.delivery && e.store.storesPositions():
		e.replyToDelivery(ctx, *c)
	default:
		e.reply(ctx, c)
	}
}

// replyToRecord runs the side effects, which may still refuse the record. A confirmation reaches the feed once the position of
// the record is stored.
func (e *entity) replyToRecord(ctx *actor.Context, c *command) {
	stop, then := c.plan.stop, func() {}
	c.plan.stop = false // the next incarnation must not start before the write
	c.record.Hold()
	defer func() { e.feeds.settle(ctx, c.record, c.position, then) }() // also if a side effect panics after a reply
	e.reply(ctx, c)
	if stop {
		then = func() { ctx.Stop(ctx.Self()) }
	}
}

// replyToDelivery stores the position of the delivery, and then replies. The entity can't see when a delivery is
// confirmed, so the delivery counts as handled once it is decided, like a delivery that leads to events.
func (e *entity) replyToDelivery(ctx *actor.Context, c command) {
	e.feeds.noteDelivery(c.id)
	e.feeds.save(ctx, func() { e.reply(ctx, &c) })
}

// refuse answers a command whose events can't be stored. The journal was given nothing and
// the state hasn't changed, so the entity goes on.
func (e *entity) refuse(ctx *actor.Context, c *command, cause error) {
	err := e.errorAt("persist", cause)
	switch {
	case c.durable:
		e.failMessage(ctx, c, err)
	case asker.Peek(ctx).IsZero():
		ctx.Log().Warn().Str("id", err.ID).Err(err).Msg("command refused; nobody waits for its answer")
	case c.record != nil && errors.Is(cause, codec.ErrUnregistered):
		c.record.Fail(err) // the program is at fault, not the record
	default:
		e.store.logFault(ctx, err)
		access.Turn(ctx).Release()
		c.plan, c.delivery = refusal(err), false
		e.replyWithoutEvents(ctx, c)
	}
}

// abort tells the sender that a step has failed, and ends this incarnation.
func (e *entity) abort(ctx *actor.Context, c *command, step string, cause error) {
	err := e.errorAt(step, cause)
	switch {
	case c.record != nil:
		_, panicked := errors.AsType[*actor.PanicError](cause)
		c.record.Blame(panicked || errors.Is(cause, ErrInvalid))
		c.record.Fail(err)
	case !asker.Peek(ctx).IsZero():
		access.Turn(ctx).Release() // the store's error says whether the command had an effect
		ctx.Reply(actor.Failure{Err: err})
	}
	e.fail(ctx, err)
}

// guard returns a panic of f as an error.
func guard(what string, f func()) (err error) {
	defer contain.Panic(func(p *actor.PanicError) { err = fmt.Errorf("%s: %w", what, p) })
	f()
	return nil
}
