package saga

import (
	"fmt"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/durablemessages/relay"
	"github.com/troupe-go/troupe/internal/storage/journals"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/reminder"
	"github.com/troupe-go/troupe/sharding"
)

// entity is the actor of one saga. It decides what the saga does next, and stores the events
// through an event-sourced actor that it wraps. It is a remembered entity until it passivates
// itself, so after any failure sharding restarts it, and it continues from its events.
type entity struct {
	*Type
	progress // the saga's state according to its stored events
	id       string
	store    actor.Receiver[commit]

	deleted     bool
	attempt     *attempt    // the running attempt of a step, or nil
	failureKind failureKind // how the latest attempt failed, kept until it is logged
	doubt       bool        // the action of the current step may have had an effect
	attempted   bool        // an attempt has started since this actor last recovered
	repeatAt    time.Time   // when an interrupted or delayed attempt is repeated; zero if there is none
	// hasUnusedPermit is set from the moment at which this actor stores the grant of a permit until
	// it begins the attempt.
	hasUnusedPermit bool
	sending         bool // a write with durable messages has begun, and hasn't succeeded
	// overtime is set if the saga's deadline has passed, but its irreversible last step is repeated
	// anyway, because that step may already have succeeded.
	overtime bool
	// expirer is the sender of a reminder that is the only record of when to delete the saga. The
	// reminder is confirmed only once the saga is deleted or has a later reminder.
	expirer     actor.PID
	waiters     []waiter // callers that wait for the saga's result, oldest first
	timer       time.Time
	passivation passivation
	stopped     atomic.Bool
}

// tick is the message, and the key, of an entity's timer.
type tick struct{}

// MarkIdlePoll lets troupetest postpone this message while the node is idle.
func (tick) MarkIdlePoll() {}

func (t *Type) newEntity(shard *sharding.Entity) actor.Receiver[any] {
	e := &entity{Type: t, id: shard.ID()}
	e.store = persistence.New(behaviour{entity: e}, persistence.Config[progress]{
		ID: t.persistenceID(e.id), Journal: t.journal, Epoch: shard.Epoch(), Permits: t.permits,
	})
	return e
}

// commit is the command that a saga sends to its inner event-sourced actor. The saga has already
// decided what to store, so the command is the effect itself.
type commit = persistence.Effect[progress, event]

type behaviour struct{ entity *entity }

func (behaviour) Decide(_ progress, c commit) commit { return c }

func (behaviour) Evolve(p progress, e event) progress { return p.evolve(e) }

// RecoveredDeletion implements [journals.DeletionObserver]. A history without saga events doesn't
// prove a deletion, because a saga that hasn't begun stores its refusals of durable messages.
func (b behaviour) RecoveredDeletion(journals.Deletion) { b.entity.deleted = true }

// Signal handles the lifecycle notifications of package persistence, which are unrelated to a
// saga's [Signal]. When the recovery has completed, it initialises the entity from the progress p
// and resumes the saga. It ignores all other notifications.
func (b behaviour) Signal(ctx *actor.Context, p progress, signal any) {
	if _, ok := signal.(persistence.RecoveryCompleted); !ok {
		return
	}
	e := b.entity
	e.progress, e.deleted = p, (e.deleted || p.version > 0) && !p.exists()
	// Starting an attempt stores no event, so one may have been running.
	e.doubt = p.exists() && (p.parking == "" && !p.awaitsPermit() || p.inDoubt)
	e.local.set(e, p.status())
	e.recoverRows(ctx.Now())
	// If the irreversible last step succeeded on this node but its result wasn't stored, store that
	// result now instead of treating the step as in doubt.
	c := e.local.completion(e.id)
	if c.at != e.at || !e.atLastIrreversible() {
		c = completion{}
	}
	if c.events != nil {
		e.persist(ctx, c.events, nil)
		return
	}
	e.overtime = due(p.deadline, ctx.Now()) && p.mayHaveCompleted()
	// Likewise store the results of its branches, so that those which have succeeded don't run again.
	forget := func() { e.local.setCompletion(e.id, completion{}) }
	if results := e.unstoredResults(c.fanOut); results != nil {
		e.persist(ctx, results, forget)
		return
	}
	forget()
	e.advance(ctx)
}

