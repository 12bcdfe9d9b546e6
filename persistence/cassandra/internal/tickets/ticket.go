package tickets

import (
	"cmp"
	"hash/crc32"
	"slices"
	"time"

	"github.com/troupe-go/troupe/persistence"
)

// Log identifies a writing process and the sequence of pages that it writes. A process gets a new
// number, counted from 1, each time that it opens the journal.
type Log int32

// positionBits is the number of low bits of Offset.Index that hold an event's position within its
// page. The higher bits hold the writer's [Log] number.
const positionBits = 24

// Size limits of a [Page]. They keep the number of events in a page below 1<<positionBits.
const (
	maxPageTickets = 512
	// PageBytesMax is the maximum size of an encoded [Page] in bytes.
	PageBytesMax = 32 << 10
)

// tagsMax is the maximum number of distinct event tags that a [Ticket] tracks. A ticket with more
// tags matches every tag filter.
const tagsMax = 16

// Ticket is the record that announces an append before its events are written. It fixes their
// offsets, and summarises them so that readers can skip appends that don't match their filter.
type Ticket struct {
	// At is the offset of the append's first event. The [Writer] sets it.
	At persistence.Offset
	ID string
	// First is the sequence number of the append's first event, and Count is its number of events.
	First uint64
	Count int
	// Bytes is the total size of the events' payloads.
	Bytes int
	// Latest is the latest time of the events in Unix seconds, rounded up.
	Latest int64
	// Tags holds the hashes of the events' distinct tags. It is cut off at tagsMax+1 entries, and
	// then matches every tag.
	Tags []uint32
}

// For returns the ticket that announces an append of events to id. events must not be empty.
func For(id string, events []persistence.Event) Ticket {
	t := Ticket{ID: id, First: events[0].Seq, Count: len(events), Latest: events[0].Time.Unix() + 1}
	for i := range events {
		e := &events[i]
		t.Bytes += len(e.Payload)
		t.Latest = max(t.Latest, e.Time.Unix()+1)
		for _, tag := range e.Tags {
			if hash := hashOf(tag); len(t.Tags) <= tagsMax && !slices.Contains(t.Tags, hash) {
				t.Tags = append(t.Tags, hash)
			}
		}
	}
	return t
}

func hashOf(tag string) uint32 { return crc32.ChecksumIEEE([]byte(tag)) }

// Time returns the journal time at which the append was announced, which is the time of the
// ticket's page.
func (t Ticket) Time() Time { return Time(t.At.Commit) }

// Since estimates when the ticket's events were written, for reporting a reader's lag. It returns
// the events' own timestamp if that is set and earlier than the ticket's time, and otherwise the
// ticket's time.
func (t Ticket) Since() time.Time {
	announced := time.UnixMicro(int64(t.Time()))
	if t.Latest > 0 && t.Latest < announced.Unix() { // the journal's time may be ahead
		return time.Unix(t.Latest, 0)
	}
	return announced
}

// Last returns the sequence number of the last event.
func (t Ticket) Last() uint64 { return t.First + uint64(t.Count) - 1 }

// OffsetOf returns the offset of one of the ticket's events.
func (t Ticket) OffsetOf(seq uint64) persistence.Offset {
	return persistence.Offset{Commit: t.At.Commit, Index: t.At.Index + seq - t.First}
}

// FirstAfter returns the sequence number of the ticket's first event after the offset o, or
// t.Last()+1 if there is none.
func (t Ticket) FirstAfter(o persistence.Offset) uint64 {
	switch {
	case o.Before(t.At):
		return t.First
	case o.Before(t.OffsetOf(t.Last())):
		return t.First + o.Index - t.At.Index + 1
	}
	return t.Last() + 1
}

// MaySelect reports whether the ticket may have an event that matches f and isn't older than since.
// False positives are possible, but false negatives are not.
func (t Ticket) MaySelect(f persistence.Filter, since time.Time) bool {
	tagged := f.Tag == "" || len(t.Tags) > tagsMax || slices.Contains(t.Tags, hashOf(f.Tag))
	f.Tag = ""
	return tagged && t.Latest >= since.Unix() && f.Matches(persistence.Event{PersistenceID: t.ID})
}

// HasTagsOf reports whether t matches every tag filter that other matches.
func (t Ticket) HasTagsOf(other Ticket) bool {
	return len(t.Tags) > tagsMax || !slices.ContainsFunc(other.Tags, func(hash uint32) bool { return !slices.Contains(t.Tags, hash) })
}

// PageOf returns the key, a time and a writer, of the [Page] that announced the event at the offset
// o.
func PageOf(o persistence.Offset) (Time, Log) { return Time(o.Commit), Log(o.Index >> positionBits) }

// Page is a batch of tickets (append announcements) that one process stores with one write. Time
// and Log together identify it.
type Page struct {
	Time Time
	Log  Log
	// Events is the number of events that the page originally announced. It stays the same when
	// tickets of deleted events are removed.
	Events  int
	Tickets []Ticket
}

// offset returns the offset of the event at a position of the page.
func (p Page) offset(position int) persistence.Offset {
	return persistence.Offset{Commit: uint64(p.Time), Index: uint64(p.Log)<<positionBits | uint64(position)}
}

// End returns the offset of the last event that the page has announced.
func (p Page) End() persistence.Offset { return p.offset(p.Events - 1) }

// Compare orders pages as their offsets are ordered.
func (p Page) Compare(q Page) int {
	return cmp.Or(cmp.Compare(p.Time, q.Time), cmp.Compare(p.Log, q.Log))
}

// add appends t to the page, and assigns it the page's next offset.
func (p *Page) add(t Ticket) {
	t.At = p.offset(p.Events)
	p.Tickets = append(p.Tickets, t)
	p.Events += t.Count
}
