package persistence

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/storage/journals"
	"github.com/troupe-go/troupe/persistence/internal/remind"
)

// The journal and the reminder store share no transaction, so the journal is the authority on which
// reminders exist. An effect first adds each reminder to the reminder store under a new unique
// token, without removing the reminder that it replaces. Then it appends the tokens together with
// its events. A delivery whose token isn't the current one never reaches Decide. At worst, a crash,
// a write in doubt or a fenced writer therefore leaves a row that is dropped when it is due.

// tokens maps reminder names to tokens, the unique ids of rows in the reminder store. When the map
// describes a change, an empty token cancels the reminder.
type tokens map[string]string

// record encodes t as a bookkeeping record with an empty key, for an event or a snapshot. Older
// releases can parse such a record, and ignore it.
func (t tokens) record() (o outcome) {
	for _, name := range slices.Sorted(maps.Keys(t)) {
		o.Values = append(o.Values, journals.Value{Name: name, Payload: []byte(t[name])})
	}
	return o
}

// apply updates t, a map from reminder names to row ids, with the reminders that record sets and
// cancels. record is a result of [tokens.record]. apply returns t, or a new map if t was nil.
func (t tokens) apply(record outcome) tokens {
	for _, a := range record.Values {
		if t == nil {
			t = tokens{}
		}
		if len(a.Payload) == 0 {
			delete(t, a.Name)
		} else {
			t[a.Name] = string(a.Payload)
		}
	}
	return t
}

// tokensUpTo reconstructs from store which reminders the entity had at the sequence number
// snapshot, and returns their row ids by name. This is needed when the snapshot was saved without
// Config.Reminders, and so doesn't list them. The result may include a cancelled reminder, which is
// better than losing one.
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

// reminderSet tracks the current reminders of an [entity], and keeps the reminder store consistent
// with them.
type reminderSet struct {
	store   *storage
	current tokens
	// outdated holds the row ids of cancelled or replaced reminders that are yet to be removed from
	// the reminder store.
	outdated []string
	removing bool // whether a background removal of outdated reminders is running
	pruned   int  // number of reminders left after the last check against the reminder store
}

// delivered reports whether a command is the delivery of a reminder that an effect has set.
func (r *reminderSet) delivered(command any) (remind.Row, bool) {
	if rows := r.store.reminderStore(); rows != nil {
		return rows.Delivered(command)
	}
	return remind.Row{}, false
}

func (r *reminderSet) isCurrent(row remind.Row) bool { return r.current[row.Name] == row.Token }

// drop confirms the delivery of a cancelled or replaced reminder. If the reminder repeats, drop
// also removes it from the store.
func (r *reminderSet) drop(ctx *actor.Context, row remind.Row) {
	ctx.Reply(r.store.reminderStore().Confirmation())
	if !row.Once {
		r.removeRows(ctx, []string{row.Token})
	}
}

// prepare writes the reminders that the effect p sets to the reminder store. It then passes the new
// row ids and the cancellations to the callback then, to be appended to the journal. seq is the
// first sequence number of that append. The actor handles no messages meanwhile.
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
	// A reminder that is confirmed without events leaves its token behind. To prune such tokens,
	// compare them with the store whenever their number has doubled.
	var known tokens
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

// adviceWithoutStore returns the advice for the error message when an effect changes a reminder but
// the entity has no reminder store.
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

// addRows writes the reminders in set to store, and returns their new tokens. If known isn't nil,
// the result also cancels each reminder in known whose row no longer exists.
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

// apply updates the entity's set of current reminders after the journal has stored changes, and
// starts removing the replaced and cancelled reminders from the reminder store.
func (r *reminderSet) apply(ctx *actor.Context, changes tokens) {
	if len(changes) == 0 {
		return
	}
	change := changes.record()
	var outdated []string
	for _, a := range change.Values {
		if token := r.current[a.Name]; token != "" {
			outdated = append(outdated, token)
		}
	}
	r.current = r.current.apply(change)
	r.removeRows(ctx, outdated)
}

// applyDeletion forgets all reminder tokens. Their rows stay in the store until [reminderSet.erase]
// removes them.
func (r *reminderSet) applyDeletion() { r.current = nil }

// appendRecord adds the names and row ids of the entity's current reminders to the bookkeeping
// records of a snapshot. If reminders are configured, it adds even an empty record, so that a
// recovery knows that there are none.
func (r *reminderSet) appendRecord(records []outcome) []outcome {
	if len(r.current) == 0 && r.store.reminderStore() == nil {
		return records
	}
	return append(records, r.current.record())
}

// erase removes the reminders that were set up to the sequence number deletion, because their
// values are part of the entity's data. It calls then afterwards, even after a failure. The actor
// handles no messages meanwhile.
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

// eraseInBackground is like erase, but doesn't hold up messages. It runs after a recovery, in case
// the original erasure was interrupted.
func (r *reminderSet) eraseInBackground(ctx *actor.Context, deletion uint64) {
	if r.store.reminderStore() != nil {
		cleanUp(ctx, r.store, cleanUpKey{kind: reminderCleanUp}, r.erasure(deletion), func(_ any, err error) { r.erasureEnded(ctx, err) })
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

// maxOutdated is how many outdated reminders may wait for their removal. Further rows are dropped
// when they are due.
const maxOutdated = 4096

// removeRows removes reminders that aren't current, in the background. One removal runs at a time,
// so a slow store doesn't cost a goroutine for each command.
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
	cleanUp(ctx, r.store, cleanUpKey{kind: reminderCleanUp, reminder: outdated[0]}, work, func(_ any, err error) {
		if err != nil {
			ctx.Log().Debug().Str("id", r.store.cfg.ID).Err(err).Msg("outdated reminder not removed; it is dropped when it is due")
		}
		next := r.outdated
		r.removing, r.outdated = false, nil
		r.removeRows(ctx, next)
	})
}
