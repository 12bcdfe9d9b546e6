package persistence

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence/internal/remind"
)

// The journal and the store of reminders share no transaction, so the journal decides which reminders exist.
// An effect first adds its reminders to the store, each under a new token and beside the one that it replaces.
// Then it appends the tokens together with its events. A delivery whose token isn't current never reaches Decide.
// So a crash, a write in doubt or a fenced writer leaves at worst a row that is dropped when it is due.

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
		if len(a.payload) == 0 {
			delete(t, a.name)
		} else {
			t[a.name] = string(a.payload)
		}
	}
	return t
}

// tokensUpTo takes the reminders up to a snapshot from their store, because the snapshot lacks them: a
// program without Config.Reminders has saved it. A reminder too many is better than one too few.
func tokensUpTo(ctx context.Context, store remind.Store, snapshot uint64) (tokens, error) {
	rows, err := store.Rows(ctx)
	slices.SortStableFunc(rows, func(x, y remind.Row) int { return cmp.Compare(x.Seq, y.Seq) })
	found := tokens{}
	for _, row := range rows {
		if row.Seq <= snapshot {
			found[row.Name] = row.Token
		}
	}
	return found, err
}

// reminderSet is the part of an [entity] that knows its current reminders, and keeps their store in step.
type reminderSet struct {
	store    *storage
	current  tokens
	outdated []string // tokens of reminders whose rows are yet to be removed
	removing bool     // rows are being removed
	pruned   int      // how many reminders there were when they were last compared with their store
}

// delivered reports whether a command is the delivery of a reminder that an effect has set.
func (r *reminderSet) delivered(command any) (remind.Row, bool) {
	if rows := r.store.reminderStore(); rows != nil {
		return rows.Delivered(command)
	}
	return remind.Row{}, false
}

func (r *reminderSet) isCurrent(row remind.Row) bool { return r.current[row.Name] == row.Token }

// drop confirms the delivery of a reminder that isn't current, and ends its repetitions.
func (r *reminderSet) drop(ctx *actor.Context, row remind.Row) {
	ctx.Reply(r.store.reminderStore().Confirmation())
	if !row.Once {
		r.removeRows(ctx, []string{row.Token})
	}
}

// prepare adds the reminders that p sets to their store, and calls then with the change of tokens for the append that
// begins at seq. Messages wait meanwhile.
func (r *reminderSet) prepare(ctx *actor.Context, p *plan, seq uint64, then func(tokens, error)) {
	set, cancelled := p.reminderChanges()
	if err := r.check(p, len(set)); err != nil {
		then(nil, err)
		return
	}
	changes := tokens{}
	for _, name := range cancelled {
		if r.current[name] != "" && !p.deletes {
			changes[name] = ""
		}
	}
	if len(set) == 0 {
		then(changes, nil)
		return
	}
	var known tokens // those to look for in the store; a reminder that was confirmed without events leaves its token
	if len(r.current) >= min(max(64, 2*r.pruned), maxReminders) {
		known = maps.Clone(r.current)
	}
	rows := r.store.reminderStore()
	work := timed(r.store, func(l *idleTimeout) (tokens, error) { return addRows(l, rows, seq, set, known) })
	actor.Await(ctx, work, func(added tokens, err error) {
		maps.Copy(changes, added)
		if known != nil && err == nil {
			r.pruned = len(known.apply(changes.record()))
			if r.pruned > maxReminders {
				err = badData(fmt.Errorf("%w: the actor has %d reminders, which is the limit; cancel some", ErrInvalid, maxReminders))
			}
		}
		if err != nil && !errors.Is(err, ErrInvalid) && !isBadData(err) {
			err = fmt.Errorf("%w: the store of reminders: %v", ErrUnavailable, err) // not in doubt: no event was written
		}
		then(changes, err)
	})
}

func (r *reminderSet) check(p *plan, sets int) error {
	switch {
	case r.store.reminderStore() == nil:
		return fmt.Errorf("%w: the effect changes a reminder; %s", ErrInvalid, r.adviceWithoutStore())
	case len(p.reminders) > maxReminderChanges+1: // one may be the reminder that is being delivered
		return badData(fmt.Errorf("%w: the effect changes %d reminders, at most %d are allowed", ErrInvalid, len(p.reminders), maxReminderChanges))
	case sets > 0 && (p.deletes || r.store.readOnly()):
		return fmt.Errorf("%w: neither a deletion nor an actor with Config.RecoverTo can set a reminder", ErrInvalid)
	}
	return nil
}

