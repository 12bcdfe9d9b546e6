package projection

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/await"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/internal/pageread"
	"github.com/troupe-go/troupe/persistence/internal/scan"
)

// tail caches the newest events of a journal, so that the projections of an actor system that have
// caught up can share one read.
//
// The first subscriber that needs new events reads one page for all subscribers, before it calls
// its handler. The others take their events from memory. The tail never waits for a subscriber. If
// it can't return exactly the result of a direct read, or anything fails, the subscriber reads the
// journal itself.
type tail struct {
	journal     persistence.ReadJournal
	unsubscribe func() // cancels the journal's notifications; nil if it sends none

	mu sync.Mutex
	// subscribers lists the projections that use this cache. The slice is never modified in place.
	// Replacing it requires both tails.mu and tail.mu.
	subscribers []*subscriber
	// cover is the filter with which pages are read. It selects every event that any subscriber
	// selects.
	cover persistence.Filter
	pages []page // cached results of consecutive reads, oldest first
	// generation is incremented whenever all cached pages are dropped. Within a generation, each
	// page was read from the end offset of the previous one, so the journal has confirmed that no
	// restore has invalidated the earlier pages.
	generation uint64
	// version is incremented whenever the journal may have new events. A page that was read at an
	// older version may not reach the journal's end.
	version     uint64
	polledAt    time.Time
	reading     *pageRead // page read in progress, or nil
	pausedUntil time.Time
}

// tailPosition records whether a projection may use the shared cache of recent events, and which
// generation of that cache it last read.
type tailPosition struct {
	// follows is set if the projection may use the shared cache: it has caught up, and no wrapper
	// around its journal alters filters.
	follows bool
	// generation is the tail.generation of the cached pages that the projection last read, or 0 if
	// it last read the journal directly.
	generation uint64
}

// page is the cached result of one journal read that several projections share.
type page struct {
	scan.Result
	after  persistence.Offset
	events []persistence.Envelope
	bytes  int
	// version is the cache's change counter (tail.version) when this page's read began. If the
	// counter has grown since, the journal may have newer events.
	version uint64
	at      time.Time // time at which the page's read began
	// heldSince is when the tail first noticed the event that an open transaction is holding back
	// (Result.Held).
	heldSince time.Time
}

func (p *page) end() persistence.Offset { return persistence.Offset(p.Reached) }

// pageRead is a shared journal read in progress. One projection performs it, and others wait for
// done.
type pageRead struct {
	request    scan.Request
	cover      persistence.Filter
	generation uint64
	version    uint64
	began      time.Time
	done       actor.Latch
}

const (
	// pageEvents and pageBytes limit the number of events and the payload bytes of one cached page.
	pageEvents, pageBytes = 500, 1 << 20
	// These constants limit the pages, events, payload bytes and age of a tail's whole cache. A
	// projection that is further behind reads the journal itself.
	tailPages, tailEvents, tailBytes, tailAge = 256, 4096, 8 << 20, 5 * time.Second
	// maxPageWait is how long projections wait for another projection's shared read, measured from
	// the start of that read.
	maxPageWait = time.Second
	// readCost estimates the fixed cost of one database query, as the number of events that cost as
	// much to fetch.
	readCost = 100
	// tailPause is how long shared reads are suspended after one has failed, or has cost more than
	// it saved.
	tailPause = 2 * time.Second
)

// notified reports whether the journal notifies the tail of commits.
func (t *tail) notified() bool { return t.unsubscribe != nil }

// notify wakes all subscribed projections. The journal calls it when events have been committed.
func (t *tail) notify() {
	for _, m := range t.expire() {
		m.wake()
	}
}

// expire records that the journal may have events newer than the cached ones, and returns the
// subscribers.
func (t *tail) expire() []*subscriber {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.version++
	return t.subscribers
}

func (t *tail) setSubscribers(subscribers []*subscriber) {
	t.mu.Lock()
	defer t.mu.Unlock()
	cover := coverOf(subscribers)
	if cover != t.cover || len(subscribers) < 2 {
		t.drop()
	}
	t.subscribers, t.cover = subscribers, cover
}

// drop discards all cached pages and starts a new generation. The caller holds mu.
func (t *tail) drop() {
	t.pages = nil
	t.generation++
}