func (e *entity) PreStart(ctx *actor.Context) error { return e.store.(actor.PreStarter).PreStart(ctx) }

// PostStop ends the running attempt, and sends the callers of Wait an empty answer, which makes them
// ask the saga's next incarnation.
func (e *entity) PostStop(ctx *actor.Context) {
	e.stopped.Store(true)
	e.stopAttempt(ctx)
	if f := e.runningBranches(); e.atLastIrreversible() && e.unstoredResults(f) != nil {
		e.local.setCompletion(e.id, completion{at: e.at, fanOut: f})
	}
	e.local.remove(e)
	e.store.(actor.PostStopper).PostStop(ctx)
	for _, w := range e.waiters {
		ctx.Tell(w.asker, answer{})
	}
}

// Receive handles a message. The event-sourced actor holds messages back during a recovery or a write.
func (e *entity) Receive(ctx *actor.Context, msg any) {
	// Unlike other writes, one with durable messages can fail without restarting the actor. Its events
	// may hold the result of an attempt, so the saga must not just carry on without them.
	if e.sending {
		ctx.Fail(&persistence.Error{ID: e.persistenceID(e.id), Step: "persist", Err: errUnsent})
		return
	}
	if step := relay.OwnStep(ctx); step != nil && step.Durable() != nil {
		e.receiveDurable(ctx, step, msg)
		return
	}
	switch m := msg.(type) {
	case request:
		e.passivation.used, e.passivation.unasked = ctx.Now(), false
		e.handle(ctx, m)
		return
	case attemptEnded:
		if m.attempt == e.attempt { // otherwise it belongs to the actor from before a restart
			e.ended(ctx, m.result)
		}
		return
	case attemptBegan:
		e.reportStart(ctx, m)
		return
	case branchEnded:
	case tick:
		e.timer = time.Time{}
	case rowsUpdated:
		e.rowsUpdated(ctx, m)
	case reminder.Delivery:
		e.reminded(ctx, m)
		return
	case actor.Failure: // the reply to a failed write that one of the entity's own messages caused
	default:
		ctx.Unhandled()
	}
	e.advance(ctx)
}

// reminded handles the delivery of a wake-up reminder, and then performs any work that is due.
func (e *entity) reminded(ctx *actor.Context, m reminder.Delivery) {
	if early := m.Due.Sub(ctx.Now()); early > stayFor { // the entity would leave memory without a reminder
		ctx.Reply(actor.Failure{Err: fmt.Errorf("the reminder is %v early by this node's clock; synchronize the clocks", early)})
		e.advance(ctx)
		return
	}
	if e.isOnlyExpiry(m.Due) {
		e.expires, e.expirer = m.Due, ctx.Sender()
	} else {
		actor.Reply(ctx, m, reminder.Done{})
	}
	e.advance(ctx)
}

// isOnlyExpiry reports whether the reminder that is due at the given time is the only record of
// when to delete the saga. That is the case for sagas that finished under release 0.3, which didn't
// store this time in an event.
func (e *entity) isOnlyExpiry(at time.Time) bool {
	if !e.expirer.IsZero() {
		return at.Equal(e.expires)
	}
	return e.keepFor > 0 && e.status().finished() && e.expires.IsZero() && at.After(e.updated) && !at.Equal(e.deadline) && !at.Equal(e.lastWake)
}

// confirmExpiry confirms the pending reminder for the saga's deletion, if there is one. Call it
// only once the saga is deleted or has a later reminder.
func (e *entity) confirmExpiry(ctx *actor.Context) {
	if !e.expirer.IsZero() {
		ctx.Tell(e.expirer, reminder.Done{})
		e.expirer = actor.PID{}
	}
}

