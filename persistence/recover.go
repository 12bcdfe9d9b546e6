package persistence

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"reflect"
	"runtime/debug"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence/internal/fields"
	"github.com/troupe-go/troupe/persistence/internal/initial"
	"github.com/troupe-go/troupe/persistence/internal/prefetch"
)

type recovered[S any] struct {
	state    S
	seq      uint64
	pending  uint64       // the claim has found events up to this one, which are yet to be read
	snapshot uint64       // the snapshot's event number; 0 without one
	skipped  int          // damaged snapshots that were passed over
	unread   error        // why the newest intact snapshot can't be read
	replayed uint64       // events read after the snapshot
	window   *dedupWindow // of remembered commands
	evolving string       // the name of the stored event that Evolve is applied to
	erase    uint64       // what is stored up to this event should have been deleted
	deletion uint64       // the number of the last deletion that was replayed

	ignored   ignoredFields
	unchecked bool          // see eventSourced
	original  *Event        // see eventSourced
	obsolete  []fields.Path // the unknown fields that aren't preserved

	reminders tokens
	positions positions
}

// recovery waits for a permit and then recovers on a goroutine of the executor. It is work
// for actor.AwaitCall.
func (a *eventSourced[S, C, E]) recovery(sys *actor.System) func(context.Context, func(recovered[S], error)) {
	return func(c context.Context, done func(recovered[S], error)) {
		began, all := sys.Clock().Now(), countsOf(sys)
		permits, over := a.cfg.Permits, func() {}
		var reading *Permits
		if permits == nil {
			var shared *sharedPermits
			shared, over = all.permits.take(a.cfg.Journal)
			permits, reading = shared.begin, shared.read
		}
		all.waiting.Add(1)
		permits.acquire(func() {
			all.waiting.Add(-1)
			all.running.Add(1)
			sys.Executor().Go(func() {
				r, err := a.recover(c, sys, began, reading)
				permits.release()
				over()
				all.running.Add(-1)
				done(r, err)
			})
		})
	}
}

// recover rebuilds the state: it shuts out older owners, loads the newest intact snapshot and replays the events after it. Unless
// reading is nil, an actor with events takes one of those permits before it reads. recover runs outside the actor's turns,
// which wait for it, and reads only those fields of the actor that never change.
func (a *eventSourced[S, C, E]) recover(ctx context.Context, sys *actor.System, began time.Time, reading *Permits) (r recovered[S], err error) {
	if err := ctx.Err(); err != nil { // the actor stopped while this waited for its permit
		return r, err
	}
	if !a.cfg.partial() {
		ctx = prefetch.With(ctx, &prefetch.Request{Snapshot: a.cfg.Snapshots != nil, LastOnly: a.durableState, WithPrevious: a.durableState})
	}
	r, err = attempt(ctx, sys, a.cfg.recoveryTimeout(), func(l *idleTimeout) (recovered[S], error) {
		highest, err := a.claim(l)
		if err != nil || reading != nil && highest > 0 {
			return recovered[S]{pending: highest}, err
		}
		return a.rebuild(l, sys, highest)
	})
	if err == nil && r.pending > 0 {
		r, err = a.rebuildWhenPermitted(ctx, sys, r.pending, reading)
	}
	if err == nil {
		all := countsOf(sys)
		all.recoveries.Add(1)
		all.replayed.Add(r.replayed)
		all.recovering.Add(int64(sys.Clock().Now().Sub(began)))
	}
	return r, err
}

// claim shuts out older owners if the actor will write, and returns the last event to recover.
func (a *eventSourced[S, C, E]) claim(l *idleTimeout) (highest uint64, err error) {
	if a.cfg.RecoverTo > 0 {
		return a.cfg.RecoverTo, nil
	}
	defer l.progress()
	return a.cfg.Journal.Claim(l, a.cfg.ID, a.cfg.Epoch)
}

// rebuildWhenPermitted waits for a permit, which doesn't count towards the recovery's timeout, and then rebuilds the state.
func (a *eventSourced[S, C, E]) rebuildWhenPermitted(ctx context.Context, sys *actor.System, highest uint64, p *Permits) (recovered[S], error) {
	var granted actor.Latch
	if p.acquire(func() { granted.Open() }); !granted.IsOpen() {
		all := countsOf(sys)
		all.running.Add(-1)
		all.waiting.Add(1)
		sys.Executor().Wait(&granted)
		all.waiting.Add(-1)
		all.running.Add(1)
	}
	defer p.release()
	if err := ctx.Err(); err != nil {
		return recovered[S]{}, err
	}
	return attempt(ctx, sys, a.cfg.recoveryTimeout(), func(l *idleTimeout) (recovered[S], error) { return a.rebuild(l, sys, highest) })
}

