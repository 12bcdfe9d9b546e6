package persistence

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence/internal/remind"
)

// The journal and the store of reminders share no transaction, so the journal decides which reminders exist.
// An effect first adds its reminders to the store, each under a new token and beside the one that it replaces.
// Then it appends the tokens together with its events. A delivery whose token isn't current never reaches Decide.
// So a crash, a write in doubt or a fenced writer leaves at worst a row that is dropped when it is due.

// Reminders is the value of [Config].Reminders. The method Of of a reminder.Service returns it.
type Reminders = remind.Handle

// Reminder is a message from an entity to itself in the future; see [Effect.Remind]. Its fields have the
// limits of those of reminder.Reminder.
type Reminder struct {
	// Name tells the reminders of an entity apart.
	Name string
	// At is when the reminder is due. Default: the time of the command, plus After.
	At time.Time
	// After is the time from the command until the reminder is due, in place of At.
	After time.Duration
	// Every is the time between two repetitions. Default 0: none.
	Every time.Duration
	// Cron repeats the reminder by the calendar, in the time zone Zone.
	Cron, Zone string
	// Value comes with each delivery. Its type must be registered. Default nil.
	Value any
}

type reminderChange struct {
	Reminder
	cancels bool
}

// Limits of the reminders of one effect and of one entity.
const (
	reminderChangesMax = 100
	remindersMax       = 10_000
)

// Remind sets a reminder together with the events of the effect: it is delivered if and only if they are
// stored. It replaces the reminder that an earlier effect has set under the same name. The actor needs
// [Config].Reminders. An effect may set and cancel up to 100 reminders, and an actor may have 10,000.
//
// Decide gets a message that embeds a reminder.Delivery, and answers with reminder.Done. A reminder that doesn't
// repeat ends with the events that its delivery leads to, so Decide never gets it again after those.
//
//	return w.Persist(Sent{}).Remind(persistence.Reminder{Name: "overdue", After: 14 * 24 * time.Hour})
func (e Effect[S, E]) Remind(r Reminder) Effect[S, E] { return e.change(reminderChange{Reminder: r}) }

// CancelReminder cancels a reminder of [Effect.Remind] together with the events of the effect. Once they are
// stored, Decide doesn't get the reminder, even if its delivery has begun. [Effects.Delete] cancels all.
func (e Effect[S, E]) CancelReminder(name string) Effect[S, E] {
	return e.change(reminderChange{Reminder: Reminder{Name: name}, cancels: true})
}

// change returns e with c in place of an earlier change of the same reminder.
func (e Effect[S, E]) change(c reminderChange) Effect[S, E] {
	others := slices.DeleteFunc(slices.Clone(e.reminders), func(earlier reminderChange) bool { return earlier.Name == c.Name })
	e.reminders = append(others, c)
	return e
}

// Reminders returns the reminders that the effect sets, and the names of those that it cancels.
func (e Effect[S, E]) Reminders() (set []Reminder, cancelled []string) {
	for _, c := range e.reminders {
		if c.cancels {
			cancelled = append(cancelled, c.Name)
		} else {
			set = append(set, c.Reminder)
		}
	}
	return set, cancelled
}

// tokens has the tokens of reminders by their names. In a change, the empty token cancels a reminder.
type tokens map[string]string

// record returns the stored form of t: an outcome without a key, in an event or a snapshot. Releases that don't
// know such outcomes read them and ignore them.
func (t tokens) record() (o outcome) {
	for _, name := range slices.Sorted(maps.Keys(t)) {
		o.answers = append(o.answers, answer{name, []byte(t[name])})
	}
	return o
}

// apply changes t by the result of record, and returns t.
func (t tokens) apply(record outcome) tokens {
	for _, a := range record.answers {
		if t == nil {
			t = tokens{}
		}
		if t[a.name] = string(a.payload); len(a.payload) == 0 {
			delete(t, a.name)
		}
	}
	return t
}

