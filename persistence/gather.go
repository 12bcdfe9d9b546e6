package persistence

import (
	"context"
	"reflect"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/durablemessages/relay"
	"github.com/troupe-go/troupe/internal/load/loadshed"
	"github.com/troupe-go/troupe/internal/messaging/ref"
	"github.com/troupe-go/troupe/internal/storage/deliveries"
	"github.com/troupe-go/troupe/internal/storage/journals"
)

// This file is the pipeline's stage gather, which exists only with Config.CommandsPerAppend. If a
// command has been built while others wait, the entity doesn't append it at once. It adopts the
// command's state in memory, and lets the runtime pass it the waiting commands within the same turn.
// Each goes through the usual stages, up to the point where it would write, wait or answer. There it
// does one of two things:
//
//   - It joins, if it needs only events, durable messages and replies. Its events are added to the
//     common append, and its side effects wait for that append.
//   - It is postponed, if it needs anything else. That closes the gathering, and the command continues
//     from the same point after the append, in the state in which it was decided.
//
// Either way the command awaits the append by itself, and so keeps its sender, trace and span.
//
// A next message that isn't a command, such as a signal, ends the gathering and stays in the mailbox.

const (
	// maxCommandsPerAppend limits Config.CommandsPerAppend.
	maxCommandsPerAppend = 1000
	// maxGatheredBytes limits the size of a gathering's events and copied replies.
	maxGatheredBytes = 1 << 20
	// maxGatheringTime keeps a slow Decide from holding the first command back until its ask expires.
	maxGatheringTime = 250 * time.Millisecond
)

// gathering holds the commands that share one append. It is open until it is full or the runtime ends
// it, and belongs to the entity until the journal has confirmed the append.
type gathering struct {
	entity *entity
	began  time.Time
	closed bool

	// storedState and storedSeq are the entity's fields from before the first command.
	storedState statePointer
	storedSeq   uint64

	events []Event // the append
	bytes  int     // size of the events and of the copied replies
	last   *write  // newest command whose events are in the append
	writes int     // number of commands whose events are in the append
	joined int     // number of commands that have joined, with or without events

	// waiting holds a function for each command that has joined or was postponed. Calling it with the
	// append's result continues the command on a later turn.
	waiting []func(any, error)
	// failsAt is the index in waiting of the command that fails the actor after a failed append.
	failsAt int
	// forgetEnd cancels the release of the waiting commands at the end of the incarnation.
	forgetEnd func() bool

	steps []*step // steps of the commands that have joined with events

	snapshotDue bool
	// damaged is set if the behaviour has panicked, perhaps while it was changing the state in place.
	damaged bool
	// snapshotEnded handles the result of a snapshot that has arrived during the gathering, or is nil.
	snapshotEnded func()

	call submission
}

// opensGathering reports whether other commands are waiting, and could share the append of w.
func (e *entity) opensGathering(ctx *actor.Context, w *write) bool {
	if !access.Turn(ctx).HasBacklog() && (w.record == nil || !w.record.HasNext()) {
		return false
	}
	var obstacle string
	switch {
	case w.record != nil && !w.durable:
		obstacle = "the records of a feed are stored one by one"
	case w.plan.deletes || len(w.tokens) > 0:
		obstacle = "a command that deletes or changes reminders is stored alone"
	case e.mustBeLast(&w.command):
		obstacle = "a command with Then, ThenStop or ThenUnstash is the last of its append; " +
			"answer with persistence.Reply or ReplyWith, and send with Effect.Send"
	default:
		return true
	}
	e.noteUnshared(obstacle)
	return false
}

// mustBeLast reports whether the side effects of c need the state directly after c, or determine which
// message is handled next.
func (e *entity) mustBeLast(c *command) bool {
	_, acceptsLaterState := e.store.hooks.(journals.LaterStateAcceptor)
	return c.plan.stop || c.plan.unstash || slices.ContainsFunc(c.plan.then, func(s sideEffect) bool {
		return s.kind == ownAction || s.kind == typedAction && !acceptsLaterState
	})
}

// openGathering begins a gathering with w, which is built and evolved.
func (e *entity) openGathering(ctx *actor.Context, w *write) {
	g := &gathering{entity: e, began: w.batch.time, storedState: e.state, storedSeq: e.seq}
	turn := access.Turn(ctx)
	// The runtime must get the waiting commands back even if it will never continue them, so that it
	// can end their spans and fail their asks.
	g.forgetEnd = turn.Incarnation().OnEnd(func(bool, error) { g.release(actor.ErrStopped) })
	e.gathering = g
	turn.Gather(g)
	g.add(ctx, w)
}

// IsOpen implements handle.Gatherer.
func (g *gathering) IsOpen() bool { return !g.closed }

// Takes implements handle.Gatherer.
func (g *gathering) Takes(msg any) bool { return g.entity.store.behaviour.isCommand(msg) }

// Awaits implements handle.Gatherer.
func (g *gathering) Awaits() int { return len(g.waiting) }

