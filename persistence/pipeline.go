package persistence

import (
	"errors"
	"fmt"
	"reflect"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/durablemessages/outbox"
	"github.com/troupe-go/troupe/internal/durablemessages/relay"
	"github.com/troupe-go/troupe/internal/failure/contain"
	"github.com/troupe-go/troupe/internal/messaging/ref"
	"github.com/troupe-go/troupe/internal/storage/journals"
)

// A command passes through up to seven stages, all on the actor's turns:
//
//	filter   Duplicates and outdated reminders are filtered out, so Decide never sees them.
//	decide   The behaviour returns its effect. New reminders are added to their store.
//	build    Events and durable messages are encoded, decoded again and numbered.
//	         Evolve computes the next state.
//	gather   With Config.CommandsPerAppend, the commands that already wait pass through
//	         the stages above, and add their events to the same append; see gather.go.
//	append   The journal stores the batch. Messages wait in the mailbox meanwhile.
//	apply    The entity adopts the next state, and updates its bookkeeping.
//	reply    The side effects run in order, and a feed record is confirmed.
//
// A command that stores nothing skips build and apply. It appends an empty batch if the entity has
// to check that it still owns its id. Handling a durable message always stores the message's
// position. A deletion erases the earlier data between apply and reply.
//
// Invariants:
//
//  1. Decide is called once for each command, in the state after all earlier commands. An append is
//     the concatenation of the batches that its commands would have stored alone, and only one
//     append is in progress at a time.
//  2. Before events are appended, Evolve has succeeded on them, in the form in which a recovery
//     will read them.
//  3. Everything that a command changes is in one append: its events, its durable messages, its id
//     and replies, its position in a feed, and the tokens of its reminders. A command that has
//     taken effect is therefore recognised when it is redelivered, and no other command is.
//  4. Until the journal has confirmed an append, only the behaviour's pure functions see the state
//     that results from it. Replies, refusals, confirmations, signals, snapshots and other side
//     effects wait, and those of commands keep their order.
//  5. A command whose side effects need its own state, or affect the next message, is the last of its
//     append.
//  6. An error before Evolve refuses the command, and the entity keeps running, unless a deletion
//     can't read the feed positions or the tags. Any later error ends the incarnation: Evolve may have changed
//     the state in place, and only a recovery can resolve a write in doubt. A failed append fails
//     all commands that wait for it, whereas a panic spares the commands before it.

// command holds the data that the pipeline's stages collect about the message being handled.
type command struct {
	// The following fields are set before the behaviour's Decide is called.
	id       CommandID        // id for deduplication; zero if the command isn't deduplicated
	request  journals.Request // digest of the request that has caused the command, or 0
	step     *step            // set if the id is that of a reliable delivery
	record   *relay.Step      // feed record or durable message that carried the command, or nil
	position positions        // position of the command in its feed; nil if none is stored
	delivery bool             // whether the command is a delivery whose position is stored if it has no events
	reminder string           // name of the reminder that the command delivers, if any
	once     bool             // whether the command delivers a non-repeating reminder
	durable  bool             // whether the command arrived as a durable message
	// stateBefore is the stored form of a durable state. It is set only in tests; see state_check.go.
	stateBefore *Event

	// The following fields are set after the behaviour's Decide has returned.
	refuses bool // whether the effect refuses the incoming durable message
	// outboxReady is set once prepareMessages has made the preparations for storing this command's
	// durable messages, such as storing the marker from which the courier reads.
	outboxReady bool
	marksSender bool // whether this is the entity's first command to send durable messages
	// refusalKey encrypts the IfRefused command that is sent back to the sender of a refused
	// durable message. It is nil if there is no such command, or if it is stored unencrypted.
	refusalKey *outbox.Key
	plan       plan
	// tokens maps the name of each reminder that the command sets to the id of its new row in the
	// reminder store. An empty id cancels the reminder.
	tokens tokens
}

// stores reports whether the command's effect has to be written to the journal.
func (c *command) stores() bool {
	return len(c.plan.events) > 0 || len(c.tokens) > 0 || c.plan.deletes || c.plan.sends
}

