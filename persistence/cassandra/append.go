package cassandra

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/cassandra/internal/cql"
	"github.com/troupe-go/troupe/persistence/cassandra/internal/tickets"
)

// The statement of an append's first event also changes the head, and has the conditions.
const (
	appendFirstCQL = `UPDATE @history SET highest = ?, fence = ?, settled = ?, large = ?, ` + eventColumns + eventRow
	appendCQL      = appendFirstCQL + ` IF highest = ? AND fence <= ? AND settled < ?`
	appendNewCQL   = appendFirstCQL + ` IF fence = null`
	appendMoreCQL  = `UPDATE @history SET ` + eventColumns + eventRow
)

// permitBytes is the size for which an append takes one more permit.
const permitBytes = 128 << 10

// CheckAppendLimits implements [persistence.AppendChecker]: it refuses an append beyond [Config].AppendBytesMax.
func (s *Store) CheckAppendLimits(id string, events []persistence.Event) error {
	if size := appendSize(id, events); size > s.cfg.appendBytesMax() {
		return fmt.Errorf("%w: the append of %d events to %q takes %d bytes, and Cassandra gets at most %d at once; store fewer or smaller events with one "+
			"command, or raise cassandra.Config.AppendBytesMax and the servers' limits", persistence.ErrInvalid, len(events), id, size, s.cfg.appendBytesMax())
	}
	return nil
}

// appendSize counts the id for each event, because each statement of the request repeats the id.
func appendSize(id string, events []persistence.Event) (size int) {
	for i := range events {
		size += len(id) + sizeOf(&events[i])
	}
	return size
}

// Append implements [persistence.EventWriter].
func (s *Store) Append(ctx context.Context, id string, epoch actor.Epoch, events []persistence.Event) error {
	err := persistence.CheckAppend(id, events)
	if err == nil {
		err = s.CheckAppendLimits(id, events)
	}
	if err != nil {
		return annotate("append", err)
	}
	return annotate("append", s.change(ctx, id, func() error {
		if len(events) == 0 {
			return s.confirm(ctx, id, epoch)
		}
		return (&appending{s: s, id: id, epoch: epoch, events: events}).run(ctx)
	}))
}

// appending is one call of Append with events.
type appending struct {
	s      *Store
	id     string
	epoch  actor.Epoch
	events []persistence.Event
	isNew  bool // the id had no head
}

func (a *appending) run(ctx context.Context) error {
	s := a.s
	if err := s.journal.raiseStamp(ctx, a.epoch.Cluster); err != nil {
		return err
	}
	waiting, cancel := s.patience(ctx)
	defer cancel()
	permits := int64(min(1+appendSize(a.id, a.events)/permitBytes, s.cfg.writesMax()))
	if err := s.permits.Acquire(waiting, permits); err != nil {
		return s.waitError(ctx, err)
	}
	defer s.permits.Release(permits)
	if a.events[0].Seq == 1 {
		if err := s.ids.add(ctx, a.id); err != nil {
			return err
		}
	}
	for range swapsMax {
		ticket, finish, err := s.announcer.announce(waiting, tickets.For(a.id, a.events))
		if err != nil {
			return s.waitError(ctx, err)
		}
		stored, err := a.use(ctx, ticket)
		finish()
		if stored {
			s.noteAppend()
		}
		if stored || err != nil {
			return err
		}
	}
	return errContended("the head of " + a.id)
}

// use appends the events with a ticket. If they aren't stored and there is no error, the append needs a new ticket.
func (a *appending) use(ctx context.Context, t tickets.Ticket) (stored bool, err error) {
	for range swapsMax {
		outcome, err := a.s.db.Swap(ctx, a.statements(t)...)
		if outcome == cql.Applied || err != nil {
			return err == nil, err
		}
		if outcome == cql.RefusedInDoubt {
			if stored, err := a.wasStored(ctx, t); stored || err != nil {
				return stored, err
			}
		}
		h, err := a.s.readHeadSerially(ctx, a.id)
		if err == nil {
			_, err = h.Append(a.id, a.epoch, a.events)
		}
		a.isNew = !h.Exists
		if err != nil || h.Settled >= t.Time() {
			return false, err
		}
	}
	return false, errContended("the head of " + a.id)
}

// wasStored ends the doubt about a ticket as a reader would.
func (a *appending) wasStored(ctx context.Context, t tickets.Ticket) (bool, error) {
	r := &tickets.Resolution{Ticket: t, From: t.First, To: t.First}
	switch err := a.s.resolve(ctx, r); {
	case err != nil:
		return false, inDoubt(err)
	case len(r.Events) == 0 && (r.Head.DeletedTo >= t.First || r.Lost != 0):
		return false, fmt.Errorf("%w: the answer was lost, and event %d of %q is gone", persistence.ErrInDoubt, t.First, a.id)
	}
	return len(r.Events) > 0, nil
}

func (a *appending) statements(t tickets.Ticket) []cql.Statement {
	all := make([]cql.Statement, len(a.events))
	large := cql.Unset()
	for i, e := range a.events {
		e.PersistenceID, e.Epoch = a.id, a.epoch
		all[i] = cql.New(appendMoreCQL, eventArgs(e, t.OffsetOf(e.Seq))...)
		if sizeOf(&e) > smallMax {
			large = true
		}
	}
	fence, at := encodeEpoch(a.epoch), int64(t.Time())
	head := []any{int64(t.Last()), fence, at, large}
	if a.isNew {
		all[0] = cql.New(appendNewCQL, slices.Concat(head, all[0].Args)...)
	} else {
		all[0] = cql.New(appendCQL, slices.Concat(head, all[0].Args, []any{int64(t.First - 1), fence, at})...)
	}
	if t.First == 1 && sizeOf(&a.events[0]) > smallMax {
		all = append(all, cql.New(frontRowCQL, a.id))
	}
	return all
}

// Notify implements [persistence.Notifier]. It tells only of this store's appends.
func (s *Store) Notify(f func()) (stop func()) { return s.listeners.Notify(f) }

// tellEvery limits how often listeners are told, because each of their reads takes several queries.
const tellEvery = 20 * time.Millisecond

func (s *Store) noteAppend() {
	select {
	case s.appended <- struct{}{}:
	default:
	}
}

// tellListeners runs until ctx ends.
func (s *Store) tellListeners(ctx context.Context) {
	for {
		select {
		case <-s.appended:
			s.listeners.Tell()
			pause(ctx, tellEvery)
		case <-ctx.Done():
			return
		}
	}
}
