package management

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/troupe-go/troupe/internal/failure/errclass"
	"github.com/troupe-go/troupe/persistence"
)

const (
	erasureWindow      = 1024 // journal records per read in a search for deletions
	maxErasureSearches = 64   // maximum number of persistence ids whose search for deleted events is cached
)

// erasureFinder identifies events that an entity has deleted, but that the journal still holds
// because a projection or an outbox needs them. Only the entity's host knows that the erasure is
// pending, so the finder searches the journal for a persistence.Deleted event, which every node can
// read.
//
// To check one event, the finder must read all later events. It caches the results of long
// searches, because paging through a history would otherwise take quadratic time.
type erasureFinder struct {
	journal persistence.EventReader

	mu       sync.Mutex
	searches []erasureSearch // cached journal ranges that contain no deletion event, oldest entry first
}

// erasureSearch is a cached search result. It records that one persistence id has no
// persistence.Deleted event in a range of sequence numbers.
type erasureSearch struct {
	id          string
	first, last uint64
	// lastTime is the timestamp of the last record in the searched range. If that record later has
	// a different timestamp, the journal has lost records and reused their sequence numbers, so the
	// cached result is invalid.
	lastTime time.Time
}

// erasedTo searches the records of id in [first, highest] for the newest persistence.Deleted event.
// It returns the sequence number up to which that event deletes the history, or 0 if it finds none.
func (f *erasureFinder) erasedTo(ctx context.Context, id string, first, highest uint64) (uint64, error) {
	earlier, search := f.recall(id), erasureSearch{id: id, first: highest + 1, last: highest}
	isComplete := true
	defer func() { // cache even after a timeout, so that the next request can resume
		if isComplete {
			f.remember(search)
		}
	}()
	for search.first > first {
		to := search.first - 1
		from := max(first, to-min(to, erasureWindow)+1)
		deletion, searchedFrom := uint64(0), from
		read, skipped, err := f.visit(ctx, id, from, to, func(e persistence.Event) {
			if e.Name == persistence.DeletedName {
				deletion = e.Seq
			}
			if e.Seq == highest {
				search.lastTime = e.Time
			}
			if e.Seq == earlier.last && e.Time.Equal(earlier.lastTime) {
				searchedFrom = min(from, earlier.first)
			}
		})
		switch {
		case err != nil:
			return 0, fmt.Errorf("can't check whether the entity has deleted these events: %w", err)
		case deletion > 0:
			return deletion - 1, nil
		case read+skipped == 0: // a journal deletes the oldest events first, so there are no earlier ones
			return 0, nil
		}
		search.first = searchedFrom
		// A damaged record may turn out to be a deletion once it is repaired.
		isComplete = isComplete && skipped == 0
	}
	return 0, nil
}

// visit calls see for each record of id in [from, to], and returns the numbers of records read and
// skipped. It skips damaged records, because operators need the other events to understand the
// damage. It fails if ctx is done, if the journal is temporarily unavailable, or if erasureWindow
// records are unreadable.
func (f *erasureFinder) visit(ctx context.Context, id string, from, to uint64, see func(persistence.Event)) (read, skipped int, _ error) {
	for ; from <= to; from++ {
		var failure error
		for e, err := range f.journal.Replay(ctx, id, from, to) {
			if err != nil {
				failure = err
				break
			}
			see(e)
			read, from = read+1, max(from, e.Seq+1)
		}
		if failure == nil {
			break
		}
		skipped++
		if ctx.Err() != nil || errclass.Of(failure).Temporary() || skipped == erasureWindow {
			return read, skipped, failure
		}
	}
	return read, skipped, nil
}

func (f *erasureFinder) recall(id string) erasureSearch {
	f.mu.Lock()
	defer f.mu.Unlock()
	if i := slices.IndexFunc(f.searches, func(s erasureSearch) bool { return s.id == id }); i >= 0 {
		return f.searches[i]
	}
	return erasureSearch{}
}

func (f *erasureFinder) remember(search erasureSearch) {
	if search.first+erasureWindow > search.last {
		return // a short search is cheap to repeat
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	others := slices.DeleteFunc(f.searches, func(s erasureSearch) bool { return s.id == search.id })
	f.searches = append(others[max(0, len(others)+1-maxErasureSearches):], search)
}
