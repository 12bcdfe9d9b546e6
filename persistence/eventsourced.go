package persistence

import (
	"errors"
	"fmt"
	"reflect"
	"slices"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/base/askoutcome"
	"github.com/troupe-go/troupe/internal/local/contain"
	"github.com/troupe-go/troupe/internal/local/relay"
	"github.com/troupe-go/troupe/persistence/internal/fields"
	"github.com/troupe-go/troupe/persistence/internal/remind"
)

// eventSourced is the actor around a behaviour. Its states:
//
//	recovering → ready        state rebuilt; RecoveryCompleted
//	recovering → failed       a failed start: stopped, or tried again with backoff
//	ready      → persisting   a command led to events
//	persisting → ready        stored: the state changes, replies go out
//	persisting → failed       not stored or in doubt: a restart recovers by reading
//	ready      → verifying    no events, and Config.VerifyOwner: does it own its id?
//	verifying  → ready        it does: the effect is carried out
//	verifying  → failed       the store can't tell
//	any        → stopped      fenced: another actor owns the id
//
// While it recovers, persists or verifies, messages wait in the mailbox (actor.Await).
type eventSourced[S, C, E any] struct {
	behaviour    Behaviour[S, C, E]
	hooks        any // the user's behaviour, for the optional interfaces it may implement
	cfg          Config[S]
	durableState bool // each event is a whole state, see [NewState]

	state   S
	seq     uint64
	window  *dedupWindow // of remembered commands
	saving  bool         // a snapshot is being saved
	dropped uint64       // durableState only: states up to this one are deleted
	erased  uint64       // everything up to this event was deleted by an Effect
	kept    []uint64     // snapshots that are known to be stored, oldest first
	room    int          // the size of the last event: the next one is probably as large

	ignored   ignoredFields
	unchecked bool   // ignored comes from a snapshot that release 0.4 may have saved
	original  *Event // durableState only: the stored state, if it has fields that this release lacks

	positions positions  // of the feeds that have sent records
	unsaved   positions  // of records without events; not yet stored
	confirmed *confirmed // nil until the actor has stored such a position

	reminders tokens   // the current ones
	outdated  []string // tokens of reminders whose rows are yet to be removed
	removing  bool     // rows are being removed
	pruned    int      // how many there were when they were last compared with their store
}

// roomMax is the most room that an event gets before it is encoded.
const roomMax = 4096

// New returns an event-sourced actor for actor.SpawnTyped, a shard or a singleton. Call it
// in the factory, once for each start.
//
// The actor recovers first. Commands wait meanwhile, and during each write. Failures of the
// store are of type [*Error] and published as [Failed]:
//
//   - If a recovery fails, the start has failed: the actor stops, or tries again if it has
//     a backoff.
//   - If a write fails or is in doubt, the actor fails, and the sender of the command gets
//     an actor.Failure. The actor then restarts and recovers, even if its supervisor says
//     resume.
//   - If the actor was replaced as the owner of its id, it stops, whatever its supervisor
//     says.
//
// If the events of a command can't be encoded, can't be read back or are too large, the
// sender gets an actor.Failure and the actor goes on. Evolve gets each event as decoded
// from its stored form.
//
// The types of events must be registered in the system's registry, and with snapshots the
// type of the state too. If a type isn't registered, or cfg is invalid, the actor stops at
// its start even if it has a backoff, and its callers get the cause.
func New[S, C, E any](behaviour Behaviour[S, C, E], cfg Config[S]) actor.Receiver[C] {
	return &eventSourced[S, C, E]{behaviour: behaviour, hooks: behaviour, cfg: cfg}
}

// PreStart begins the recovery.
func (a *eventSourced[S, C, E]) PreStart(ctx *actor.Context) error {
	sys := ctx.System()
	if err := a.check(sys.Registry()); err != nil {
		ctx.Stop(ctx.Self()) // a retry can't fix a bug in the program
		return err
	}
	checkHooks[S, E](sys, a.hooks)
	actor.AwaitCall(ctx, a.recovery(sys), func(r recovered[S], err error) { a.recovered(ctx, r, err) })
	return nil
}