// serve returns the events after the reader's cursor from the cache that projections share. If the
// cache is out of date, it first reads the journal, or waits for another projection's read. It
// returns false if the reader must read the journal itself.
func (t *tail) serve(ctx context.Context, r reader) (excerpt, bool) {
	now := r.sys.Clock().Now()
	switch f, own := t.prepare(r.from, now); {
	case own:
		t.readPage(ctx, f, r.journal)
	case f != nil:
		if !await.Within(ctx, r.sys, &f.done, f.began.Add(maxPageWait).Sub(now)) {
			return excerpt{}, false
		}
	}
	e, ok := t.excerpt(r)
	if ok && !e.confirmed { // after a restore, the pages may span an offset that the journal has lost
		ok = issued(ctx, t.journal, r.cfg.Filter, r.from.offset) == nil
	}
	return e, ok
}

// prepare returns the shared read that a projection at from must wait for, or nil if the cache is
// recent enough or can't be used. If own is true, the read is new and the caller must perform it
// with readPage.
func (t *tail) prepare(from cursor, now time.Time) (f *pageRead, own bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.trim(now)
	if len(t.subscribers) < 2 || now.Before(t.pausedUntil) || t.isOutdated(from) {
		return nil, false
	}
	request := scan.Request{After: scan.Offset(from.offset), Events: pageEvents, Bytes: pageBytes, Window: from.window, Idle: from.idle}
	switch last := t.last(); {
	case last == nil:
	case from.offset.Before(last.end()), from.offset == last.end() && last.version == t.version:
		return nil, false
	case last.More: // the cache fell behind, and the subscribers have read on directly
		t.drop()
	default:
		request.After, request.Idle = last.Reached, last.end() == last.after && last.Held.IsZero()
	}
	if t.reading != nil {
		return t.reading, false
	}
	t.reading = &pageRead{request: request, cover: t.cover, generation: t.generation, version: t.version, began: now}
	return t.reading, true
}

// isOutdated reports whether c was read from a generation of cached pages that has since been
// dropped. The caller holds mu.
func (t *tail) isOutdated(c cursor) bool {
	return c.tail.generation != 0 && c.tail.generation != t.generation
}

// last returns the newest page, or nil. The caller holds mu.
func (t *tail) last() *page {
	if len(t.pages) == 0 {
		return nil
	}
	return &t.pages[len(t.pages)-1]
}

// trim evicts the oldest pages until the cache is within its size and age limits. The newest page
// is exempt from the size limits. The caller holds mu.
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

// readPage performs the shared read f and caches the result. It discards the result if the
// journal's id differs from journal, or a wrapper has altered the filter or the events.
func (t *tail) readPage(ctx context.Context, f *pageRead, journal string) {
	var read *page // stays nil if the read fails
	defer f.done.Open()
	// Deferred so that it also runs if the journal panics. It runs before done opens, so the
	// waiters find the page.
	defer func() { t.finishRead(f, read, ctx.Err() != nil) }()
	events, s := pageread.Read(ctx, t.journal.Events, offsetOf, f.cover, pageread.Query{Request: f.request})
	p := page{after: persistence.Offset(s.After), version: f.version, at: f.began, heldSince: f.began}
	for e, err := range events {
		if err != nil || !s.InStep() || s.Diverted || !s.IsLast(e.PersistenceID, e.Tags) {
			return
		}
		p.events, p.bytes = append(p.events, e), p.bytes+len(e.Payload)
	}
	if s.Reliable() && s.Journal == journal && s.Filter == any(f.cover) {
		p.Result = s.Result
		read = &p
	}
}

// finishRead completes the shared read f by adding p to the cache. If the read failed, p is nil and
// the cache is dropped; each projection then sees the error in its own direct read. A wasteful
// read, or a failure other than cancellation, suspends sharing for tailPause.
func (t *tail) finishRead(f *pageRead, p *page, cancelled bool) {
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

// wasteful reports whether a separate, filtered read for each subscriber would have been cheaper
// than the shared page p, because too many of its events match no subscriber's filter. The caller
// holds mu.
func (t *tail) wasteful(p *page) bool {
	saved, unwanted := readCost*(len(t.subscribers)-1), 0
	if len(p.events) <= saved {
		return false
	}
	for _, e := range p.events {
		if !slices.ContainsFunc(t.subscribers, func(m *subscriber) bool { return m.filter.Matches(e.Event) }) {
			unwanted++
		}
	}
	return unwanted > saved
}
