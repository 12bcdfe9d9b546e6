package projection

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/await"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/internal/scan"
)

// tail has the newest events of a journal, for the projections of a system that have caught up with that journal.
//
// The first member that needs news reads one page for all, before it calls its handler. The other members take their
// events from memory. The tail waits for no member, and is only a cache: whenever it can't give a member exactly
// what a read of the member's own would, or anything fails, the member reads the journal itself.
type tail struct {
	journal     persistence.ReadJournal
	unsubscribe func() // nil: the journal doesn't notify

	mu      sync.Mutex
	members []*member          // never changed in place; replaced under the mutex of tails too
	cover   persistence.Filter // of all pages
	pages   []page             // without gaps, oldest first
	// generation grows when the pages are dropped. Within a generation each page was read from the end of the
	// previous one, so the journal has confirmed that all belong to one history.
	generation uint64
	// version grows when the journal may have new events.
	version     uint64
	polledAt    time.Time
	reading     *flight // nil: no page is being read
	pausedUntil time.Time
}

// tailPosition is how a cursor relates to the tail.
type tailPosition struct {
	follows    bool   // the projection has caught up, and its journal passes filters on unchanged
	generation uint64 // of the pages from which the offset stems; 0: from a read of the projection's own
}

// page is the result of one read of a tail.
type page struct {
	scan.Result
	after     persistence.Offset
	events    []persistence.Envelope
	bytes     int
	version   uint64    // when the read began
	at        time.Time // when the read began
	heldSince time.Time // when the tail first saw Held
}

func (p *page) end() persistence.Offset { return persistence.Offset(p.Reached) }

// flight is the read of a page.
type flight struct {
	request    scan.Request
	cover      persistence.Filter
	generation uint64
	version    uint64
	began      time.Time
	done       actor.Latch
}

const (
	// Limits of one page.
	pageEvents, pageBytes = 500, 1 << 20
	// Limits of all pages of a tail. A member that is further behind reads alone.
	tailPages, tailEvents, tailBytes, tailAge = 256, 4096, 8 << 20, 5 * time.Second
	// maxFlight is how long after its beginning members wait for the read of a page.
	maxFlight = time.Second
	// readCost is about how many events cost the database as much as one more read.
	readCost = 100
	// tailPause is how long the members read alone after sharing has failed, or has cost more than it saved.
	tailPause = 2 * time.Second
)

func (t *tail) notified() bool { return t.unsubscribe != nil }

// notify is called by the journal.
func (t *tail) notify() {
	for _, m := range t.expire() {
		m.wake()
	}
}

// expire notes that the journal may have new events, and returns the members.
func (t *tail) expire() []*member {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.version++
	return t.members
}

func (t *tail) setMembers(members []*member) {
	t.mu.Lock()
	defer t.mu.Unlock()
	cover := coverOf(members)
	if cover != t.cover || len(members) < 2 {
		t.drop()
	}
	t.members, t.cover = members, cover
}

// drop begins a new generation. The caller holds mu.
func (t *tail) drop() {
	t.pages = nil
	t.generation++
}

// serve returns the events after the reader's cursor. It reports false if the reader must read the journal itself.
func (t *tail) serve(ctx context.Context, r reader) (excerpt, bool) {
	now := r.sys.Clock().Now()
	switch f, own := t.prepare(r.from, now); {
	case own:
		t.fly(ctx, f, r.journal)
	case f != nil:
		if !await.Within(ctx, r.sys, &f.done, f.began.Add(maxFlight).Sub(now)) {
			return excerpt{}, false
		}
	}
	e, ok := t.excerpt(r)
	if ok && !e.confirmed { // after a restore, the pages may span an offset that the journal has lost
		ok = issued(ctx, t.journal, r.cfg.Filter, r.from.offset) == nil
	}
	return e, ok
}