// persist stores events. After the write, it updates the entity, calls the callback then unless it
// is nil, and continues with [entity.advance].
func (e *entity) persist(ctx *actor.Context, events []event, then func()) {
	now := ctx.Now()
	if e.path != nil || events[0].Route != nil {
		events = e.extend(events, now, e.decision)
	}
	for i := range events {
		events[i].At = now
	}
	if e.keepFor > 0 && e.endsWith(events) {
		events[len(events)-1].Until = optional(now.Add(e.keepFor))
	}
	effect := persistence.Effects[progress, event]{}.Persist(events...)
	if messages := e.messagesToLimits(events); messages != nil {
		effect = effect.Send(messages...)
		e.sending = true // if the write is refused, the timer ensures that Receive notices
		e.advanceBy(ctx, now, now.Add(repeatAfter))
	}
	e.store.Receive(ctx, effect.Then(func(ctx *actor.Context, p progress) {
		before := e.progress
		e.progress, e.passivation.used, e.repeatAt, e.sending = p, now, time.Time{}, false
		e.overtime = e.overtime && keepsOvertime(events)
		e.hasUnusedPermit = e.hasUnusedPermit || events[0].Ticket != nil && !p.awaitsPermit()
		if before.path != nil && p.at != before.at {
			e.local.setCompletion(e.id, completion{})
		}
		e.failing.observe(e, events)
		e.logFailures(ctx, before, events)
		e.doubt = e.doubt && p.at == before.at
		if p.status() != before.status() {
			e.statusChanged(before.status())
		}
		if then != nil {
			then()
		}
		e.advance(ctx)
	}))
}

// keepsOvertime reports whether a step that is repeated after the saga's deadline is still to be
// completed once events are stored.
func keepsOvertime(events []event) bool {
	first := events[0]
	return first.Kind == eventResumed || first.Kind == pathSignalled || first.Ticket != nil || events[len(events)-1].Kind == eventBranchDone
}

// decision returns the events with which a branching saga that is between two steps moves on, or is
// parked if the next step can't be chosen.
func (e *entity) decision(p progress) []event { return e.release.rules.decide(p, e.failureOf) }

func (e *entity) statusChanged(before Status) {
	e.local.set(e, e.status())
	e.passivation.unasked = e.status().finished() && len(e.waiters) == 0
	if before == "" {
		e.counts.started.Add(1)
	}
	switch e.status() {
	case Completed:
		e.counts.completed.Add(1)
		e.local.setCompletion(e.id, completion{})
	case Compensated:
		e.counts.compensated.Add(1)
	}
}

// erase deletes the saga's events. Afterwards it calls the callback then unless it is nil, and
// continues with [entity.advance].
func (e *entity) erase(ctx *actor.Context, then func()) {
	e.store.Receive(ctx, persistence.Effects[progress, event]{}.Delete().Tag(journals.SystemTag).Then(func(ctx *actor.Context, p progress) {
		e.progress, e.deleted = p, true
		e.local.set(e, "")
		e.confirmExpiry(ctx)
		if then != nil {
			then()
		}
		e.advance(ctx)
	}))
}

// advance drives the saga: it answers waiting callers, and then stores events, starts an attempt,
// deletes the saga, sets the timer or passivates, whichever is due. It is safe to call at any time,
// except during a write.
func (e *entity) advance(ctx *actor.Context) {
	now := ctx.Now()
	e.answerWaiters(ctx, now)
	if events := e.next(ctx, now); events != nil {
		e.persist(ctx, events, nil)
		return
	}
	if due(e.expiry(), now) {
		e.erase(ctx, nil)
		return
	}
	e.advanceBy(ctx, now, e.reconcile(ctx, now))
}

// advanceBy sets the timer so that [entity.advance] runs at the time at, or earlier. It does nothing
// if at is zero.
func (e *entity) advanceBy(ctx *actor.Context, now, at time.Time) {
	if !at.IsZero() && (e.timer.IsZero() || at.Before(e.timer)) {
		e.timer = at
		ctx.Schedule(actor.Schedule{Key: tick{}, First: max(0, at.Sub(now)), Propagate: true}, tick{})
	}
}

