package management

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/ops/adminapi"
	"github.com/troupe-go/troupe/internal/ops/inspection"
	"github.com/troupe-go/troupe/internal/readers/reading"
	"github.com/troupe-go/troupe/internal/readers/states"
	"github.com/troupe-go/troupe/internal/sagas/permit"
	"github.com/troupe-go/troupe/internal/storage/journals"
	"github.com/troupe-go/troupe/persistence"
)

// Limits for one page of an entity's event history. A response with a full page, the stored state
// and the in-memory state still fits in maxResponseBody, so it can be forwarded between nodes.
const (
	maxHistoryEvent = 256 << 10 // maximum size of one event's JSON, in bytes
	maxHistoryBytes = 512 << 10
	historyWindow   = 64     // journal records fetched in one read
	maxHistoryScan  = 10_000 // limit on journal records scanned for one page
)

// highest returns the highest sequence number that Config.Journal holds for the entity in q. It
// fails if no journal is configured.
func (h detailsHandler) highest(ctx context.Context, q entityQuery) (uint64, error) {
	if h.journal == nil {
		return 0, fmt.Errorf("%s shows neither states nor events, %s", h.cl.Self().Addr, becauseNoJournal)
	}
	if persistence.CheckID(q.name()) != nil { // an entity with an invalid persistence id has stored nothing
		return 0, nil
	}
	return h.journal.HighestSeq(ctx, q.name())
}

// state rebuilds the state of the entity in q from the journal, as of event q.at or, if that is 0,
// the latest event.
func (h detailsHandler) state(ctx context.Context, q entityQuery) (body adminapi.EntityState, _ error) {
	highest, err := h.highest(ctx, q)
	if err != nil {
		return body, err
	}
	reader, ok := states.Of(h.cl.System(), q.typ)
	switch {
	case q.at > highest && highest > 0:
		return body, fmt.Errorf("event %d isn't stored yet; the last event is %d", q.at, highest)
	case !ok && highest > 0:
		return body, errors.New("only the program can compute this state, because neither troupe.EventSourced nor troupe.DurableState has " +
			"started the type on this node; use one of them, or Save: troupe.InDatabase, or give the actor an Inspect method")
	case !ok || persistence.CheckID(q.name()) != nil:
		return body, nil
	}
	if stored, ok := reader.(*reading.Type); ok {
		reader = stored.Through(h.journal) // a state must not reveal events that the client can't read
		if highest == 0 && reader != states.Reader(stored) {
			if err := h.checkNotStoredElsewhere(ctx, stored, q); err != nil {
				return body, err
			}
		}
	}
	if q.at > 0 {
		erased, err := h.erasures.erasedTo(ctx, q.name(), q.at, highest)
		if err != nil {
			return body, err
		}
		if q.at <= erased {
			return body, fmt.Errorf("%w: the entity has deleted its events up to %d", states.ErrGone, erased)
		}
	}
	s, err := reader.StateAt(ctx, q.id, q.at)
	if err != nil {
		return body, err
	}
	body.Seq, body.Deleted = s.Seq, s.Deleted
	if s.Seq > 0 && !s.Deleted {
		shown, err := inspection.ApplyAll(s.Value)
		if err != nil {
			return body, err
		}
		body.State, body.Notes = render(shown, maxState)
	}
	return body, nil
}

// checkNotStoredElsewhere returns an error if the entity in q has events in the journal of its type,
// but none in Config.Journal. Such an entity would otherwise look as if it didn't exist. Comparing the
// two journals can't decide this, because one of them may be a wrapper around the other. The error
// reveals nothing about the events.
func (h detailsHandler) checkNotStoredElsewhere(ctx context.Context, typ *reading.Type, q entityQuery) error {
	own, err := typ.HighestSeq(ctx, q.id)
	if err != nil || own == 0 {
		return err
	}
	// The entity may have stored its first event since the caller read Config.Journal.
	if shown, err := h.highest(ctx, q); err != nil || shown > 0 {
		return err
	}
	return errors.New("the entity has stored events, but in another journal than the one that this node shows; " +
		"only the program can change that, by giving the journal of the type to its management server")
}

// history returns a page of the entity's events. It omits events that the entity has deleted but
// the journal hasn't erased yet.
func (h detailsHandler) history(ctx context.Context, q entityQuery) (adminapi.EntityHistory, error) {
	body, pageErr := h.storedPage(ctx, q)
	if len(body.Events) == 0 {
		return body, pageErr
	}
	erased, err := h.erasures.erasedTo(ctx, q.name(), body.Events[0].Seq, body.Highest)
	if err != nil {
		return adminapi.EntityHistory{Highest: body.Highest}, err
	}
	if erased > 0 {
		body.Events = slices.DeleteFunc(body.Events, func(e adminapi.StoredEvent) bool { return e.Seq <= erased })
		body.Deleted, body.Earlier = erased, 0
	}
	return body, pageErr
}