// entryKey returns the [CommandID.entryKey] of the command's id, which must not be zero.
func (c *command) entryKey() entryKey {
	if c.step != nil { // saves parsing the id again
		return c.step.key
	}
	return c.id.entryKey()
}

// storedID returns the command's id with the key that is stored, which lacks the origin.
func (c *command) storedID() CommandID {
	if c.step != nil && c.id.Key != "" {
		return CommandID{c.step.key.key, c.id.Number}
	}
	return c.id
}

// positions returns the feed positions to store with the command. If the command sends the entity's
// first durable message, the result also contains senderLog, a marker that makes later deletions of
// the entity's events wait for the delivery of its messages.
func (c *command) positions() positions {
	if c.marksSender {
		return append(positions{{log: senderLog}}, c.position...)
	}
	return c.position
}

// currentCommand returns the settable variable that holds the command being handled. Using
// reflection avoids compiling generic code for each behaviour.
func (e *entity) currentCommand() reflect.Value {
	return reflect.ValueOf(e.store.behaviour.commandVariable()).Elem()
}

// receive starts to handle the current command. It filters out duplicates, calls Decide, and
// carries out the resulting effect.
func (e *entity) receive(ctx *actor.Context) {
	c := command{record: relay.OwnStep(ctx)}
	switch {
	case c.record != nil && c.record.Overtakes(e.gathering):
		c.record.Fail(errOvertakes)
	case e.gathering != nil && !e.gathering.mayDecide(ctx, c.record):
		e.gathering.postpone(ctx, c.record, e.receiveLater(ctx))
	case c.record != nil && c.record.Durable() != nil:
		if e.filterMessage(ctx, &c, c.record.Durable()) {
			e.decide(ctx, &c)
		}
	case c.record != nil && e.feeds.needsLoad(c.record):
		e.receiveAfterLoad(ctx, c.record)
	case e.filterCommand(ctx, &c):
		e.decide(ctx, &c)
	}
}

var errOvertakes = fmt.Errorf("%w: an earlier durable message hasn't been stored", ErrUnavailable)

// receiveLater returns a function that runs the pipeline for the current command from its start. A
// callback can call it after Receive has returned and cleared the command variable.
func (e *entity) receiveLater(ctx *actor.Context) func() {
	variable := e.currentCommand()
	saved := reflect.New(variable.Type()).Elem()
	saved.Set(variable)
	return func() {
		variable.Set(saved)
		e.receive(ctx)
		variable.SetZero()
	}
}

// receiveAfterLoad loads the stored feed positions that are needed to check record for being a
// duplicate, and then runs the pipeline for it.
func (e *entity) receiveAfterLoad(ctx *actor.Context, record *relay.Step) {
	receive := e.receiveLater(ctx)
	e.feeds.load(ctx, func(err error) {
		if err != nil {
			record.Fail(e.errorAt("recovery", fmt.Errorf("%w: read the positions of feeds: %v", ErrUnavailable, err)))
			return
		}
		receive()
	})
}

// decide calls the behaviour's Decide, and acts on the effect.
func (e *entity) decide(ctx *actor.Context, c *command) {
	e.stampCommand(ctx)
	if e.store.durableState && e.store.counts.mistakes.InTest() {
		e.decideInTest(ctx, c)
	} else {
		c.plan = e.store.behaviour.decide(e.state)
	}
	if c.once {
		c.plan.endReminder(c.reminder)
	}
	if c.id.isOccurrence() {
		// A program that does more work before it confirms a reminder needs the redelivery if that fails.
		if _, repliesAtOnce := c.plan.firstReply(); !repliesAtOnce {
			c.id = CommandID{}
		}
	}
	checkReplies(ctx, e.store.counts.mistakes, &c.plan)
	if e.gathering != nil && !e.gathering.mayCarryOut(c) {
		e.gathering.postponeStage(ctx, *c, (*entity).act)
		return
	}
	e.act(ctx, c)
}