// check returns an error for a mistake that would make every start fail.
func (a *eventSourced[S, C, E]) check(reg *codec.Registry) error {
	if a.behaviour == nil {
		return fmt.Errorf("%w: no behaviour for %q", ErrInvalid, a.cfg.ID)
	}
	if err := a.cfg.Validate(); err != nil {
		return err
	}
	if _, asks := a.hooks.(Snapshotter[S, E]); asks && a.cfg.Snapshots == nil {
		return fmt.Errorf("%w: %T asks for snapshots; set Config.Snapshots for %q", ErrInvalid, a.hooks, a.cfg.ID)
	}
	if a.durableState {
		if err := a.cfg.checkWhole(); err != nil {
			return err
		}
	}
	return a.checkTypes(reg)
}

// checkTypes returns an error for a type that isn't registered. If E is an interface, its
// implementations are checked when they first appear.
func (a *eventSourced[S, C, E]) checkTypes(reg *codec.Registry) error {
	types := []reflect.Type{reflect.TypeFor[E]()}
	if _, asks := a.hooks.(Snapshotter[S, E]); asks || a.cfg.SnapshotEvery > 0 {
		types = append(types, reflect.TypeFor[S]())
	}
	for _, t := range types {
		if t.Kind() == reflect.Interface {
			continue
		}
		if err := a.cfg.Adapters.storable(reg, t); err != nil {
			return fmt.Errorf("%q can't be stored: %w", a.cfg.ID, err)
		}
	}
	return nil
}

func (a *eventSourced[S, C, E]) recovered(ctx *actor.Context, r recovered[S], err error) {
	if r.skipped > 0 || r.unread != nil {
		ctx.Log().Warn().Str("id", a.cfg.ID).Int("snapshots", r.skipped).Uint64("used", r.snapshot).AnErr("unreadable", r.unread).
			Msg("damaged or unreadable snapshots were passed over")
	}
	if err != nil {
		a.seq = r.seq
		a.fail(ctx, "recovery", fmt.Errorf("%w: %w", ErrRecovery, err))
		return
	}
	a.state, a.seq, a.window, a.reminders, a.positions = r.state, r.seq, r.window, r.reminders, r.positions
	a.ignored, a.unchecked, a.original, a.erased = r.ignored, r.unchecked, r.original, r.erase
	a.warnOfIgnored(ctx)
	logFields(ctx, a.cfg.ID, zerolog.InfoLevel, r.obsolete, obsoleteMessage)
	if r.snapshot > 0 {
		a.kept = []uint64{r.snapshot}
	}
	a.signal(ctx, RecoveryCompleted{Seq: r.seq, Snapshot: r.snapshot})
	if a.cfg.SnapshotEvery > 0 && r.seq-r.snapshot >= uint64(a.cfg.SnapshotEvery) {
		a.saveSnapshot(ctx) // the last due snapshot was never saved
	}
	if r.deletion > 1 && a.cfg.RecoverTo == 0 {
		a.eraseReminders(ctx, r.deletion, nil)
	}
}

// Receive lets the behaviour decide on a command and carries out the effect.
func (a *eventSourced[S, C, E]) Receive(ctx *actor.Context, command C) {
	id := a.identify(command)
	done, remembered := a.window.find(id)
	if step := relay.OwnStep(ctx); step != nil {
		log, at := step.Origin()
		// A new record with a repeated command is no duplicate of a record, from which a feed may infer that its topic is new.
		if duplicate := a.positions.includes(log, at) || step.IsConfirmed(); duplicate || remembered {
			if step.Confirm(duplicate); !duplicate {
				a.finishWithoutEvents(ctx, Effect[S, E]{})
			}
			return
		}
		if a.positions.includes(log+refusedSuffix, at) {
			ctx.Reply(actor.Failure{Err: errRefusedBefore})
			return
		}
	}
	if remembered {
		a.handleDuplicate(ctx, command, done)
		return
	}
	var e Effect[S, E]
	var decided bool
	if store := remind.Unwrap(a.cfg.Reminders); store == nil {
		e = a.behaviour.Decide(a.state, command)
	} else if e, decided = a.decideDelivery(ctx, store, command); !decided {
		return
	}
	checkReplies(ctx, e)
	switch {
	case e.verdict == stashed:
		_ = ctx.Stash() // if the stash is full, the command becomes a dead letter
	case e.verdict == unhandled:
		if ctx.Unhandled(); relay.StepOf(ctx.Sender()) != nil { // a feed needs an answer
			a.carryOut(ctx, id, Effects[S, E]{}.Refuse(fmt.Errorf("%w %T", errUnhandled, command)), nil)
		}
	case len(e.reminders) > 0:
		a.persistWithReminders(ctx, id, e)
	default:
		a.carryOut(ctx, id, e, nil)
	}
}