// adviceWithoutStore says how an entity without a store of reminders can get reminders.
func (r *reminderSet) adviceWithoutStore() string {
	switch {
	case r.store.durableState:
		return "the effects of a durable state can't: call Set or Cancel of the reminder.Service that troupe.Reminders or reminder.New returns, " +
			"or make the entity event-sourced"
	case r.store.cfg.SkipRecovery:
		return "an entity with SkipRecovery can't know its reminders: leave SkipRecovery out"
	}
	return "call troupe.Reminders with the entities' name before troupe.EventSourced, and pass -sql if the store has no SQL; " +
		"if the program calls persistence.New itself, pass the result of reminder.Service.Of as Reminders"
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
		changes[r.Name], err = store.Add(l, seq, remind.Reminder(r))
		if err != nil {
			return nil, err
		}
	}
	return changes, nil
}

// apply lets a stored change of tokens take effect.
func (r *reminderSet) apply(ctx *actor.Context, changes tokens) {
	if len(changes) == 0 {
		return
	}
	change := changes.record()
	var outdated []string
	for _, a := range change.answers {
		if token := r.current[a.name]; token != "" {
			outdated = append(outdated, token)
		}
	}
	r.current = r.current.apply(change)
	r.removeRows(ctx, outdated)
}

// applyDeletion cancels all reminders; erase removes their rows.
func (r *reminderSet) applyDeletion() { r.current = nil }

// appendRecord adds the tokens to the records of a snapshot. An empty record says that there are no reminders.
func (r *reminderSet) appendRecord(records []outcome) []outcome {
	if len(r.current) == 0 && r.store.reminderStore() == nil {
		return records
	}
	return append(records, r.current.record())
}

// erase removes the reminders that effects before a deletion have set, because their values are data of the
// actor. Messages wait until then is called.
func (r *reminderSet) erase(ctx *actor.Context, deletion uint64, then func()) {
	if r.store.reminderStore() == nil {
		then()
		return
	}
	actor.Await(ctx, r.erasure(deletion), func(_ any, err error) {
		r.erasureEnded(ctx, err)
		then()
	})
}

// eraseInBackground repeats erase after a recovery.
func (r *reminderSet) eraseInBackground(ctx *actor.Context, deletion uint64) {
	if r.store.reminderStore() != nil {
		actor.Go(ctx, r.erasure(deletion), func(_ any, err error) { r.erasureEnded(ctx, err) })
	}
}

func (r *reminderSet) erasure(deletion uint64) func(context.Context) (any, error) {
	store := r.store.reminderStore()
	return timed(r.store, func(l *idleTimeout) (any, error) {
		rows, err := store.Rows(l)
		for i := 0; i < len(rows) && err == nil; i++ {
			l.progress()
			if rows[i].Seq <= deletion {
				err = store.Remove(l, rows[i].Token)
			}
		}
		return nil, err
	})
}

func (r *reminderSet) erasureEnded(ctx *actor.Context, err error) {
	if err != nil {
		ctx.Log().Warn().Str("id", r.store.cfg.ID).Err(err).Msg("reminders of deleted data not removed; they go at the next recovery, or when they are due")
	}
}

// maxOutdated is how many outdated reminders may wait for their removal. Further rows are dropped when they are due.
const maxOutdated = 4096

// removeRows removes reminders that aren't current, in the background. One removal runs at a time, so a slow
// store doesn't cost a goroutine for each command.
func (r *reminderSet) removeRows(ctx *actor.Context, outdated []string) {
	store := r.store.reminderStore()
	if store == nil || len(outdated) == 0 {
		return
	}
	if r.removing {
		r.outdated = append(r.outdated, outdated[:min(len(outdated), maxOutdated-len(r.outdated))]...)
		return
	}
	r.removing = true
	work := timed(r.store, func(l *idleTimeout) (_ any, err error) {
		for i := 0; i < len(outdated) && err == nil; i++ {
			l.progress()
			err = store.Remove(l, outdated[i])
		}
		return nil, err
	})
	actor.Go(ctx, work, func(_ any, err error) {
		if err != nil {
			ctx.Log().Debug().Str("id", r.store.cfg.ID).Err(err).Msg("outdated reminder not removed; it is dropped when it is due")
		}
		next := r.outdated
		r.removing, r.outdated = false, nil
		r.removeRows(ctx, next)
	})
}