// adoptReminders takes the reminders up to a snapshot from their store, because the snapshot lacks them: a
// program without Config.Reminders has saved it. A reminder too many is better than one too few.
func (a *eventSourced[S, C, E]) adoptReminders(ctx context.Context, r *recovered[S]) error {
	store := remind.Unwrap(a.cfg.Reminders)
	if store == nil {
		return nil
	}
	rows, err := store.Rows(ctx)
	slices.SortStableFunc(rows, func(x, y remind.Row) int { return cmp.Compare(x.Seq, y.Seq) })
	r.reminders = tokens{}
	for _, row := range rows {
		if row.Seq <= r.snapshot {
			r.reminders[row.Name] = row.Token
		}
	}
	return err
}

// decideDelivery is Decide for an actor with reminders. It returns false if it has dealt with the command.
func (a *eventSourced[S, C, E]) decideDelivery(ctx *actor.Context, store remind.Store, command C) (Effect[S, E], bool) {
	row, delivered := store.Delivered(command)
	if delivered && a.reminders[row.Name] != row.Token {
		// A former owner doesn't know the reminders of its successor, so it must not drop them.
		a.verify(ctx, Effect[S, E]{}.Then(func(ctx *actor.Context, _ S) {
			ctx.Reply(store.Confirmation())
			if !row.Once {
				a.removeRows(ctx, []string{row.Token})
			}
		}))
		return Effect[S, E]{}, false
	}
	e := a.behaviour.Decide(a.state, command)
	changes := slices.ContainsFunc(e.reminders, func(c reminderChange) bool { return c.Name == row.Name })
	if delivered && row.Once && len(e.events) > 0 && !changes {
		e = e.CancelReminder(row.Name)
	}
	return e, true
}

// persistWithReminders adds the reminders of e to their store, and then persists e with their tokens.
func (a *eventSourced[S, C, E]) persistWithReminders(ctx *actor.Context, id CommandID, e Effect[S, E]) {
	store, sys, seq := remind.Unwrap(a.cfg.Reminders), ctx.System(), a.seq+1
	set, cancelled := e.Reminders()
	if err := a.checkReminders(e, len(set)); err != nil {
		a.refuse(ctx, err)
		return
	}
	changes := tokens{}
	for _, name := range cancelled {
		if a.reminders[name] != "" && !e.deletes {
			changes[name] = ""
		}
	}
	if e.reminders = nil; len(set) == 0 {
		a.carryOut(ctx, id, e, changes)
		return
	}
	var known tokens // those to look for in the store; a reminder that was confirmed without events leaves its token
	if len(a.reminders) >= min(max(64, 2*a.pruned), remindersMax) {
		known = maps.Clone(a.reminders)
	}
	actor.Await(ctx, func(c context.Context) (tokens, error) {
		return attempt(c, sys, a.cfg.writeTimeout(), func(l *idleTimeout) (tokens, error) { return addRows(l, store, seq, set, known) })
	}, func(added tokens, err error) {
		maps.Copy(changes, added)
		if known != nil && err == nil {
			if a.pruned = len(known.apply(changes.record())); a.pruned > remindersMax {
				err = fmt.Errorf("%w: the actor has %d reminders, which is the limit; cancel some", ErrInvalid, remindersMax)
			}
		}
		if err != nil && !errors.Is(err, ErrInvalid) {
			err = fmt.Errorf("%w: the store of reminders: %v", ErrUnavailable, err) // not in doubt: no event was written
		}
		if err != nil {
			a.refuse(ctx, err)
			return
		}
		a.carryOut(ctx, id, e, changes)
	})
}

func (a *eventSourced[S, C, E]) checkReminders(e Effect[S, E], sets int) error {
	switch {
	case remind.Unwrap(a.cfg.Reminders) == nil:
		return fmt.Errorf("%w: the effect changes a reminder; set Config.Reminders to the result of the method Of of a reminder.Service", ErrInvalid)
	case len(e.reminders) > reminderChangesMax+1: // one may be the reminder that is being delivered
		return fmt.Errorf("%w: the effect changes %d reminders, at most %d are allowed", ErrInvalid, len(e.reminders), reminderChangesMax)
	case sets > 0 && (e.deletes || a.cfg.RecoverTo > 0):
		return fmt.Errorf("%w: neither a deletion nor an actor with Config.RecoverTo can set a reminder", ErrInvalid)
	}
	return nil
}

