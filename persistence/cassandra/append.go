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

// CQL statements for an append, one for each event. The first event's statement also updates the
// head, and carries the conditions of the whole batch.
const (
	appendFirstCQL = `UPDATE @history SET highest = ?, fence = ?, settled = ?, large = ?, ` + eventColumns + eventRow
	appendCQL      = appendFirstCQL + ` IF highest = ? AND fence <= ? AND settled < ?`
	appendNewCQL   = appendFirstCQL + ` IF fence = null`
	appendMoreCQL  = `UPDATE @history SET ` + eventColumns + eventRow
)

// permitBytes weights large appends against Config.WritesMax: an append takes one permit, plus one
// for every permitBytes of its size.
const permitBytes = 128 << 10

// CheckAppendLimits implements [persistence.AppendChecker]: it refuses an append beyond
// [Config].AppendBytesMax.
func (s *Store) CheckAppendLimits(id string, events []persistence.Event) error {
	if size := appendSize(id, events); size > s.cfg.appendBytesMax() {
		return fmt.Errorf("%w: the append of %d events to %q takes %d bytes, and Cassandra gets at most %d at once; store fewer or smaller events with one "+
			"command, or raise cassandra.Config.AppendBytesMax and the servers' limits", persistence.ErrInvalid, len(events), id, size, s.cfg.appendBytesMax())
	}
	return nil
}

// appendSize estimates the size in bytes of the request that appends events. It counts id once for
// each event, because every statement repeats it.
func appendSize(id string, events []persistence.Event) (size int) {
	for i := range events {
		size += len(id) + sizeOf(&events[i])
	}
	return size
}

func (s *Store) checkAppend(id string, events []persistence.Event) error {
	if err := persistence.CheckAppend(id, events); err != nil {
		return err
	}
	return s.CheckAppendLimits(id, events)
}

// Append implements [persistence.Journal].
func (s *Store) Append(ctx context.Context, id string, epoch actor.Epoch, events []persistence.Event) error {
	if err := s.checkAppend(id, events); err != nil {
		return annotate("append", err)
	}
	return annotate("append", s.change(ctx, id, func() error {
		if len(events) == 0 {
			return s.confirm(ctx, id, epoch)
		}
		return (&appending{s: s, id: id, parts: []part{{epoch, events}}}).run(ctx)
	}))
}

// appending holds the state of one atomic write of events to a persistence id, across its retries.
type appending struct {
	s  *Store
	id string
	// parts holds the events to write, in runs with consecutive offsets. Append uses one run.
	// Import uses several if events of other ids lie between them, or if their epochs differ.
	parts []part
	// granted holds the ticket, with the assigned offset, for each run of events. It is nil until
	// the write has been announced.
	granted []tickets.Ticket
	isNew   bool // set if the persistence id is expected to have no head yet
}

// part is a non-empty run of one id's events that have the same epoch and are announced by one
// ticket.
type part struct {
	epoch  actor.Epoch
	events []persistence.Event
}

// headAfter returns the highest sequence number and the epoch that the id's head will have after
// the write.
func (a *appending) headAfter() persistence.Head {
	last := a.parts[len(a.parts)-1]
	return persistence.Head{Highest: last.events[len(last.events)-1].Seq, Fence: last.epoch}
}

func (a *appending) run(ctx context.Context) error {
	s := a.s
	if err := s.journal.raiseStamp(ctx, a.headAfter().Fence.Cluster); err != nil {
		return err
	}
	waiting, cancel := s.waitContext(ctx)
	defer cancel()
	release, err := a.acquirePermits(waiting)
	if err != nil {
		return s.waitError(ctx, err)
	}
	defer release()
	// Index the id before its first event is stored, so that a crash can't leave an id with events
	// unlisted. IDs filters out entries without events.
	if a.parts[0].events[0].Seq == 1 {
		if err := s.ids.add(ctx, a.id); err != nil {
			return err
		}
	}
	for range maxSwaps {
		finish, err := a.announce(waiting)
		if err != nil {
			return s.waitError(ctx, err)
		}
		stored, err := a.write(ctx)
		finish()
		if stored {
			s.noteAppend()
		}
		if stored || err != nil {
			return err
		}
		a.granted = nil
	}
	return errContended("the head of " + a.id)
}

