package persistencetest

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/troupe-go/troupe/persistence"
)

// follower reads the events of one kind as a projection does: each read continues from the offset of
// the last event.
type follower struct {
	journal persistence.ReadJournal
	kind    string
	after   persistence.Offset
	last    map[string]uint64 // sequence number of the last received event of each id
	got     []persistence.Envelope
}

// newFollowers returns n followers that use the stores of p in turn. If the stores can't be read
// across ids, it skips the check and returns nil.
func newFollowers(t testing.TB, p pair, kind string, n int) (all []*follower) {
	t.Helper()
	for i := range n {
		journal, ok := p[i%2].Store.(persistence.ReadJournal)
		if !ok {
			skip(t, "the store isn't a persistence.ReadJournal")
			return nil
		}
		all = append(all, &follower{journal: journal, kind: kind, last: map[string]uint64{}})
	}
	return all
}

// advance reads the events that are visible now, and returns an error if one was passed over.
func (f *follower) advance() error {
	for e, err := range f.journal.Events(context.Background(), persistence.Filter{Kind: f.kind}, f.after) {
		switch last := f.last[e.PersistenceID]; {
		case errors.Is(err, persistence.ErrUnavailable): // the other store may hold a lock
			return nil
		case err != nil:
			return fmt.Errorf("events after %v: %w", f.after, err)
		case e.Seq > last+1:
			return fmt.Errorf("a reader has missed event %d of %q while two stores were writing; "+
				"Events must stop before any offset at which another process may still commit", last+1, e.PersistenceID)
		case e.Seq <= last || !f.after.Before(e.Offset):
			return fmt.Errorf("event %d of %q at offset %v follows event %d of that id and the offset %v", e.Seq, e.PersistenceID, e.Offset, last, f.after)
		}
		f.last[e.PersistenceID], f.after, f.got = e.Seq, e.Offset, append(f.got, e)
	}
	return nil
}

// catchUp reads until f has received the events up to highest, which is given for each id. A store
// may show the events of another process with some delay.
func (f *follower) catchUp(t testing.TB, highest map[string]uint64) {
	t.Helper()
	retry(func() bool {
		if err := f.advance(); err != nil {
			t.Fatalf("%v", err)
		}
		return maps.Equal(f.last, highest)
	})
	for _, id := range slices.Sorted(maps.Keys(highest)) {
		if f.last[id] != highest[id] {
			t.Fatalf("after %v, a reader hasn't received event %d of %q; Events must yield the events of all stores on the database",
				visibleWithin, f.last[id]+1, id)
		}
	}
}

// sharedOrder lets several writers in each store read right after each append. That is when a reader
// is most likely to pass an unfinished append of the other store, because it has just committed a
// later offset itself.
func sharedOrder(t testing.TB, p pair) {
	const writers, appendsMin, appendsMax = 6, 48, 400
	followers := newFollowers(t, p, "order", writers)
	if followers == nil {
		return
	}
	name := func(w int) string { return fmt.Sprint("order/", w) }
	failures, stored := make([]error, writers), make([]uint64, writers)
	// The faster a store is, the shorter the moment in which it can go wrong, so it gets more tries.
	deadline := time.Now().Add(200 * time.Millisecond)
	more := func(i int) bool { return i < appendsMin || i < appendsMax && time.Now().Before(deadline) }
	var group sync.WaitGroup
	for w, f := range followers {
		group.Go(func() {
			for i := 0; more(i) && failures[w] == nil; i++ {
				last := stored[w] + 1
				if i < appendsMin && (i+w)%8 == 0 { // a long append gives the other store time to overtake it
					last += 50
				}
				if err := p[w%2].Append(context.Background(), name(w), epoch(1), Events(name(w), epoch(1), stored[w]+1, last)); err != nil {
					failures[w] = fmt.Errorf("append to %q: %w", name(w), err)
					return
				}
				stored[w], failures[w] = last, f.advance()
			}
		})
	}
	group.Wait()
	if err := errors.Join(failures...); err != nil {
		t.Fatalf("%v", err)
	}
	// One more event for each id turns a missed last event into a gap, which needs no timeout.
	highest := map[string]uint64{}
	for w, last := range stored {
		mustAppend(t, p[w%2], name(w), epoch(1), last+1, last+1)
		highest[name(w)] = last + 1
	}
	for _, f := range followers {
		f.catchUp(t, highest)
		for i, e := range f.got { // a projection that moves to another node keeps its offset
			if other := followers[0].got[i]; e.PersistenceID != other.PersistenceID || e.Offset != other.Offset {
				t.Fatalf("one reader has received an event of %q at offset %v where another has one of %q at %v; all stores must yield the same offsets",
					e.PersistenceID, e.Offset, other.PersistenceID, other.Offset)
			}
		}
	}
}

// orderedAfterKnown tests the order on which durable messages rely; see [persistence.ReadJournal].
func orderedAfterKnown(t testing.TB, p pair) {
	followers := newFollowers(t, p, "known", len(p))
	if followers == nil {
		return
	}
	var want []string
	highest := map[string]uint64{}
	for i := range 6 {
		id := fmt.Sprint("known/", i)
		mustAppend(t, p[i%2], id, epoch(1), 1, 1)
		mustClaim(t, p[(i+1)%2], id, epoch(1), 1) // reveals the event to the store that appends next
		want, highest[id] = append(want, id+":1"), 1
	}
	for _, f := range followers {
		f.catchUp(t, highest)
		wantNames(t, "appends through two stores, each after a claim that revealed the previous event", f.got, want...)
	}
}
