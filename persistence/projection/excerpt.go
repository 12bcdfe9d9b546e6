package projection

import (
	"slices"
	"time"

	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/internal/scan"
)

// excerpt is the result of one read that was served from the shared cache of recent events (see
// [tail]). Its fields have the same meaning as in [batch].
type excerpt struct {
	// events holds the selected events. Their payloads and tags are shared with other projections
	// and must not be modified.
	events   []persistence.Envelope
	reached  persistence.Offset
	more     bool
	held     time.Time
	window   int
	notifies bool
	stale    bool
	position tailPosition
	// confirmed is set if the reader's offset is known to be valid in the journal from which the
	// pages were cached. Otherwise the journal must be asked, because a restore may have lost that
	// offset.
	confirmed bool
}

// maxSharedHold is how long a projection keeps using shared reads while a committed event is held
// back by an earlier open transaction. The event counts as lag, but may match only another
// projection's filter, so after this time the projection reads with its own filter.
const maxSharedHold = time.Second

// excerpt returns the cached events that follow r's cursor and match its filter. It returns false
// if the cache can't give the same result as a read of the journal.
func (t *tail) excerpt(r reader) (excerpt, bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	from, filter, last := r.from.offset, r.cfg.Filter, t.last()
	switch {
	case last == nil || last.Journal != r.journal || t.isOutdated(r.from):
		return excerpt{}, false
	case from.Before(t.pages[0].after) || last.end().Before(from):
		return excerpt{}, false
	case !last.Held.IsZero() && filter != t.cover && last.at.Sub(last.heldSince) >= maxSharedHold:
		return excerpt{}, false
	}
	e := excerpt{
		reached: last.end(), more: last.More, held: last.Held, window: last.NextWindow, notifies: last.Notifies,
		stale: last.version != t.version, position: tailPosition{follows: !last.More, generation: t.generation},
		confirmed: r.from.tail.generation != 0 || from == last.end(),
	}
	bytes := 0
	for i := range t.pages {
		p := &t.pages[i]
		e.confirmed = e.confirmed || from == p.after
		if !from.Before(p.end()) {
			continue
		}
		if p.mayHaveMissed(filter) {
			return excerpt{}, false
		}
		for _, event := range p.events {
			if !from.Before(event.Offset) || !filter.Matches(event.Event) {
				continue
			}
			if n := len(e.events); n >= r.most || bytes >= r.cfg.batchBytes() {
				e.reached, e.more, e.position.follows = e.events[n-1].Offset, true, true
				return e, true
			}
			e.events, bytes = append(e.events, event), bytes+len(event.Payload)
		}
	}
	return e, true
}

// mayHaveMissed reports whether events that f selects may have been deleted before the page was
// read. It ignores f.Tag, because the page doesn't record the tags of deleted events.
func (p *page) mayHaveMissed(f persistence.Filter) bool {
	f.Tag = ""
	return len(p.Deleted) >= scan.DeletedMax ||
		slices.ContainsFunc(p.Deleted, func(d scan.Event) bool { return f.Matches(persistence.Event{PersistenceID: d.ID}) })
}
