package persistence

import (
	"context"
	"crypto/rand"
	"fmt"
	"iter"
	"math"
	"slices"
	"sort"
	"strings"

	"github.com/troupe-go/troupe/internal/sagas/sagalist"
	"github.com/troupe-go/troupe/persistence/internal/scan"
)

// place is an entry of a Memory's log. It refers to an event by persistence id and sequence number.
type place struct {
	id  string
	seq uint64
}

// memoryWindow is the maximum number of events that a Memory inspects in one paged read
// (scan.Scan), whether or not they match the filter.
const memoryWindow = 16_384

// Events implements [ReadJournal].
func (m *Memory) Events(ctx context.Context, f Filter, after Offset) iter.Seq2[Envelope, error] {
	return func(yield func(Envelope, error) bool) {
		if err := m.events(ctx, f, after, func(e Envelope) bool { return yield(e, nil) }); err != nil {
			yield(Envelope{}, fmt.Errorf("events: %w", err))
		}
	}
}

func (m *Memory) events(ctx context.Context, f Filter, after Offset, yield func(Envelope) bool) error {
	if err := f.Check(); err != nil {
		return err
	}
	id, last := m.identity()
	s, end := scan.Take(ctx, scan.Offset(after), id, ""), last
	switch {
	case s == nil:
		s = &scan.Scan{Request: scan.Request{Events: math.MaxInt, Bytes: math.MaxInt}}
	case s.Events == 0:
		return nil
	case !s.Skip:
		end = min(last, after.Commit+memoryWindow)
	}
	if after.Commit > last {
		return fmt.Errorf("after %v: %w, which ends at %d", after, ErrOffsetAhead, last)
	}
	s.Filter = f
	reached := after
	if s.Skip && after.Commit < last {
		reached = Offset{Commit: last}
	}
	for bytes := 0; reached.Commit < end && s.Yielded < s.Events && bytes < s.Bytes; {
		if err := ctx.Err(); err != nil {
			return err
		}
		reached = Offset{Commit: reached.Commit + 1}
		switch e, ok := m.at(reached.Commit); {
		case !ok:
			if d, missed := m.deletionAt(reached.Commit, f); missed && len(s.Deleted) < scan.DeletedMax {
				s.Deleted = append(s.Deleted, d)
			}
		case f.Matches(e) && !e.Time.Before(s.Since):
			s.Yield(e.PersistenceID, e.Tags)
			bytes += len(e.Payload)
			if !yield(Envelope{copyEvent(e), reached}) {
				return nil
			}
		}
	}
	s.Complete, s.Reached, s.More = true, scan.Offset(reached), reached.Commit < last
	return nil
}

// identity returns the journal's unique random id, and the Offset.Commit of its last event.
func (m *Memory) identity() (id string, last uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.id == "" {
		m.id = "memory-" + rand.Text()
	}
	return m.id, uint64(len(m.log))
}

// deletion describes the newest deleted event of an id, so that readers can be told that they
// missed events.
type deletion struct {
	place      uint64
	tagged     bool // whether any deleted event of the id had tags
	superseded bool // whether the deleted events were only outdated versions of a state
}

// recordDeletion records that the oldest n stored events of this id are being deleted, so that
// readers can be told that they missed them. superseded is true if they are only outdated versions
// of a state. Call it before the events are removed.
func (e *memoryID) recordDeletion(n uint64, superseded bool) {
	if n > 0 {
		tagged := e.deleted.tagged || slices.ContainsFunc(e.events[:n], func(e Event) bool { return len(e.Tags) > 0 })
		e.deleted = deletion{e.places[n-1], tagged, superseded}
	}
}

// deletionAt identifies the deleted event at position n of the log, and reports whether a reader
// with filter f should be told that it missed the event. Only the newest deleted event of each id
// is reported.
func (m *Memory) deletionAt(n uint64, f Filter) (scan.Event, bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	at := m.log[n-1]
	d, e := m.ids[at.id].deleted, Event{PersistenceID: at.id}
	if d.tagged {
		e.Tags = []string{f.Tag}
	}
	return scan.Event{ID: at.id, Seq: at.seq, Offset: scan.Offset{Commit: n}}, d.place == n && !d.superseded && f.Matches(e)
}

// at returns the n-th event that was ever appended, unless it was deleted.
func (m *Memory) at(n uint64) (Event, bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	at := m.log[n-1]
	entry := m.ids[at.id]
	if at.seq <= entry.head.DeletedTo || at.seq > entry.head.Highest {
		return Event{}, false
	}
	i := at.seq - entry.head.DeletedTo - 1
	return entry.events[i], entry.places[i] == n // a repair may have let another event reuse the number
}

// OffsetOf implements [ReadJournal].
func (m *Memory) OffsetOf(ctx context.Context, id string, seq uint64) (Offset, error) {
	if err := ready(ctx, id); err != nil {
		return Offset{}, fmt.Errorf("offset: %w", err)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	entry := m.ids[id]
	if entry == nil || seq <= entry.head.DeletedTo || seq > entry.head.Highest {
		return Offset{}, nil
	}
	return Offset{Commit: entry.places[seq-entry.head.DeletedTo-1]}, nil
}

// IDs implements [IDReader].
func (m *Memory) IDs(ctx context.Context, prefix, after string, limit int) (ids []string, err error) {
	if err := context.Cause(ctx); err != nil {
		return nil, fmt.Errorf("ids: %w", err)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	candidates := m.ids
	_, skips := sagalist.SkipsDeleted(ctx, prefix)
	if skips && strings.HasPrefix(prefix, sagalist.SagaPrefix) {
		candidates = m.sagas
	}
	for id, entry := range candidates { //det:ok sorted below
		if entry.head.Highest > 0 && id > after && strings.HasPrefix(id, prefix) && (!skips || entry.head.DeletedTo == 0) {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids[:min(len(ids), max(limit, 0))], nil
}

// Notify implements [Notifier].
func (m *Memory) Notify(f func()) (stop func()) {
	if f == nil {
		return func() {}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.listeners = append(m.listeners, listener{m.nextListener, f})
	me := m.nextListener
	m.nextListener++
	return func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		at := sort.Search(len(m.listeners), func(i int) bool { return m.listeners[i].number >= me })
		if at < len(m.listeners) && m.listeners[at].number == me {
			m.listeners = append(m.listeners[:at:at], m.listeners[at+1:]...)
		}
	}
}

type listener struct {
	number uint64
	tell   func()
}