// rebuild reads the state after the event highest, and completes an erasure.
func (a *eventSourced[S, C, E]) rebuild(l *idleTimeout, sys *actor.System, highest uint64) (r recovered[S], err error) {
	if a.cfg.SkipRecovery {
		err = a.skipRecovery(l, highest, &r)
	} else {
		err = a.restore(l, sys, highest, &r)
	}
	if err == nil {
		err = a.completeErasure(l, &r)
	}
	return r, err
}

// restore puts the state after the event highest into r.
func (a *eventSourced[S, C, E]) restore(l *idleTimeout, sys *actor.System, highest uint64, r *recovered[S]) error {
	if err := a.loadSnapshot(l, sys, highest, r); err != nil || r.seq == highest {
		return err
	}
	l.progress()
	if !a.durableState {
		return a.replay(l, sys, a.cfg.Journal.Replay(l, a.cfg.ID, r.seq+1, highest), highest, r)
	}
	tail, err := a.lastState(l, highest, r)
	if err != nil {
		return err
	}
	return a.replay(l, sys, tail, highest, r)
}

func (a *eventSourced[S, C, E]) firstState() S { return initial.State[S](a.hooks) }

// loadSnapshot puts the newest snapshot into r, or the initial state if there is none.
func (a *eventSourced[S, C, E]) loadSnapshot(l *idleTimeout, sys *actor.System, highest uint64, r *recovered[S]) error {
	r.state, r.window = a.firstState(), newDedupWindow(a.cfg.RememberCommands)
	if a.cfg.Snapshots == nil {
		return nil
	}
	for to := cmp.Or(a.cfg.RecoverTo, SeqMax); to > 0; {
		snap, err := a.cfg.Snapshots.LoadSnapshot(l, a.cfg.ID, to)
		if err != nil && !errors.Is(err, ErrCorrupt) {
			return err
		}
		if err != nil {
			r.unread = cmp.Or(r.unread, err)
		}
		r.skipped += snap.Skipped
		if err != nil || snap.Seq == 0 {
			return nil
		}
		if snap.Seq > highest {
			// Continuing from the journal would give new events the numbers of events that
			// the snapshot contains.
			return fmt.Errorf("%w: snapshot of event %d is ahead of the journal, which ends at %d: "+
				"restore the journal, or delete the snapshots after %d to accept the loss", ErrCorrupt, snap.Seq, highest, highest)
		}
		read, err := a.readSnapshot(sys, snap)
		if err == nil {
			for _, o := range read.outcomes {
				r.note(o)
			}
			r.state, r.seq, r.snapshot = read.state, snap.Seq, snap.Seq
			r.ignored, r.unchecked, r.obsolete = read.ignored, read.unchecked, read.obsolete
			if n := len(read.outcomes); n == 0 || read.outcomes[n-1].id.Key != "" {
				return a.adoptReminders(l, r)
			}
			return nil
		}
		r.unread = cmp.Or(r.unread, err)
		r.skipped++
		to = snap.Seq - 1
		l.progress()
	}
	return nil
}

type snapshotContent[S any] struct {
	state     S
	outcomes  []outcome
	ignored   ignoredFields
	unchecked bool          // see eventSourced
	obsolete  []fields.Path // see recovered
}

// readSnapshot decodes a snapshot. It returns an error if the state lacks the effect of fields that this release knows.
func (a *eventSourced[S, C, E]) readSnapshot(sys *actor.System, snap Snapshot) (read snapshotContent[S], err error) {
	snap, read.outcomes, err = unwrap(snap)
	if read.ignored, read.outcomes = cutIgnored(read.outcomes); err == nil {
		read.ignored, err = a.stillIgnored(sys, read.ignored)
	}
	var value any
	if err == nil {
		value, err = a.cfg.Adapters.decodeOne(sys.Scope(), snap.Name, snap.Payload)
	}
	if err != nil {
		return read, fmt.Errorf("snapshot of event %d: %w", snap.Seq, err)
	}
	var ok bool
	if read.state, ok = value.(S); !ok {
		return read, fmt.Errorf("snapshot of event %d is a %T, not a %v", snap.Seq, value, reflect.TypeFor[S]())
	}
	if layouts := &countsOf(sys).layouts; a.preserves(sys, layouts, snap.Name, snap.Payload) {
		read.ignored = layouts.Unknown(sys.Registry(), read.ignored, snap.Name, snap.Payload)
	} else {
		read.unchecked, read.obsolete = len(read.ignored) > 0, layouts.Unknown(sys.Registry(), nil, snap.Name, snap.Payload)
	}
	return read, nil
}