// acquirePermits waits until Config.WritesMax allows the write.
func (a *appending) acquirePermits(ctx context.Context) (release func(), err error) {
	s, size := a.s, 0
	for _, p := range a.parts {
		size += appendSize(a.id, p.events)
	}
	permits := int64(min(1+size/permitBytes, s.cfg.writesMax()))
	s.counters.appendsWaiting.Add(1)
	defer s.counters.appendsWaiting.Add(-1)
	if err := s.permits.Acquire(ctx, permits); err != nil {
		return nil, err
	}
	s.counters.appendsRunning.Add(1)
	return func() {
		s.counters.appendsRunning.Add(-1)
		s.permits.Release(permits)
	}, nil
}

// announce stores the append's tickets: records that fix the offsets of the events before the
// events are written. It does nothing if Import has already stored them. The caller must call
// finish after the write.
func (a *appending) announce(ctx context.Context) (finish func(), err error) {
	if a.granted != nil {
		return func() {}, nil
	}
	wanted := make([]tickets.Ticket, len(a.parts))
	for i, p := range a.parts {
		wanted[i] = tickets.For(a.id, p.events)
	}
	a.granted, finish, err = a.s.announcer.announce(ctx, wanted)
	return finish, err
}

// write performs the conditional write, and reports whether the events were stored. If it returns
// false and no error, the announced offsets are no longer usable, and the caller must announce the
// append again.
func (a *appending) write(ctx context.Context) (stored bool, err error) {
	t := a.granted[0] // the write is atomic, so all tickets share the outcome of the first
	for range maxSwaps {
		outcome, err := a.s.db.Swap(ctx, a.statements()...)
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
			_, err = h.Append(a.id, a.parts[0].epoch, a.parts[0].events)
		}
		a.isNew = !h.Exists
		if err != nil || h.Settled >= t.Time() {
			return false, err
		}
	}
	return false, errContended("the head of " + a.id)
}

// wasStored determines whether the append announced by t, whose outcome is in doubt, has been
// stored. If not, it also prevents a delayed attempt from succeeding later.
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

func (a *appending) statements() (all []cql.Statement) {
	large := cql.Unset()
	for i, p := range a.parts {
		for _, e := range p.events {
			e.PersistenceID, e.Epoch = a.id, p.epoch
			all = append(all, cql.New(appendMoreCQL, eventArgs(e, a.granted[i].OffsetOf(e.Seq))...))
			if sizeOf(&e) > maxSmall {
				large = true
			}
		}
	}
	first, last, after := a.granted[0], a.granted[len(a.granted)-1], a.headAfter()
	head := []any{int64(after.Highest), encodeEpoch(after.Fence), int64(last.Time()), large}
	if a.isNew {
		all[0] = cql.New(appendNewCQL, slices.Concat(head, all[0].Args)...)
	} else {
		// The condition uses the earliest ticket, so that voiding any of the tickets refuses the write.
		conditions := []any{int64(first.First - 1), encodeEpoch(a.parts[0].epoch), int64(first.Time())}
		all[0] = cql.New(appendCQL, slices.Concat(head, all[0].Args, conditions)...)
	}
	if first.First == 1 && sizeOf(&a.parts[0].events[0]) > maxSmall {
		all = append(all, cql.New(frontRowCQL, a.id))
	}
	return all
}

// Notify implements [persistence.Notifier]. It reports only appends made through this Store, not
// those of other processes.
func (s *Store) Notify(f func()) (stop func()) { return s.listeners.Notify(f) }

// tellEvery is the minimum interval between notifications of new events, because each one makes the
// listeners run several queries.
const tellEvery = 20 * time.Millisecond

func (s *Store) noteAppend() {
	select {
	case s.appended <- struct{}{}:
	default:
	}
}

// tellListeners notifies the listeners after appends, at most once per tellEvery, until ctx is
// done.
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