// storedPage reads one page of the entity's events, scanning backwards from q.before or from the
// end of the journal. It skips Troupe's bookkeeping records, and returns the events oldest first.
func (h detailsHandler) storedPage(ctx context.Context, q entityQuery) (body adminapi.EntityHistory, err error) {
	body.Events = []adminapi.StoredEvent{}
	body.Highest, err = h.highest(ctx, q)
	next, size := body.Highest, 0 // next is the highest sequence number not yet scanned
	if q.before > 0 {
		next = min(next, q.before-1)
	}
	full := func() bool { return len(body.Events) == q.limit || size >= maxHistoryBytes }
	for scanned := 0; next > 0 && err == nil && !full() && scanned < maxHistoryScan; scanned += historyWindow {
		from := next - min(next, historyWindow) + 1
		var window []persistence.Event
		window, err = h.window(ctx, q, from, next)
		for ; len(window) > 0; window = window[:len(window)-1] {
			e := window[len(window)-1]
			if !isBookkeeping(q, e) {
				if full() {
					break
				}
				shown := h.event(q, e)
				size += len(shown.Event) + len(shown.EventError) + tagBytes(e)
				body.Events = append(body.Events, shown)
			}
			next = e.Seq - 1
		}
		switch {
		case len(window) > 0:
		case err != nil:
			next = from - 1
		case next >= from:
			// The journal no longer holds the start of this window. It deletes the oldest events
			// first, so there is nothing earlier to read.
			body.Deleted, next = next, 0
		}
	}
	if next > 0 {
		body.Earlier = next + 1
	}
	slices.Reverse(body.Events)
	return body, err
}

// isBookkeeping reports whether e is one of Troupe's own records in the history of the entity in q.
// The events of a limit are Troupe's own too, but they are that entity's whole history.
func isBookkeeping(q entityQuery, e persistence.Event) bool {
	isLimit := strings.HasPrefix(q.typ, permit.TypeOf("")) && q.id == permit.EntityID
	return e.Name == journals.HandledName || journals.IsSystemEvent(e.Name, e.Tags) && !isLimit
}

func tagBytes(e persistence.Event) (size int) {
	for _, tag := range e.Tags {
		size += len(tag)
	}
	return size
}

// window returns the entity's journal records with sequence numbers in [from, to]. If a record
// can't be read, it returns the preceding records and an error.
func (h detailsHandler) window(ctx context.Context, q entityQuery, from, to uint64) (all []persistence.Event, _ error) {
	for e, err := range h.journal.Replay(ctx, q.name(), from, to) {
		if err != nil {
			return all, fmt.Errorf("not all events from %d to %d can be read: %w", from, to, err)
		}
		all = append(all, e)
	}
	return all, nil
}

func (h detailsHandler) event(q entityQuery, e persistence.Event) adminapi.StoredEvent {
	shown := headOf(e)
	content, ok, err := contentOf(h.cl.System(), q.name(), e)
	if err != nil {
		shown.EventError = clip(err.Error(), maxNote)
	}
	if ok {
		shown.Event, _ = render(content, maxHistoryEvent)
	}
	return shown
}

func (h detailsHandler) reminders(ctx context.Context, q entityQuery) (adminapi.EntityReminders, error) {
	body := adminapi.EntityReminders{Reminders: []adminapi.EntityReminder{}}
	list := component.ReminderListerOf(h.cl.System(), q.typ)
	if list == nil {
		if region := regionNamed(h.cl.System(), q.typ); region != nil && !h.hosts(region) {
			return body, fmt.Errorf("%s can't host the type, so it doesn't know the reminders; ask a member that can, or start one with the type's role", h.cl.Self().Addr)
		}
		return body, nil
	}
	all, err := list(ctx, q.id)
	slices.SortStableFunc(all, func(a, b component.Reminder) int { return a.Attempt.Compare(b.Attempt) })
	body.Total = len(all)
	for _, e := range all[:min(len(all), pageSize)] {
		body.Reminders = append(body.Reminders, adminapi.EntityReminder{
			Name: e.Name, Due: e.Due.UTC(), Attempt: e.Attempt.UTC(), Failures: e.Failures, EverySeconds: e.Every.Seconds(),
			Cron: e.Cron, Zone: e.Zone, ValueType: e.ValueType,
		})
	}
	return body, err
}