// carryOut stores the events of e and a change of the reminders' tokens, if there are any, and does the rest of e.
func (a *eventSourced[S, C, E]) carryOut(ctx *actor.Context, id CommandID, e Effect[S, E], changes tokens) {
	switch {
	case a.cfg.RecoverTo > 0 && (len(e.events) > 0 || e.deletes || len(changes) > 0):
		a.refuse(ctx, fmt.Errorf("%w: this actor shows the state after event %d and stores nothing; send the command to one without Config.RecoverTo", ErrInvalid, a.seq))
	case e.deletes:
		a.withAllPositions(ctx, func(all positions) { a.delete(ctx, id, e, all) })
	case len(e.events) > 0 || len(changes) > 0:
		a.persist(ctx, id, e, changes)
	case (a.cfg.VerifyOwner || relay.OwnStep(ctx) != nil) && a.cfg.RecoverTo == 0: // a replaced owner must not confirm a record
		a.verify(ctx, e)
	default:
		a.finish(ctx, e)
	}
}

// verify carries out e, which has no events, if the actor still owns its id.
func (a *eventSourced[S, C, E]) verify(ctx *actor.Context, e Effect[S, E]) {
	a.append(ctx, nil, func(err error) {
		switch {
		case err == nil:
			a.finishWithoutEvents(ctx, e)
			return
		case errors.Is(err, ErrInDoubt):
			err = fmt.Errorf("%w: %v", ErrUnavailable, err) // not in doubt: there was nothing to store
		}
		a.fail(ctx, "verify", err)
	})
}

// commandWrite is what one command stores, and what takes effect once the store has confirmed it.
type commandWrite[S, E any] struct {
	effect   Effect[S, E]
	stored   []Event   // the append, including the events named HandledName
	events   []E       // as Evolve has got them
	next     S         // the state after events
	position positions // of the command's record in a feed, or nil; all positions for a deletion
	tokens   tokens    // the change of reminders
	outcome  *outcome  // nil unless the command is remembered

	outcomeAt int // where outcome belongs in stored
}

// persist stores the events of e. It applies them to the state first, so that an event on
// which Evolve fails is never stored.
func (a *eventSourced[S, C, E]) persist(ctx *actor.Context, id CommandID, e Effect[S, E], changes tokens) {
	w := &commandWrite[S, E]{effect: e, position: a.feedPosition(ctx), tokens: changes}
	var err error
	if w.stored, w.events, err = a.encode(ctx, e); err == nil && a.readsTail() {
		err = a.addCheckpoint(ctx, w)
	} else if err == nil && (len(changes) > 0 || w.position != nil) {
		if len(changes) > 0 {
			w.stored = a.insertHandled(ctx, w.stored, 0, changes.record())
		}
		if w.position != nil {
			w.stored = a.insertHandled(ctx, w.stored, 0, w.position.record())
		}
		err = CheckAppend(a.cfg.ID, w.stored)
	}
	if err == nil {
		err = id.check(len(w.stored))
	}
	if err != nil {
		a.refuse(ctx, err)
		return
	}
	if w.next, err = a.evolved(w.events); err == nil && id.Key != "" {
		if err = a.remember(ctx, id, w, a.seq+uint64(len(w.stored))+1); err == nil {
			w.stored = a.insertHandled(ctx, w.stored, w.outcomeAt, *w.outcome)
		}
	}
	if err != nil {
		a.fail(ctx, "persist", err)
		return
	}
	a.append(ctx, w.stored, func(err error) { a.persisted(ctx, w, err) })
}

