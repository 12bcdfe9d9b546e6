package cassandra

import (
	"context"
	"iter"

	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/cassandra/internal/cql"
	"github.com/troupe-go/troupe/persistence/cassandra/internal/tickets"
	"github.com/troupe-go/troupe/persistence/storekit"
)

// maxHistoryEvents is the maximum number of events that one query reads. That many events of size
// maxSmall fit into storekit.PageBytes.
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

// readHistory returns the head of id and one page of its events with sequence numbers in [from,
// to]; the parameter most limits their number. The result has no gaps: if an event is missing, the
// last element carries an error for it.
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
		// The head may stem from a write that only some replicas have, or the events may have been
		// deleted meanwhile.
		h, err = s.readHeadSerially(ctx, id)
		if err == nil && serial && h.DeletedTo < missing {
			lost := persistence.Envelope{Event: persistence.Event{PersistenceID: id, Seq: missing}}
			return h, append(events, tickets.Event{Envelope: lost, Err: errMissing(id, missing)}), nil
		}
	}
	return h, nil, err
}

// readRun reads the consecutive events of id from first to last. If large is set, it stops at about
// storekit.PageBytes. If an event is absent, it returns the events before it, and its sequence
// number as missing.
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

// maxSizes is the maximum number of event sizes that lastOfPage queries at once. It is small
// because the servers read the payloads too, although they don't send them.
const maxSizes = 128

// lastOfPage returns the sequence number at which a read that starts at first should stop, so that
// it returns about storekit.PageBytes at most. The result is no higher than last.
func (s *Store) lastOfPage(ctx context.Context, id string, first, last uint64) (uint64, error) {
	last = min(last, first+maxSizes-1)
	err := s.db.Read(ctx, cql.New(readSizesCQL, id, int64(first), int64(last)), func(rows cql.Rows) {
		var seq uint64
		for size, bytesLeft := 0, storekit.PageBytes; bytesLeft > 0 && rows.Scan(&seq, &size); {
			bytesLeft -= size
			if bytesLeft <= 0 {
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
