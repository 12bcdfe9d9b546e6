package cassandra

import (
	"context"
	"iter"

	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/cassandra/internal/cql"
	"github.com/troupe-go/troupe/persistence/cassandra/internal/tickets"
	"github.com/troupe-go/troupe/persistence/storekit"
)

// maxHistoryEvents is how many events one query reads. So many small events fit into a page.
const maxHistoryEvents = storekit.PageBytes / maxSmall

// Replay implements [persistence.EventReader].
func (s *Store) Replay(ctx context.Context, id string, fromSeq, toSeq uint64) iter.Seq2[persistence.Event, error] {
	return storekit.Replay(ctx, id, fromSeq, toSeq, s.replayPage)
}

func (s *Store) replayPage(ctx context.Context, id string, from, to uint64, most int) (storekit.History, error) {
	h, events, err := s.readHistory(ctx, id, from, to, most)
	page := storekit.History{Head: h.Head, Events: make([]persistence.Event, 0, len(events))}
	for _, e := range events {
		if e.Err != nil && len(page.Events) == 0 {
			return page, e.Err
		}
		if e.Err != nil { // the next page begins with the error
			break
		}
		page.Events = append(page.Events, e.Event)
	}
	return page, err
}

// readHistory returns a head, and a page of the events that it includes. The page has no gap: a missing event ends the page with its error.
func (s *Store) readHistory(ctx context.Context, id string, from, to uint64, most int) (tickets.Head, []tickets.Event, error) {
	h, err := s.readHead(ctx, id)
	for serial := false; err == nil; serial = true {
		first := max(from, h.DeletedTo+1)
		last := min(to, h.Highest, first+uint64(min(most, maxHistoryEvents))-1)
		if first > last {
			return h, nil, nil
		}
		events, missing, failure := s.readRun(ctx, id, first, last, h.Large)
		if missing == 0 || failure != nil {
			return h, events, failure
		}
		// The head may stem from a write that only some replicas have, or the events may have been deleted meanwhile.
		h, err = s.readHeadSerially(ctx, id)
		if err == nil && serial && h.DeletedTo < missing {
			lost := persistence.Envelope{Event: persistence.Event{PersistenceID: id, Seq: missing}}
			return h, append(events, tickets.Event{Envelope: lost, Err: errMissing(id, missing)}), nil
		}
	}
	return h, nil, err
}

// readRun reads events from first on, up to last or to the size of a page. It stops before the first event that is missing.
func (s *Store) readRun(ctx context.Context, id string, first, last uint64, large bool) (events []tickets.Event, missing uint64, err error) {
	if large && last > first {
		if last, err = s.lastOfPage(ctx, id, first, last); err != nil {
			return nil, 0, err
		}
	}
	if events, err = s.readEvents(ctx, id, first, last); err != nil {
		return nil, 0, err
	}
	for i := range int(last - first + 1) {
		if seq := first + uint64(i); i == len(events) || events[i].Seq != seq {
			return events[:i], seq, nil
		}
	}
	return events, 0, nil
}

// maxSizes is how many sizes lastOfPage reads at once. The servers read the payloads too, although they don't send them.
const maxSizes = 128

// lastOfPage returns the event with which the events from first on fill a page.
func (s *Store) lastOfPage(ctx context.Context, id string, first, last uint64) (uint64, error) {
	last = min(last, first+maxSizes-1)
	err := s.db.Read(ctx, cql.New(readSizesCQL, id, int64(first), int64(last)), func(rows cql.Rows) {
		var seq uint64
		for size, room := 0, storekit.PageBytes; room > 0 && rows.Scan(&seq, &size); {
			room -= size
			if room <= 0 {
				last = seq
			}
		}
	})
	return last, err
}

// OffsetOf implements [persistence.ReadJournal].
func (s *Store) OffsetOf(ctx context.Context, id string, seq uint64) (persistence.Offset, error) {
	if err := persistence.CheckID(id); err != nil {
		return persistence.Offset{}, annotate("offset", err)
	}
	at, err := s.readOffset(ctx, id, seq)
	if err != nil || !at.IsZero() {
		return at, annotate("offset", err)
	}
	// A caller may have seen the head of an append whose events only some replicas have.
	if _, err = s.readHeadSerially(ctx, id); err == nil {
		at, err = s.readOffset(ctx, id, seq)
	}
	return at, annotate("offset", err)
}