// insertHandled puts the event that stores o before the event with an index, so that the command's last event stays the last one.
func (a *eventSourced[S, C, E]) insertHandled(ctx *actor.Context, events []Event, at int, o outcome) []Event {
	events = slices.Insert(events, at, Event{Name: HandledName, Time: ctx.Now(), Payload: o.append(nil)})
	for i := at; i < len(events); i++ {
		events[i].Seq = a.seq + uint64(i) + 1
	}
	return events
}

// persisted handles the result of the append of w.
func (a *eventSourced[S, C, E]) persisted(ctx *actor.Context, w *commandWrite[S, E], err error) {
	if err != nil {
		a.fail(ctx, "persist", err)
		return
	}
	before := a.seq
	a.apply(w)
	a.inspectWritten(ctx.System(), w.stored)
	if len(w.tokens) > 0 {
		a.remindersStored(ctx, w.tokens)
	}
	if !a.saving && a.snapshotDue(before, w.events) {
		a.saveSnapshot(ctx)
	}
	a.dropStale(ctx, before)
	if a.cfg.Publish && len(w.events) > 0 {
		ctx.System().Publish(Stored[E]{a.cfg.ID, a.seq, w.events})
	}
	a.finish(ctx, w.effect)
}

// apply lets a confirmed write take effect.
func (a *eventSourced[S, C, E]) apply(w *commandWrite[S, E]) {
	a.state, a.seq = w.next, w.stored[len(w.stored)-1].Seq
	if w.position != nil {
		a.positions = a.positions.merge(w.position)
	}
	if w.outcome != nil {
		a.window.add(*w.outcome)
	}
}

// evolved returns the state after events. Evolve may have changed the old state in place
// before it panicked, so an error ends the incarnation.
func (a *eventSourced[S, C, E]) evolved(events []E) (next S, err error) {
	next = a.state
	err = guard("evolve", func() {
		for _, event := range events {
			next = a.behaviour.Evolve(next, event)
		}
	})
	return next, err
}

// guard returns a panic of f as an error.
func guard(what string, f func()) (err error) {
	defer contain.Panic(func(p *actor.PanicError) { err = fmt.Errorf("%s: %w", what, p) })
	f()
	return nil
}

// encode returns events as they are stored, and as a recovery will read them. An event that
// can't be read back, or that no store accepts, is an error.
func (a *eventSourced[S, C, E]) encode(ctx *actor.Context, e Effect[S, E]) ([]Event, []E, error) {
	sys := ctx.System()
	tagger, _ := a.hooks.(Tagger[E])
	now := ctx.Now()
	rewriter, _ := a.hooks.(fields.Rewriter)
	layouts := &countsOf(sys).layouts
	stored, read := make([]Event, len(e.events)), make([]E, 0, len(e.events))
	for i, event := range e.events {
		name, payload, err := a.cfg.Adapters.appendTo(make([]byte, 0, a.room+fields.MarkSize), sys.Scope(), event)
		if err != nil {
			return nil, nil, fmt.Errorf("encode event: %w", err)
		}
		if a.room = min(len(payload), roomMax); rewriter != nil {
			payload = rewriter.RewritePayload(payload)
		}
		if a.original != nil {
			if payload, err = a.keepUnknown(ctx, name, payload); err != nil {
				return nil, nil, err
			}
		}
		payload = layouts.Mark(sys.Registry(), name, payload, PayloadMax)
		stored[i] = Event{Seq: a.seq + uint64(i) + 1, Name: name, Payload: payload, Time: now, Tags: e.tags}
		before := len(read)
		if read, err = a.readEvents(sys, read, stored[i]); err != nil {
			return nil, nil, fmt.Errorf("it could not be read again, so it isn't stored: %w", err)
		}
		if len(read) == before {
			return nil, nil, fmt.Errorf("%w: event %T isn't stored: the adapter for %s would drop it when it is read", ErrInvalid, event, name)
		}
		for _, event := range read[before:] { // a stored event has the tags of all that it becomes
			if tagger != nil {
				stored[i].Tags = union(stored[i].Tags, tagger.Tags(event))
			}
		}
	}
	if a.cfg.StoreTraces {
		addTrace(stored, ctx.Trace())
	}
	return stored, read, CheckAppend(a.cfg.ID, stored)
}