// mayDecide reports whether the current message can be decided before the append is confirmed. record
// is the step that has delivered it, or nil. The filters for feed records, deliveries, reminders and
// redelivered durable messages confirm them or use the store, so those have to wait.
func (g *gathering) mayDecide(ctx *actor.Context, record *relay.Step) bool {
	e, message := g.entity, g.entity.commandForFilters()
	_, confirms := message.(confirmer)
	_, isReminder := e.reminders.delivered(message)
	_, hasNoCommand := ctx.Message().(relay.NoCommand)
	if g.closed || confirms && e.commands.policy == remembersAsDeclared || isReminder || hasNoCommand {
		return false
	}
	if record == nil {
		return true
	}
	log, _ := record.Origin()
	return record.Durable() != nil && !e.feeds.known.includesOffset(log, record.Durable().Offset)
}

// mayCarryOut reports whether the effect of c needs nothing but the common append.
func (g *gathering) mayCarryOut(c *command) bool {
	p := &c.plan
	switch {
	case p.verdict != handled || p.deletes || len(p.reminders) > 0:
		return false
	case c.durable && p.refusal() != nil: // it is confirmed or returned differently; see receiving.go
		return false
	}
	return !p.sends || g.entity.store.becomeSender().started.Load()
}

// timeOfNext returns the time for the events of the next command, which is decided at the time now.
// Package repair tells commands apart by the times of their events, so neighbours must not be equal,
// even if the clock is coarse.
func (g *gathering) timeOfNext(now time.Time) time.Time {
	if previous := g.last.batch.time; now.UnixNano() <= previous.UnixNano() {
		return previous.Add(time.Nanosecond)
	}
	return now
}

// fits reports whether the append stays within all limits if the events of w are added.
func (g *gathering) fits(w *write) bool {
	if len(g.events)+len(w.batch.events) > journals.AppendMax || g.bytes+sizeOfEvents(w.batch.events) > maxGatheredBytes {
		return false
	}
	store := &g.entity.store
	if store.checker == nil {
		return true
	}
	all := append(g.events, w.batch.events...)
	if w.id.Key != "" {
		all[len(g.events)+w.outcomeAt].Payload = outcomeFiller
	}
	return store.checker.CheckAppendLimits(store.cfg.ID, all) == nil
}

func sizeOfEvents(events []Event) (bytes int) {
	for i := range events {
		bytes += len(events[i].Payload)
		for _, tag := range events[i].Tags {
			bytes += len(tag)
		}
	}
	return bytes
}

// add lets w join with its events, and makes its state the one that the next command is decided in.
func (g *gathering) add(ctx *actor.Context, w *write) {
	e := g.entity
	g.events, g.bytes = append(g.events, w.batch.events...), g.bytes+sizeOfEvents(w.batch.events)
	g.last, g.writes = w, g.writes+1
	if w.step != nil {
		g.steps = append(g.steps, w.step)
	}
	e.adopt(w)
	g.join(ctx, &w.command, func() {
		e.publishEvents(ctx, w)
		e.reply(ctx, &w.command)
	})
	// SnapshotAfter is asked now, because the next Evolve may change the state in place.
	g.snapshotDue = e.snapshots.due(w.batch.after, e.seq, e.state, w.events) || g.snapshotDue
	if w.durable && !g.closed {
		w.record.SendNext(g)
	}
}

// addWithoutEvents lets c join, a command that stores nothing, such as a read or a refusal. Its answer
// may depend on the events before it. The append also proves that the entity still owns its id, as
// Config.VerifyOwner requires.
//
// This and the following methods take c by value, so that the callers' commands stay on the stack.
func (g *gathering) addWithoutEvents(ctx *actor.Context, c command) {
	g.join(ctx, &c, func() { g.entity.reply(ctx, &c) })
}

// addDuplicate lets a repeated command join. The command that it repeats may be part of the same append.
func (g *gathering) addDuplicate(ctx *actor.Context, d duplicate) {
	g.join(ctx, &command{}, func() { d.answer(ctx) })
}

// postponeStage postpones c, which continues with stage after the append.
func (g *gathering) postponeStage(ctx *actor.Context, c command, stage func(*entity, *actor.Context, *command)) {
	g.postpone(ctx, c.record, func() { stage(g.entity, ctx, &c) })
}

// postponeRefusal postpones [entity.refuse].
func (g *gathering) postponeRefusal(ctx *actor.Context, c command, cause error) {
	g.postpone(ctx, c.record, func() { g.entity.refuse(ctx, &c, cause) })
}

// postpone closes the gathering, and calls then after the append. record is the step that has
// delivered the current message, or nil.
func (g *gathering) postpone(ctx *actor.Context, record *relay.Step, then func()) {
	g.closed = true
	g.await(ctx, record, then)
}

// postponeFailure is like postpone, for a function then that fails the actor.
func (g *gathering) postponeFailure(ctx *actor.Context, record *relay.Step, then func()) {
	g.damaged = true
	g.postpone(ctx, record, then)
}