// tellEvery is how often a long recovery logs how far it has got.
const tellEvery = 10 * time.Second

// replay applies history, which has the events after r.seq and up to highest, to r.
func (a *eventSourced[S, C, E]) replay(l *idleTimeout, sys *actor.System, history iter.Seq2[Event, error], highest uint64,
	r *recovered[S]) (err error) {
	defer func() {
		if r.evolving != "" { // Evolve has panicked
			v := recover()
			err = fmt.Errorf("event %d (%s): evolve: %w", r.seq+1, r.evolving, &actor.PanicError{Value: v, Stack: debug.Stack()})
		}
	}()
	var events []E // what a stored event means; reused for the next one
	told, layouts := l.progress(), &countsOf(sys).layouts
	for stored, err := range history {
		if err != nil {
			return err
		}
		if stored.Seq != r.seq+1 && stored.Name != DeletedName {
			return a.missing(r, stored.Seq)
		}
		events = events[:0]
		switch stored.Name {
		case DeletedName:
			a.reset(r, stored.Seq)
		case HandledName:
			err = r.remember(stored)
		default:
			if events, err = a.readEvents(sys, events, stored); err == nil {
				a.inspect(sys, layouts, r, stored)
			}
		}
		if err != nil {
			return err
		}
		if err := l.Err(); err != nil { // abandoned by attempt
			return err
		}
		r.evolving = stored.Name
		for _, event := range events {
			r.state = a.behaviour.Evolve(r.state, event)
		}
		r.evolving, r.seq = "", stored.Seq
		r.replayed++
		if now := l.progress(); now.Sub(told) >= tellEvery {
			told = now
			sys.Log().Info().Str("id", a.cfg.ID).Uint64("event", r.seq).Uint64("last", highest).Msg("still recovering")
		}
	}
	if r.seq != highest && a.cfg.RecoverTo > 0 {
		return fmt.Errorf("%w: Config.RecoverTo is %d, but event %d isn't in the journal: it was deleted, or isn't stored yet", ErrInvalid, highest, r.seq+1)
	}
	if r.seq != highest {
		return a.missing(r, highest+1)
	}
	return nil
}

// remember adds the command that a stored event remembers.
func (r *recovered[S]) remember(stored Event) error {
	o, err := decodeOutcome(stored.Payload)
	if err != nil {
		return fmt.Errorf("event %d (%s): %w", stored.Seq, stored.Name, err)
	}
	r.note(o)
	return nil
}

// note adds a remembered command, positions of feeds, or a change of the reminders.
func (r *recovered[S]) note(o outcome) {
	if o.id.Key == positionsKey {
		r.positions, r.erase = r.positions.merge(readPositions(o)), max(r.erase, o.id.Number)
		return
	}
	if o.id.Key == erasedKey {
		r.window.setErased(o)
		return
	}
	if o.id.Key == "" {
		r.reminders = r.reminders.apply(o)
	}
	r.window.add(o)
}

// readEvents appends what a stored event means today to events.
func (a *eventSourced[S, C, E]) readEvents(sys *actor.System, events []E, stored Event) ([]E, error) {
	adapters, scope := a.cfg.Adapters, sys.Scope()
	if a.durableState || !adapters.reads(stored.Name) {
		value, err := adapters.decodeOne(scope, stored.Name, stored.Payload)
		if err != nil {
			return events, fmt.Errorf("event %d: %w", stored.Seq, err)
		}
		return a.appendEvent(events, stored, value)
	}
	values, err := adapters.decode(scope, stored.Name, stored.Payload)
	if err != nil {
		return events, fmt.Errorf("event %d: %w", stored.Seq, err)
	}
	for _, value := range values {
		if events, err = a.appendEvent(events, stored, value); err != nil {
			return events, err
		}
	}
	return events, nil
}

func (a *eventSourced[S, C, E]) appendEvent(events []E, stored Event, value any) ([]E, error) {
	event, ok := value.(E)
	if !ok {
		return events, fmt.Errorf("event %d (%s) is a %T, which is no event of %T", stored.Seq, stored.Name, value, a.behaviour)
	}
	return append(events, event), nil
}

func (a *eventSourced[S, C, E]) missing(r *recovered[S], next uint64) error {
	why := ""
	if r.seq == 0 || r.skipped > 0 {
		why = "; they were deleted, and no sound snapshot contains them"
	}
	err := fmt.Errorf("%w: events %d to %d are not in the journal%s", ErrCorrupt, r.seq+1, next-1, why)
	if r.unread != nil {
		err = fmt.Errorf("%w; %w: register the type that it has, or its old name with codec.Alias, so that it can be read", err, r.unread)
	}
	return err
}