// refuse answers a command whose events can't be stored. The store was given nothing and
// the state hasn't changed, so the actor goes on.
func (a *eventSourced[S, C, E]) refuse(ctx *actor.Context, cause error) {
	err := &Error{ID: a.cfg.ID, Step: "persist", Seq: a.seq, Err: cause}
	if ctx.Sender().IsZero() {
		ctx.Log().Warn().Str("id", a.cfg.ID).Err(err).Msg("command refused; nobody waits for its answer")
		return
	}
	if record := relay.OwnStep(ctx); record != nil && errors.Is(cause, codec.ErrUnregistered) {
		record.Fail(err) // the program is at fault, not the record
		return
	}
	askoutcome.Release(ctx)
	a.finishWithoutEvents(ctx, Effects[S, E]{}.Refuse(err))
}

// finish carries out the rest of the effect after its events.
func (a *eventSourced[S, C, E]) finish(ctx *actor.Context, e Effect[S, E]) {
	for _, after := range e.then {
		switch {
		case after.run != nil:
			after.run(ctx, a.state)
		case !ctx.Sender().IsZero():
			ctx.Reply(after.reply(a.state, Position{a.cfg.ID, a.seq}))
		}
	}
	if step := relay.OwnStep(ctx); step != nil {
		step.Confirm(false) // a record needs no reply
	}
	if e.unstash {
		ctx.UnstashAll()
	}
	if e.stop {
		ctx.Stop(ctx.Self())
	}
}

// fail ends this incarnation because of an error of the store.
func (a *eventSourced[S, C, E]) fail(ctx *actor.Context, step string, cause error) {
	err := &Error{ID: a.cfg.ID, Step: step, Seq: a.seq, Err: cause}
	if (step == "persist" || step == "verify") && !ctx.Sender().IsZero() {
		if record := relay.OwnStep(ctx); record != nil {
			record.Fail(err)
		} else {
			askoutcome.Release(ctx) // the store's error says whether the command had an effect
			ctx.Reply(actor.Failure{Err: err})
		}
	}
	countsOf(ctx.System()).failures.Add(1)
	ctx.System().Publish(Failed{ID: a.cfg.ID, Ref: ctx.Self(), Err: err})
	switch {
	case errors.Is(cause, ErrFenced):
		// Fences never go back: a new start would fail as well.
		Fenced(ctx.System()).Add(1)
		ctx.Log().Error().Str("id", a.cfg.ID).Stringer("epoch", a.cfg.Epoch).Err(err).Msg("replaced as owner, stopping")
		// The stop is sent before the failure, so the actor stops whatever the supervisor
		// decides. The supervisor still learns of the failure, and can wait before it
		// starts another actor.
		ctx.Stop(ctx.Self())
		ctx.Fail(err)
	case step == "recovery":
		ctx.Fail(&actor.StartError{Path: ctx.Self().Path(), Err: err})
	default:
		ctx.Fail(err)
	}
}

// signal passes sig to the behaviour, if it is a [Signaler].
func (a *eventSourced[S, C, E]) signal(ctx *actor.Context, sig any) bool {
	s, ok := a.hooks.(Signaler[S])
	if ok {
		s.Signal(ctx, a.state, sig)
	}
	return ok
}

// Behaviour returns the user's behaviour, for tools that name the actor after it.
func (a *eventSourced[S, C, E]) Behaviour() any { return a.hooks }

// Signal passes the signals of the runtime to the behaviour.
func (a *eventSourced[S, C, E]) Signal(ctx *actor.Context, sig any) {
	if !a.signal(ctx, sig) {
		ctx.Unhandled()
	}
}
