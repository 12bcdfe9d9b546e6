package projection

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/systemevent"
	"github.com/troupe-go/troupe/internal/local/outbox"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/internal/fields"
	"github.com/troupe-go/troupe/persistence/internal/scan"
)

// cursor is how far a projection has read. It is at the stored offset or beyond; the filter selects no
// event in between.
type cursor struct {
	offset  persistence.Offset
	window  int  // see scan.Request
	idle    bool // see scan.Request
	plain   bool // the journal distorts scans, and gets none
	checked bool // the journal has the witnesses
	tail    tailPosition
}

// alone returns the cursor for a read of the projection's own. If the tail has served the projection, a failed read
// may have gone unnoticed, so the witnesses are checked as after a claim.
func (c cursor) alone() cursor {
	c.checked = c.checked && c.tail.generation == 0
	c.tail = tailPosition{}
	return c
}

// beginning is before all events, like the zero offset, but doesn't mark a projection as new.
func beginning() persistence.Offset { return persistence.Offset{Index: 1} }

// batch is the result of one read.
type batch struct {
	stored int                  // how many events were read
	first  time.Time            // the time of the first of them
	last   persistence.Envelope // the last of them
	events []Event              // what they mean today, see persistence.Adapters

	reached  persistence.Offset // all selected events up to here are in the batch
	more     bool               // there may be events after reached
	held     time.Time          // see scan.Result
	deleted  []scan.Event
	window   int
	plain    bool
	notifies bool
	tail     tailPosition
	stale    bool // the journal may have got events since the tail read it

	seeked bool // reached is where a new projection starts
	store  bool // reached becomes the stored progress
}

func (b batch) position() persistence.Position {
	return persistence.Position{ID: b.last.PersistenceID, Seq: b.last.Seq}
}

func (b batch) String() string {
	last := fmt.Sprintf("event %d of %q", b.last.Seq, b.last.PersistenceID)
	if b.stored > 1 {
		return fmt.Sprintf("%d events up to %s", b.stored, last)
	}
	return last
}

// reader makes one read, outside of the actor's turns.
type reader struct {
	cfg       Config
	sys       *actor.System
	from      cursor
	journal   string // the id with which the progress was claimed
	most      int
	seeking   bool // a new projection looks for its start, see Config.StartAt
	witnesses []scan.Witness
	tail      *tail // nil: the reader doesn't share
}

func (p *projection) reader(ctx *actor.Context, most int) reader {
	return reader{p.cfg, ctx.System(), p.cursor, p.claimed.source.Journal, most, p.seeking(), p.claimed.witnesses, nil}
}

// sharingReader returns a reader that takes its events from the journal's tail if it can.
func (p *projection) sharingReader(ctx *actor.Context, most int) reader {
	r := p.reader(ctx, most)
	if r.from.tail.follows && r.from.checked && !r.from.plain && !r.seeking {
		r.tail = p.member.tail
	}
	return r
}

func (p *projection) seeking() bool { return p.cfg.startsLate() && p.status.Offset.IsZero() }

// maxSeek is how many events one read drops on its way to the start, if the journal doesn't drop them.
const maxSeek = 16_384

// errUnclaimed makes a projection claim its progress again, now that its journal has said which one it is.
var errUnclaimed = errors.New("the journal has identified itself only after the progress was claimed")

// read reads and decodes the events after the cursor. It ends before an event that can't be read or
// decoded. If that is the first one, read returns the error, and a batch of that event if it is known.
func (r reader) read(ctx context.Context) (batch, error) {
	if r.tail != nil {
		if e, ok := r.tail.serve(ctx, r); ok {
			return r.decodeExcerpt(ctx, e)
		}
	}
	r.from = r.from.alone()
	return r.readJournal(ctx)
}

func (r reader) decodeExcerpt(ctx context.Context, e excerpt) (batch, error) {
	b := batch{reached: r.from.offset}
	for _, event := range e.events {
		event.Payload, event.Tags = slices.Clone(event.Payload), slices.Clone(event.Tags) // a handler may change them
		event.Payload = fields.Unmark(r.sys.Registry(), event.Name, event.Payload)
		if err := b.add(r, event); err != nil {
			return b.before(ctx, event, err)
		}
		b.reached = event.Offset
	}
	b.reached, b.more, b.held, b.window = e.reached, e.more, e.held, e.window
	b.notifies, b.tail, b.stale = e.notifies, e.position, e.stale
	return b, nil
}