// FailLater implements handle.Gatherer.
func (g *gathering) FailLater(turn context.Context, err error) {
	ctx := turn.(*actor.Context)
	g.postponeFailure(ctx, relay.OwnStep(ctx), func() { ctx.Fail(err) })
}

// join calls then for c after the append. It closes the gathering unless another command may follow.
func (g *gathering) join(ctx *actor.Context, c *command, then func()) {
	e := g.entity
	g.await(ctx, c.record, then)
	g.joined++
	isFull := g.joined >= e.store.cfg.CommandsPerAppend || ctx.Now().Sub(g.began) >= maxGatheringTime
	g.closed = isFull || e.mustBeLast(c) || !g.copyReplies(ctx, c) || g.bytes >= maxGatheredBytes
}

// copyReplies computes and copies the replies of c, which may refer to parts of the state that a later
// command changes in place. It returns false if a reply's function panics. c must then be the last
// command, so that the function panics again after the append, as it would for a lone command.
func (g *gathering) copyReplies(ctx *actor.Context, c *command) bool {
	e := g.entity
	if len(c.plan.then) == 0 || ref.PeekSender(ctx).IsZero() {
		return true
	}
	return nil == guard("reply", func() {
		at := Position{e.store.cfg.ID, e.seq}
		c.plan.fixReplies(func(value any) any { return e.store.behaviour.compute(value, e.state, at) })
		for i, s := range c.plan.then {
			if s.kind == fixedReply && !hasIdentity(s.value) {
				copied, bytes := e.store.counts.replyCloner.Clone(s.value)
				c.plan.then[i].value, g.bytes = copied, g.bytes+bytes
			}
		}
	})
}

// hasIdentity reports whether reply is a refusal whose error callers can compare with errors.Is. A
// copy might no longer match.
func hasIdentity(reply any) bool {
	failure, refuses := reply.(actor.Failure)
	return refuses && (failure.Err == nil || reflect.TypeOf(failure.Err).Comparable())
}

// await makes the current message wait for the append, and calls then if that succeeds.
func (g *gathering) await(ctx *actor.Context, record *relay.Step, then func()) {
	access.Turn(ctx).WaitsIn(loadshed.InJournal)
	index := len(g.waiting)
	wait := func(_ context.Context, done func(any, error)) { g.waiting = append(g.waiting, done) }
	actor.AwaitCall(ctx, wait, func(_ any, err error) {
		if err == nil {
			then()
			return
		}
		failure := g.entity.errorAt("persist", err)
		reportFailure(ctx, record, failure)
		// Only the last command fails the actor, because a failed actor runs no further callbacks.
		if index == g.failsAt {
			g.entity.fail(ctx, failure)
		}
	})
}

// End implements handle.Gatherer. It starts the append.
func (g *gathering) End(turn context.Context) {
	ctx, e := turn.(*actor.Context), g.entity
	g.closed = true
	if g.joined > 1 {
		e.unshared = 0
	} else {
		e.noteUnshared("the waiting messages aren't ordinary commands of the behaviour, or the events or replies are too large")
	}
	began := ctx.Now()
	e.store.append(ctx, &g.call, g.events, func(_ any, err error) {
		if err != nil {
			g.failed(inDoubtIfTimedOut(err))
			return
		}
		e.store.stripe().wrote(len(g.events), ctx.Now().Sub(began))
		e.store.stripe().sharedCommands.Add(uint64(g.writes - 1))
		g.committed(ctx)
	})
}

// failed fails all commands with err, and the last of them ends the incarnation. Until then the entity
// keeps the gathering, so that nothing else sees the state that was adopted early.
func (g *gathering) failed(err error) {
	g.entity.state, g.entity.seq = g.storedState, g.storedSeq
	g.failsAt = len(g.waiting) - 1
	g.release(err)
}

// committed does the rest of the stage apply for all commands, and lets them continue in order. It
// saves at most one snapshot, of the state after the last command.
func (g *gathering) committed(ctx *actor.Context) {
	e := g.entity
	e.gathering = nil
	g.forgetEnd()
	g.release(nil)
	if !e.commands.isEmpty() { // a recovery needs the replies of all commands; see recovery.restoreReplies
		e.states.dropOutdated(ctx, g.events)
	} else {
		e.states.dropOutdated(ctx, g.last.batch.events)
	}
	e.history.grow(ctx, &e.store, g.events)
	if g.damaged {
		return
	}
	if g.snapshotEnded != nil {
		g.snapshotEnded()
	}
	if g.snapshotDue {
		e.saveSnapshot(ctx)
	}
}

// release passes err, the append's result, to the waiting commands. Only the first result counts.
func (g *gathering) release(err error) {
	if err != nil { // the attempts outlive the incarnation, so they must not claim that it has stored them
		for _, s := range slices.Backward(g.steps) {
			s.note(deliveries.Decided)
		}
	}
	g.steps = nil
	for _, done := range g.waiting {
		done(nil, err)
	}
}