// act starts the next stage that the effect in c.plan requires.
func (e *entity) act(ctx *actor.Context, c *command) {
	switch {
	case c.durable && !e.classifyDecision(ctx, c):
	case c.plan.verdict == stashed:
		_ = ctx.Stash() // if the stash is full, the command becomes a dead letter
	case c.plan.verdict == unhandled:
		e.unhandled(ctx, c)
	case (c.stores() || len(c.plan.reminders) > 0) && access.Direct.TraitsOf(ctx.Message()).ReadOnly:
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
	if relay.StepOf(ref.PeekSender(ctx)) != nil { // a feed needs an answer, also for a record that was forwarded
		c.plan, c.delivery = refusal(fmt.Errorf("%w %T", errUnhandled, ctx.Message())), false
		e.carryOut(ctx, c)
	}
}

// prepareReminders writes the effect's new reminders to the reminder store, and then executes the
// rest of the effect. A reminder becomes valid only when its token, the unique id of its row in
// that store, is appended to the journal.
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

// carryOut executes the effect in c.plan. Depending on the effect, it writes to the journal,
// verifies ownership, or replies at once.
func (e *entity) carryOut(ctx *actor.Context, c *command) {
	switch {
	case c.stores() && e.store.readOnly():
		e.refuse(ctx, c, fmt.Errorf("%w: this actor shows the state after event %d and stores nothing; "+
			"send the command to one without Config.RecoverTo%s", ErrInvalid, e.seq, inEntityConfig))
	case (c.plan.sends || c.refuses) && !c.outboxReady:
		e.prepareMessages(ctx, *c)
	case c.plan.deletes:
		e.prepareDeletion(ctx, &write{command: *c})
	case e.store.preparesWrites && len(c.plan.events) > 0:
		e.prepareWrite(ctx, &write{command: *c})
	case c.stores() || c.durable:
		e.commit(ctx, &write{command: *c})
	case e.gathering != nil:
		e.gathering.addWithoutEvents(ctx, *c)
	case (e.store.cfg.VerifyOwner || c.record != nil) && !e.store.readOnly(): // a replaced owner must not confirm a record
		e.verify(ctx, c)
	default:
		e.replyWithoutEvents(ctx, c)
	}
}

// prepareWrite lets a behaviour that is a [journals.WritePreparer] do its preparation, and then
// commits w. A failure ends the incarnation as a failed append does, so that the commands in the
// mailbox wait for the store instead of being refused one by one.
func (e *entity) prepareWrite(ctx *actor.Context, w *write) {
	e.store.hooks.(journals.WritePreparer[*actor.Context]).PrepareWrite(ctx, func(p journals.Prepared) {
		if p.Err != nil {
			e.abort(ctx, &w.command, "persist", fmt.Errorf("%w: %v", ErrUnavailable, p.Err))
			return
		}
		e.commit(ctx, w)
	})
}

// prepareDeletion gathers the feed positions and the tags that must survive a deletion, and then commits
// the deletion.
func (e *entity) prepareDeletion(ctx *actor.Context, w *write) {
	fail := func(err error) {
		e.abort(ctx, &w.command, "persist", fmt.Errorf("%w: nothing is deleted: %v", ErrUnavailable, err))
	}
	e.feeds.collect(ctx, w.positions(), func(all positions, err error) {
		w.surviving = all
		switch {
		case err != nil:
			fail(err)
		case len(w.plan.tags) > 0 || e.seq == 0:
			e.commit(ctx, w)
		default:
			actor.Await(ctx, e.store.storedTags(e.erased+1, e.seq), func(tags []string, err error) {
				if err != nil {
					fail(err)
					return
				}
				w.plan.tags, w.inheritsTags = tags, true
				e.commit(ctx, w)
			})
		}
	})
}

// commit encodes the command's events, computes the next state, and starts or joins the append.
func (e *entity) commit(ctx *actor.Context, w *write) {
	g := e.gathering
	if err := e.build(ctx, w); err != nil {
		e.refuse(ctx, &w.command, err)
		return
	}
	if g != nil && !g.fits(w) {
		g.postponeStage(ctx, w.command, (*entity).carryOut)
		return
	}
	switch err := e.evolve(ctx, w); {
	case err != nil && g != nil:
		g.postponeFailure(ctx, w.record, func() { e.abort(ctx, &w.command, "persist", err) })
		return
	case err != nil:
		e.abort(ctx, &w.command, "persist", err)
		return
	}
	// The first append may reach the store after the actor has stopped. The head must then still
	// exist, so that the next owner's claim fences the append.
	if e.seq == 0 {
		e.claim.Keep()
	}
	e.announceThen(&w.plan)
	switch {
	case g != nil:
		g.add(ctx, w)
	case e.store.cfg.CommandsPerAppend > 1 && e.opensGathering(ctx, w):
		e.openGathering(ctx, w)
	default:
		e.store.append(ctx, &w.call, w.batch.events, func(_ any, err error) { e.committed(ctx, w, inDoubtIfTimedOut(err)) })
	}
}

// committed handles err, the result of an append. On success it updates the entity and replies; on
// failure it fails the actor.
func (e *entity) committed(ctx *actor.Context, w *write, err error) {
	if err != nil {
		e.abort(ctx, &w.command, "persist", err)
		return
	}
	e.store.stripe().wrote(len(w.batch.events), ctx.Now().Sub(w.batch.time))
	if w.plan.deletes {
		e.applyDeletion(ctx, w)
		e.erase(ctx, w)
		return
	}
	e.apply(ctx, w)
	e.reply(ctx, &w.command)
}

// apply updates the entity's state and bookkeeping after the events of w are stored. It also saves
// a snapshot if one is due, and publishes the events.
func (e *entity) apply(ctx *actor.Context, w *write) {
	e.adopt(w)
	e.reminders.apply(ctx, w.tokens)
	e.states.dropOutdated(ctx, w.batch.events)
	e.history.grow(ctx, &e.store, w.batch.events)
	if e.snapshots.due(w.batch.after, e.seq, e.state, w.events) {
		e.saveSnapshot(ctx)
	}
	e.publishEvents(ctx, w)
}

// adopt is the part of apply that changes only the entity's memory. A gathering calls it before the
// append, so that the next command sees the effect of w.
func (e *entity) adopt(w *write) {
	e.state, e.seq = w.next, w.batch.last()
	if w.id.Key != "" || w.step != nil {
		e.rememberStored(w)
	}
	e.feeds.apply(w.positions())
	e.snapshots.apply(w.batch.events)
	e.states.apply(w.batch.events)
}

// applyDeletion resets the entity after its deletion event is stored. It keeps only the command ids
// and feed positions that are needed to recognise redeliveries.
func (e *entity) applyDeletion(ctx *actor.Context, w *write) {
	e.state, e.erased, e.seq = w.next, w.deletion-1, w.batch.last()
	e.commands.erase(journals.MinuteOf(w.batch.time))
	e.rememberStored(w)
	e.feeds.applyDeletion(w.surviving)
	e.reminders.applyDeletion()
	e.snapshots.applyDeletion(e.erased)
	e.states.applyDeletion(e.erased)
	e.history.applyDeletion(&e.store)
	e.publish(ctx, e.seq, nil)
}

// publishEvents publishes the events of w, if it has any. An empty list would announce a deletion.
func (e *entity) publishEvents(ctx *actor.Context, w *write) {
	if len(w.events) > 0 {
		e.publish(ctx, w.batch.last(), w.events)
	}
}

func (e *entity) publish(ctx *actor.Context, seq uint64, events []any) {
	if e.store.cfg.Publish {
		ctx.System().Publish(e.store.behaviour.stored(e.store.cfg.ID, seq, events))
	}
}

// erase removes the events, snapshots and reminders from before the deletion event, and then
// replies.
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

// verify checks with an empty append that the entity still owns its id, and then replies to a
// command that stores nothing. If the check fails, so does the actor.
func (e *entity) verify(ctx *actor.Context, current *command) {
	c := *current
	e.store.append(ctx, &submission{}, nil, func(_ any, err error) {
		err = inDoubtIfTimedOut(err)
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

// reply runs the effect's replies and other side effects in order, confirms a feed record, and then
// unstashes or stops if the effect requests it.
func (e *entity) reply(ctx *actor.Context, c *command) {
	if c.durable {
		c.record.Confirm(false) // the decision is stored, so no reply can change it
		c.record.Blame(true)    // attribute a panic in a side effect to this message
	}
	for _, s := range c.plan.then {
		switch {
		case s.kind == durableMessage:
		case s.kind == typedAction:
			e.runThen(ctx, s.value)
		case s.kind == ownAction:
			s.value.(func(*actor.Context))(ctx)
		case ref.PeekSender(ctx).IsZero():
		case s.kind == computedReply:
			ctx.Reply(e.store.behaviour.compute(s.value, e.state, Position{e.store.cfg.ID, e.seq}))
		default:
			ctx.Reply(s.value)
		}
	}
	if c.record != nil {
		c.record.Confirm(false) // confirm a feed record even if the effect has no reply
		c.record.Blame(false)
	}
	if c.plan.unstash {
		ctx.UnstashAll()
	}
	if c.plan.stop {
		ctx.Stop(ctx.Self())
	}
}

// replyWithoutEvents runs the side effects of a command that has stored nothing. For a feed record
// or a reliable delivery, which may be redelivered, it also stores the command's position; see
// confirmed.go.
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

// replyToRecord runs the side effects of a feed record that produced no events; they may still
// refuse the record. Any confirmation is withheld from the feed until the record's position is
// stored.
func (e *entity) replyToRecord(ctx *actor.Context, c *command) {
	stop, then := c.plan.stop, func() {}
	c.plan.stop = false // delay the stop, so that the next incarnation finds the position
	c.record.Hold()
	// Deferred, so that the record is settled even if a side effect panics after a reply.
	defer func() { e.feeds.settle(ctx, c.record, c.position, then) }()
	e.reply(ctx, c)
	if stop {
		then = func() { ctx.Stop(ctx.Self()) }
	}
}

// replyToDelivery finishes a command that arrived through package delivery and produced no events.
// It stores the command's position, so that a redelivery is recognised as a duplicate, and then
// replies.
//
// The entity can't see when a delivery is confirmed to its producer. It therefore treats every
// delivery as handled once Decide has returned, whether or not there are events.
func (e *entity) replyToDelivery(ctx *actor.Context, c command) {
	e.feeds.noteDelivery(&c)
	e.feeds.save(ctx, func() { e.reply(ctx, &c) })
}

const unansweredRefusalMessage = "command refused; nobody waits for its answer"

// refuse replies with an error to a command whose effect can't be stored. Nothing was written and
// the state hasn't changed, so the entity keeps running.
func (e *entity) refuse(ctx *actor.Context, c *command, cause error) {
	if e.gathering != nil {
		e.gathering.postponeRefusal(ctx, *c, cause)
		return
	}
	e.checkStateUnchanged(ctx, c)
	err := e.errorAt("persist", cause)
	switch {
	case c.durable:
		e.failMessage(ctx, c, err)
	case ref.PeekSender(ctx).IsZero():
		ctx.Log().Warn().Str("id", err.ID).Err(err).Msg(unansweredRefusalMessage)
	case c.record != nil && errors.Is(cause, codec.ErrUnregistered):
		c.record.Fail(err) // the program is at fault, not the record
	default:
		e.store.logFault(ctx, err)
		access.Turn(ctx).Release()
		c.plan, c.delivery = refusal(err), false
		e.replyWithoutEvents(ctx, c)
	}
}

// abort reports cause to the command's sender, and fails the actor. step names the operation that
// failed, as in [Error.Step].
func (e *entity) abort(ctx *actor.Context, c *command, step string, cause error) {
	err := e.errorAt(step, cause)
	reportFailure(ctx, c.record, err)
	e.fail(ctx, err)
}

// reportFailure answers the current command with err, because of which the actor is about to fail.
// record is the step that has delivered the command, or nil.
func reportFailure(ctx *actor.Context, record *relay.Step, err *Error) {
	switch {
	case record != nil:
		_, panicked := errors.AsType[*actor.PanicError](err.Err)
		record.Blame(panicked || errors.Is(err.Err, ErrInvalid))
		record.Fail(err)
	case !ref.PeekSender(ctx).IsZero():
		access.Turn(ctx).Release() // the store's error determines whether the ask is in doubt
		ctx.Reply(actor.Failure{Err: err})
	}
}

// guard calls f. If f panics, guard returns the panic as an error with the prefix what.
func guard(what string, f func()) (err error) {
	defer contain.Panic(func(p *actor.PanicError) { err = fmt.Errorf("%s: %w", what, p) })
	f()
	return nil
}