// next returns the events that the saga must store now, for example because a wait is over. If
// there are none, it returns nil, and starts an attempt of the current step if one is due.
func (e *entity) next(ctx *actor.Context, now time.Time) []event {
	if results := e.unstoredResults(e.runningBranches()); results != nil {
		return results
	}
	step := e.step()
	switch {
	case due(e.activeDeadline(), now) && !e.overtime && e.attempt == nil && e.resumedInDoubt():
		e.overtime = true // otherwise the deadline would park the saga again without an attempt
		return e.next(ctx, now)
	case due(e.activeDeadline(), now) && !e.overtime:
		if e.extendDeadline() {
			return nil
		}
		e.logDeadlineAtLimit(ctx, now)
		if e.interrupt(ErrDeadline) {
			return nil
		}
		return e.giveUp(ErrDeadline, e.doubt)
	case due(e.permitDeadline(), now):
		return e.giveUp(fmt.Errorf("step %q: %w: the limit %q has granted no permit within the LimitTimeout of %v",
			step.Name, ErrTimeout, e.ticket.Limit, e.limitTimeout()), e.doubt)
	case e.attempt != nil:
		if e.cause != nil && !e.reversed {
			e.attempt.abort.Open()
		}
		return nil
	case !e.exists() || e.settled():
		return nil
	case e.cause != nil && !e.reversed:
		return []event{e.reversal()}
	case e.undecided():
		return e.decideLate()
	case e.parking != "":
	case e.needsOperator:
		cause := fmt.Errorf("final action %q hasn't run; retry the saga to run it with the state from before the last step, or skip it: %w",
			step.Name, resultLost(e.unstored))
		return []event{{Kind: eventParked, Step: step.Name, Failure: e.failureOf(cause)}}
	case e.waiting && !e.signalled():
		if !due(e.until, now) {
			return nil
		}
		if step.Kind == kindSleep {
			return []event{{Kind: eventDone, Step: step.Name}}
		}
		if step.OnTimeout != "" {
			return []event{{Kind: pathTimedOut, Step: step.Name}}
		}
		return e.abort(fmt.Errorf("%w: no signal %q has come", ErrTimeout, step.Name))
	case !e.waiting && e.until.After(now), e.repeatAt.After(now):
		return nil
	}
	return e.tryStep(ctx)
}

// tryStep starts an attempt of the current step, unless the saga must wait for a permit or for a
// compatible release. It returns the events that have to be stored first, if any.
func (e *entity) tryStep(ctx *actor.Context) []event {
	step := e.step()
	t, err := e.release.prepare(e.progress, e.call())
	switch {
	case err == nil && e.parking != "":
		return []event{{Kind: eventResumed, Step: step.Name}}
	case err == nil:
		if events, admitted := e.admit(t); !admitted {
			return events
		}
		if events := e.unrecordedBranches(t.fanOut); events != nil {
			return events
		}
		e.begin(ctx, t)
	case e.parking == "":
		return []event{{Kind: eventIncompatible, Step: step.Name, Failure: e.failureOf(incompatibility(err)), InDoubt: e.doubt}}
	}
	return nil
}

// decideLate chooses the next step of a saga that another release has left between two steps, and
// returns the events to store. It returns nil if the saga is parked and this release can't choose
// either.
func (e *entity) decideLate() []event {
	events := e.decision(e.progress)
	switch {
	case e.parking == "":
		return events
	case events[0].Kind == eventIncompatible:
		return nil
	}
	return append([]event{{Kind: eventResumed}}, events...)
}

// expiry returns the time at which the finished saga is to be deleted, or zero for never. A saga
// that finished without Config.KeepFor is never deleted, and changing KeepFor afterwards can only
// postpone the deletion.
func (e *entity) expiry() time.Time {
	if e.keepFor == 0 || e.expires.IsZero() {
		return time.Time{}
	}
	if at := earliest(e.updated.Add(e.keepFor), latest()); at.After(e.expires) {
		return at
	}
	return e.expires
}
