package projection

import (
	"slices"
	"time"

	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/internal/scan"
)

// excerpt is the part of a tail's pages that one read of a projection gets. Its fields are those of a [batch].
type excerpt struct {
	events   []persistence.Envelope // shared with other projections
	reached  persistence.Offset
	more     bool
	held     time.Time
	window   int
	notifies bool
	stale    bool
	position tailPosition
	// confirmed says that the reader's offset is known to belong to the history of the pages.
	confirmed bool
}

// maxSharedHold is how long a projection reports an event that waits behind the horizon as its own, although
// only another member may select that event.
const maxSharedHold = time.Second

// excerpt returns what the pages have for a reader. It reports false if they can't replace a read of the journal.
func (t *tail) excerpt(r reader) (excerpt, bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	from, filter, last := r.from.offset, r.cfg.Filter, t.last()
	switch {
	case last == nil || last.Journal != r.journal || t.outdates(r.from):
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

// mayHaveMissed reports whether events that a filter selects may have been deleted before the page was read. Only
// the journal knows their tags.
func (p *page) mayHaveMissed(f persistence.Filter) bool {
	f.Tag = ""
	return len(p.Deleted) >= scan.DeletedMax ||
		slices.ContainsFunc(p.Deleted, func(d scan.Event) bool { return f.Matches(persistence.Event{PersistenceID: d.ID}) })
}