// prepare returns the read that a cursor has to wait for, or nil. own says that the caller must carry out that read.
func (t *tail) prepare(from cursor, now time.Time) (f *flight, own bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.trim(now)
	if len(t.members) < 2 || now.Before(t.pausedUntil) || t.outdates(from) {
		return nil, false
	}
	request := scan.Request{After: scan.Offset(from.offset), Events: pageEvents, Bytes: pageBytes, Window: from.window, Idle: from.idle}
	switch last := t.last(); {
	case last == nil:
	case from.offset.Before(last.end()), from.offset == last.end() && last.version == t.version:
		return nil, false
	case last.More: // the members have worked off a backlog alone
		t.drop()
	default:
		request.After, request.Idle = last.Reached, last.end() == last.after && last.Held.IsZero()
	}
	if t.reading != nil {
		return t.reading, false
	}
	t.reading = &flight{request: request, cover: t.cover, generation: t.generation, version: t.version, began: now}
	return t.reading, true
}

// outdates reports whether a cursor stems from pages that were dropped. The caller holds mu.
func (t *tail) outdates(c cursor) bool {
	return c.tail.generation != 0 && c.tail.generation != t.generation
}

// last returns the newest page, or nil. The caller holds mu.
func (t *tail) last() *page {
	if len(t.pages) == 0 {
		return nil
	}
	return &t.pages[len(t.pages)-1]
}

// trim drops the pages beyond the limits, except that the newest one may have any size. The caller holds mu.
func (t *tail) trim(now time.Time) {
	events, bytes := 0, 0
	for i := len(t.pages) - 1; i >= 0; i-- {
		p, newer := &t.pages[i], len(t.pages)-1-i
		events, bytes = events+len(p.events), bytes+p.bytes
		switch old := now.Sub(p.at) > tailAge; {
		case old && newer == 0:
			t.drop()
			return
		case old, newer > 0 && (newer >= tailPages || events > tailEvents || bytes > tailBytes):
			t.pages = slices.Delete(t.pages, 0, i+1)
			return
		}
	}
}

// fly reads a page from the journal with the given id, and adds the page to the tail.
func (t *tail) fly(ctx context.Context, f *flight, journal string) {
	var read *page // nil: the read has failed
	defer f.done.Open()
	defer func() { t.land(f, read, ctx.Err() != nil) }() // also after a panic of the journal
	s := &scan.Scan{Request: f.request}
	p := page{after: persistence.Offset(s.After), version: f.version, at: f.began, heldSince: f.began}
	last := p.after
	for e, err := range t.journal.Events(scan.With(ctx, s), f.cover, p.after) {
		if err != nil || s.Yielded != len(p.events)+1 || s.Diverted || !s.IsLast(e.PersistenceID, e.Tags) {
			return
		}
		p.events, p.bytes, last = append(p.events, e), p.bytes+len(e.Payload), e.Offset
	}
	if s.Complete && s.Journal == journal && s.Filter == any(f.cover) && !s.Distorted(len(p.events), scan.Offset(last)) {
		p.Result = s.Result
		read = &p
	}
}

// land ends a flight. p is nil if the read has failed. The members then learn the cause from their own reads.
func (t *tail) land(f *flight, p *page, cancelled bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.reading = nil
	if p == nil && !cancelled || p != nil && t.wasteful(p) {
		t.pausedUntil = f.began.Add(tailPause)
		p = nil
	}
	last := t.last()
	switch {
	case f.generation != t.generation:
	case p == nil:
		t.drop()
	default:
		if last != nil && last.Held.Equal(p.Held) {
			p.heldSince = last.heldSince
		}
		t.pages = append(t.pages, *p)
	}
}

// wasteful reports whether the events that no member selects have cost more than the reads that the page saves.
// The caller holds mu.
func (t *tail) wasteful(p *page) bool {
	saved, unwanted := readCost*(len(t.members)-1), 0
	if len(p.events) <= saved {
		return false
	}
	for _, e := range p.events {
		if !slices.ContainsFunc(t.members, func(m *member) bool { return m.filter.Matches(e.Event) }) {
			unwanted++
		}
	}
	return unwanted > saved
}
