package cassandra

import (
	"context"

	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/cassandra/internal/tickets"
	"github.com/troupe-go/troupe/persistence/storekit"
)

// minFetchEvents is the minimum number of events to read at once. It applies even if the result
// needs fewer, because the filter may drop some.
const minFetchEvents = 16

// fetching holds the state of one read that fills a result page with the selected events between
// two offsets.
type fetching struct {
	*Store
	filter     persistence.Filter
	after, end persistence.Offset
	page       storekit.Page

	events, bytes int  // number of events and payload bytes that still fit in the result
	full          bool // set once the result page is full or ends at a corrupt event
}

func (r *reader) fetch(ctx context.Context, f persistence.Filter, after, end persistence.Offset, page storekit.Page) error {
	x := &fetching{Store: r.Store, filter: f, after: after, end: end, page: page}
	x.events, x.bytes = page.Limits()
	if f.ID != "" {
		return x.fetchID(ctx)
	}
	return x.fetchTickets(ctx, r.surveyed)
}

// fetchTickets adds to the result the events that match the filter and the offset range. It finds
// them through the tickets in pages; a ticket is the record that announces an append before its
// events are written.
func (x *fetching) fetchTickets(ctx context.Context, pages []tickets.Page) error {
	var wanted []tickets.Resolution
	for _, p := range pages {
		for _, t := range p.Tickets {
			from, to := t.FirstAfter(x.after), t.FirstAfter(x.end)-1
			if from <= to && t.MaySelect(x.filter, x.page.Since()) {
				wanted = append(wanted, tickets.Resolution{Ticket: t, From: from, To: to})
			}
		}
	}
	for len(wanted) > 0 && !x.full {
		var batch []*tickets.Resolution
		batch, wanted = x.nextBatch(wanted)
		if err := x.resolveAll(ctx, batch); err != nil {
			return err
		}
		for _, r := range batch {
			x.addResolved(r)
		}
	}
	return nil
}

// nextBatch splits wanted, the ranges of events still to be read, into a batch that roughly fills
// the result page, and the rest. The events of one append may be split between the two.
func (x *fetching) nextBatch(wanted []tickets.Resolution) (batch []*tickets.Resolution, rest []tickets.Resolution) {
	events, bytes := uint64(min(max(x.events, minFetchEvents), maxHistoryEvents)), min(x.bytes, storekit.PageBytes)
	for len(wanted) > 0 && events > 0 && (bytes > 0 || len(batch) == 0) {
		r := wanted[0]
		r.To = min(r.To, r.From+events-1)
		batch, events, bytes = append(batch, &r), events-(r.To-r.From+1), bytes-r.Ticket.Bytes
		wanted[0].From = r.To + 1
		if wanted[0].From > wanted[0].To {
			wanted = wanted[1:]
		}
	}
	return batch, wanted
}

func (x *fetching) addResolved(r *tickets.Resolution) {
	if !x.full {
		x.reportDeletion(r)
	}
	for _, e := range r.Events {
		if r.Lost == 0 || e.Seq < r.Lost {
			x.add(e)
		}
	}
	if r.Lost != 0 {
		x.add(tickets.Event{Envelope: envelopeOf(r.Ticket, r.Lost), Err: errMissing(r.Ticket.ID, r.Lost)})
	}
}

// reportDeletion tells the journal's reader that events of the append r were deleted before it
// could read them. Normally one report per persistence id is enough, so only the append with the
// id's newest deleted event is reported. A reader that filters by tag may never see that append, so
// for such a reader the earlier deleted appends are reported too.
func (x *fetching) reportDeletion(r *tickets.Resolution) {
	last := min(r.Head.DeletedTo, r.To)
	if last < r.From {
		return
	}
	deleted := envelopeOf(r.Ticket, last)
	if deleted.Offset == r.Head.DeletedAt || x.filter.Tag != "" && deleted.Offset.Before(r.Head.DeletedAt) {
		x.page.Deleted(deleted)
	}
}

func envelopeOf(t tickets.Ticket, seq uint64) persistence.Envelope {
	return persistence.Envelope{Event: persistence.Event{PersistenceID: t.ID, Seq: seq}, Offset: t.OffsetOf(seq)}
}

func (x *fetching) add(e tickets.Event) {
	switch {
	case x.full:
	case e.Err != nil:
		x.page.Fail(e.Envelope, e.Err)
		x.full = true
	case x.filter.Matches(e.Event) && !e.Time.Before(x.page.Since()):
		x.full = !x.page.Add(e.Envelope)
		x.events, x.bytes = x.events-1, x.bytes-len(e.Payload)
	}
}