// addRows stores reminders, and returns the change of tokens. The change also cancels those of known that have
// no row any more.
func addRows(l *idleTimeout, store remind.Store, seq uint64, set []Reminder, known tokens) (changes tokens, err error) {
	changes = tokens{}
	if known != nil {
		rows, err := store.Rows(l)
		if err != nil {
			return nil, err
		}
		for name := range known { //det:ok it fills a map
			changes[name] = ""
		}
		for _, row := range rows {
			if known[row.Name] == row.Token {
				delete(changes, row.Name)
			}
		}
	}
	for _, r := range set {
		l.progress()
		if changes[r.Name], err = store.Add(l, seq, remind.Reminder(r)); err != nil {
			return nil, err
		}
	}
	return changes, nil
}

// remindersStored lets a change of tokens take effect.
func (a *eventSourced[S, C, E]) remindersStored(ctx *actor.Context, changes tokens) {
	var outdated []string
	for _, name := range slices.Sorted(maps.Keys(changes)) {
		if token := a.reminders[name]; token != "" {
			outdated = append(outdated, token)
		}
	}
	a.reminders = a.reminders.apply(changes.record())
	a.removeRows(ctx, outdated)
}

// eraseReminders removes the reminders that effects before a deletion have set, because their values are data of the
// actor. Messages wait until then is called; if then is nil, the removal runs in the background.
func (a *eventSourced[S, C, E]) eraseReminders(ctx *actor.Context, deletion uint64, then func()) {
	store, sys := remind.Unwrap(a.cfg.Reminders), ctx.System()
	remove := func(c context.Context) (any, error) {
		return attempt(c, sys, a.cfg.writeTimeout(), func(l *idleTimeout) (any, error) {
			rows, err := store.Rows(l)
			for i := 0; i < len(rows) && err == nil; i++ {
				if l.progress(); rows[i].Seq <= deletion {
					err = store.Remove(l, rows[i].Token)
				}
			}
			return nil, err
		})
	}
	report := func(_ any, err error) {
		if err != nil {
			ctx.Log().Warn().Str("id", a.cfg.ID).Err(err).Msg("reminders of deleted data not removed; they go at the next recovery, or when they are due")
		}
	}
	switch {
	case store != nil && then != nil:
		actor.Await(ctx, remove, func(_ any, err error) { report(nil, err); then() })
	case store != nil:
		actor.Go(ctx, remove, report)
	case then != nil:
		then()
	}
}

// outdatedMax is how many outdated reminders may wait for their removal. Further rows are dropped when they are due.
const outdatedMax = 4096

// removeRows removes reminders that aren't current, in the background. One removal runs at a time, so a slow
// store doesn't cost a goroutine for each command.
func (a *eventSourced[S, C, E]) removeRows(ctx *actor.Context, outdated []string) {
	store, sys := remind.Unwrap(a.cfg.Reminders), ctx.System()
	if store == nil || len(outdated) == 0 {
		return
	}
	if a.removing {
		a.outdated = append(a.outdated, outdated[:min(len(outdated), outdatedMax-len(a.outdated))]...)
		return
	}
	a.removing = true
	actor.Go(ctx, func(c context.Context) (any, error) {
		return attempt(c, sys, a.cfg.writeTimeout(), func(l *idleTimeout) (_ any, err error) {
			for i := 0; i < len(outdated) && err == nil; i++ {
				l.progress()
				err = store.Remove(l, outdated[i])
			}
			return nil, err
		})
	}, func(_ any, err error) {
		if err != nil {
			ctx.Log().Debug().Str("id", a.cfg.ID).Err(err).Msg("outdated reminder not removed; it is dropped when it is due")
		}
		next := a.outdated
		a.removing, a.outdated = false, nil
		a.removeRows(ctx, next)
	})
}