func (r reader) readJournal(ctx context.Context) (batch, error) {
	s := r.scan()
	if !r.from.plain {
		ctx = scan.With(ctx, s)
	}
	b := batch{reached: r.from.offset}
	received, bytes := 0, 0
	for e, err := range r.cfg.Journal.Events(ctx, r.cfg.Filter, r.from.offset) {
		if err == nil && s.Journal != "" && s.Journal != r.journal && !s.Diverted {
			return batch{}, errUnclaimed
		}
		if err != nil {
			u := s.Unreadable
			return b.before(ctx, persistence.Envelope{Event: persistence.Event{PersistenceID: u.ID, Seq: u.Seq}, Offset: persistence.Offset(u.Offset)}, err)
		}
		received++
		if !r.seeking || b.stored > 0 || !r.cfg.StartAtEnd && !e.Time.Before(r.cfg.StartAt) {
			bytes += len(e.Payload)
			e.Payload = fields.Unmark(r.sys.Registry(), e.Name, e.Payload)
			if err := b.add(r, e); err != nil {
				return b.before(ctx, e, err)
			}
		}
		b.reached = e.Offset
		// A journal that obeys the scan ends by itself, and then says what it has covered.
		obeys := s.Yielded == received && received <= s.Events
		if full := b.stored >= r.most || bytes >= s.Bytes || received-b.stored >= maxSeek; full && !obeys {
			b.more, b.plain = true, s.Diverted
			return b, nil
		}
	}
	switch {
	case s.Distorted(received, scan.Offset(b.reached)):
		b.more, b.plain = true, true
	case s.Complete && s.Journal != r.journal:
		return batch{}, errUnclaimed
	case s.Complete:
		b.reached, b.more, b.held, b.window = persistence.Offset(s.Reached), s.More, s.Held, s.NextWindow
		b.tail.follows = !s.More && s.Filter == any(r.cfg.Filter)
		b.notifies = s.Notifies
		if !r.seeking {
			b.deleted = s.Deleted
		}
	}
	b.seeked = r.seeking && !b.more && !r.sys.Clock().Now().Before(r.cfg.StartAt) && (r.cfg.StartAtEnd || b.held.IsZero())
	if b.seeked && b.reached.IsZero() {
		b.reached = beginning()
	}
	return b, nil
}

func (r reader) scan() *scan.Scan {
	q := scan.Request{After: scan.Offset(r.from.offset), Events: r.most, Bytes: r.cfg.batchBytes(), Window: r.from.window, Idle: r.from.idle}
	if r.seeking { // the events after the first one are handled whatever their time
		q.Events, q.Since, q.Skip = 1, r.cfg.StartAt, r.cfg.StartAtEnd
	}
	s := &scan.Scan{Request: q}
	if !r.from.checked {
		s.Witnesses = r.witnesses
	}
	return s
}

// peek reads the first event after the cursor into the batch of t, whether or not it can be decoded.
func (r reader) peek(ctx context.Context, t *task) error {
	b, err := r.read(ctx)
	t.batch.Store(&b)
	if b.stored > 0 {
		return nil
	}
	return err
}

// decode returns what a stored event means to the handler. A system event means nothing, unless the filter names the
// event's id, kind or tag.
func (r reader) decode(e persistence.Event) ([]any, error) {
	f := r.cfg.Filter
	if f.Tag == outbox.Tag && e.Name == persistence.HandledName { // the projection reads for a courier
		m, err := outbox.DecodeMessage(e.Payload)
		return []any{m}, err
	}
	if f.ID == "" && f.Kind == "" && f.Tag == "" && systemevent.Is(e.Name, e.Tags) {
		return nil, nil
	}
	return r.cfg.Adapters.Decode(r.sys.Scope(), e)
}

// A batch that has fewEvents is likely to fill up, and reserves memory for up to maxReserve events at once.
const fewEvents, maxReserve = 32, 1024

func (b *batch) add(r reader, e persistence.Envelope) error {
	values, err := r.decode(e.Event)
	if err != nil {
		return err
	}
	if b.stored == 0 {
		b.first = e.Time
	}
	if b.stored == fewEvents {
		b.events = slices.Grow(b.events, max(min(r.most, maxReserve)-fewEvents, 0))
	}
	b.stored, b.last = b.stored+1, e
	for _, value := range values {
		b.events = append(b.events, Event{e, value})
	}
	return nil
}

// before returns what was read before an error. If that is nothing, it returns the error, with a batch of
// the event at fault unless that has no offset.
func (b batch) before(ctx context.Context, fault persistence.Envelope, err error) (batch, error) {
	switch {
	case ctx.Err() != nil:
		return batch{}, err
	case b.stored > 0:
		b.more = true
		return b, nil
	case fault.Offset.IsZero():
		return batch{}, err
	}
	return batch{stored: 1, first: fault.Time, last: fault, events: []Event{{Envelope: fault}}, reached: fault.Offset}, err
}

// identify returns the id and the schema of a journal; empty if the journal doesn't tell. Troupe's own
// journals need no I/O for that; others read their first event.
func identify(ctx context.Context, j persistence.ReadJournal) (id, schema string) {
	s := &scan.Scan{}
	for range j.Events(scan.With(ctx, s), persistence.Filter{}, persistence.Offset{}) {
		break
	}
	if s.Diverted {
		return "", ""
	}
	return s.Journal, s.Schema
}

// issued returns an error, which may wrap persistence.ErrOffsetAhead, unless a reader can continue after an offset.
func issued(ctx context.Context, j persistence.ReadJournal, f persistence.Filter, after persistence.Offset) error {
	s := &scan.Scan{Request: scan.Request{After: scan.Offset(after), Events: 1, Skip: true}}
	for _, err := range j.Events(scan.With(ctx, s), f, after) {
		return err
	}
	return nil
}
