package tickets

import (
	"cmp"
	"hash/crc32"
	"slices"
	"time"

	"github.com/troupe-go/troupe/persistence"
)

// Log is the number of a process's log, from 1. No number is used twice.
type Log int32

// positionBits is the part of Offset.Index that numbers the events of a page. The log's number is above those bits.
const positionBits = 24

// Limits of a page. Its tickets have fewer than 1<<positionBits events.
const (
	maxPageTickets = 512
	// PageBytesMax limits an encoded page.
	PageBytesMax = 32 << 10
)

// tagsMax is how many different tags a ticket lists. A ticket with more tags is selected by every tag.
const tagsMax = 16

// Ticket announces an append, with what readers select events by.
type Ticket struct {
	// At is the offset of the first event. The [Writer] sets it.
	At persistence.Offset
	ID string
	// First is the sequence number of the first of Count events.
	First uint64
	Count int
	// Bytes is the size of the payloads.
	Bytes int
	// Latest is the latest time of the events in Unix seconds, rounded up.
	Latest int64
	// Tags has the hashes of the events' tags, and one more than tagsMax at most.
	Tags []uint32
}

// For returns the ticket for an append of at least one event.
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

// Time returns the time of the ticket's page.
func (t Ticket) Time() Time { return Time(t.At.Commit) }

// Since returns when the ticket's events began to wait for readers: the time of the events, if they have one, or else the ticket's time.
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

// FirstAfter returns the sequence number of the first event after an offset, which is beyond Last if no event is.
func (t Ticket) FirstAfter(o persistence.Offset) uint64 {
	switch {
	case o.Before(t.At):
		return t.First
	case o.Before(t.OffsetOf(t.Last())):
		return t.First + o.Index - t.At.Index + 1
	}
	return t.Last() + 1
}

// MaySelect reports false only if the filter selects none of the ticket's events, or all of them are older than since.
func (t Ticket) MaySelect(f persistence.Filter, since time.Time) bool {
	tagged := f.Tag == "" || len(t.Tags) > tagsMax || slices.Contains(t.Tags, hashOf(f.Tag))
	f.Tag = ""
	return tagged && t.Latest >= since.Unix() && f.Matches(persistence.Event{PersistenceID: t.ID})
}

// HasTagsOf reports whether every tag that selects the other ticket selects t too.
func (t Ticket) HasTagsOf(other Ticket) bool {
	return len(t.Tags) > tagsMax || !slices.ContainsFunc(other.Tags, func(hash uint32) bool { return !slices.Contains(t.Tags, hash) })
}

// PageOf returns the time and the log of the page that has announced the event at an offset.
func PageOf(o persistence.Offset) (Time, Log) { return Time(o.Commit), Log(o.Index >> positionBits) }

// Page has tickets that one log has announced together. No other page of the log has the same time.
type Page struct {
	Time Time
	Log  Log
	// Events is how many events the page has announced. Removing tickets doesn't change the number.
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

// add adds a ticket, and gives the ticket its offset.
func (p *Page) add(t Ticket) {
	t.At = p.offset(p.Events)
	p.Tickets = append(p.Tickets, t)
	p.Events += t.Count
}
