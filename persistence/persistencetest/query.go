package persistencetest

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"

	"github.com/troupe-go/troupe/persistence"
)

// ReadableJournal is a journal that can be read across persistence ids.
type ReadableJournal interface {
	persistence.Journal
	persistence.ReadJournal
}

// ReadJournal runs the conformance tests for an implementation of [persistence.ReadJournal]. open
// must return an empty journal every time it is called.
func ReadJournal(t testing.TB, open func(t testing.TB) ReadableJournal) {
	t.Helper()
	runAll(t, open, []check[ReadableJournal]{
		{"events of all ids come in the order of their commits", commitOrder},
		{"the largest event of the contract can be read", largestEventRead},
		{"filters select what they say, and their parts cover everything once", filters},
		{"deleted events are left out", deletedInQueries},
		{"the offset of an event can be looked up", offsets},
		{"a reader that continues from its last offset misses nothing while many write", nothingMissed},
		{"an offset that the journal never gave out is refused", offsetAhead},
		{"bounded reads yield every selected event once, within their limits", boundedReads},
		{"a bounded read reports the deletions that it passes", reportedDeletions},
		{"listeners are told about new events", notified},
		{"the ids can be listed by pages", listed},
	})
}

func read(t testing.TB, j persistence.ReadJournal, f persistence.Filter, after persistence.Offset) []persistence.Envelope {
	t.Helper()
	var all []persistence.Envelope
	for e, err := range j.Events(context.Background(), f, after) {
		if err != nil {
			t.Fatalf("events after %v: %v", after, err)
		}
		if !after.Before(e.Offset) {
			t.Fatalf("event %d of %q has offset %v, which is not after %v", e.Seq, e.PersistenceID, e.Offset, after)
		}
		after = e.Offset
		all = append(all, e)
	}
	return all
}

func names(events []persistence.Envelope) []string {
	all := []string{}
	for _, e := range events {
		all = append(all, fmt.Sprintf("%s:%d", e.PersistenceID, e.Seq))
	}
	return all
}

func wantNames(t testing.TB, what string, got []persistence.Envelope, want ...string) {
	t.Helper()
	if !slices.Equal(names(got), append([]string{}, want...)) {
		t.Fatalf("%s: got events %v, want %v", what, names(got), want)
	}
}

func commitOrder(t testing.TB, j ReadableJournal) {
	wantNames(t, "an empty journal", read(t, j, persistence.Filter{}, persistence.Offset{}))
	mustAppend(t, j, "b/1", epoch(1), 1, 2)
	mustAppend(t, j, "a/1", epoch(1), 1, 1)
	mustAppend(t, j, "b/1", epoch(1), 3, 3)
	all := read(t, j, persistence.Filter{}, persistence.Offset{})
	wantNames(t, "all", all, "b/1:1", "b/1:2", "a/1:1", "b/1:3")
	for i, want := range slices.Concat(Events("b/1", epoch(1), 1, 2), Events("a/1", epoch(1), 1, 1), Events("b/1", epoch(1), 3, 3)) {
		if diff := differ(all[i].Event, want); diff != "" {
			t.Fatalf("event %d of %q: %s", want.Seq, want.PersistenceID, diff)
		}
	}
	wantNames(t, "after the second", read(t, j, persistence.Filter{}, all[1].Offset), "a/1:1", "b/1:3")
	wantNames(t, "after the last", read(t, j, persistence.Filter{}, all[3].Offset))
	for range j.Events(context.Background(), persistence.Filter{}, persistence.Offset{}) {
		break // the journal must cope with a reader that stops early
	}
}

// listed tests the optional [persistence.IDReader].
func listed(t testing.TB, j ReadableJournal) {
	reader, ok := j.(persistence.IDReader)
	if !ok {
		skip(t, "the journal isn't a persistence.IDReader")
		return
	}
	for _, id := range []string{"b/2", "b/10", "a", "b", "c", "B/1", "b%1"} {
		mustAppend(t, j, id, epoch(1), 1, 1)
	}
	if _, err := j.Claim(context.Background(), "b/0", epoch(1)); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		prefix, after string
		limit         int
		want          []string
	}{
		{"", "", 100, []string{"B/1", "a", "b", "b%1", "b/10", "b/2", "c"}},
		{"b/", "", 100, []string{"b/10", "b/2"}},
		{"b/", "b/10", 100, []string{"b/2"}},
		{"", "b", 2, []string{"b%1", "b/10"}},
		{"b%", "a", 100, []string{"b%1"}},
		{"d", "", 100, nil},
		{"", "", 0, nil},
	} {
		ids, err := reader.IDs(context.Background(), c.prefix, c.after, c.limit)
		if err != nil || !slices.Equal(ids, c.want) {
			t.Fatalf("ids with prefix %q after %q, %d at most: got %q, %v, want %q", c.prefix, c.after, c.limit, ids, err, c.want)
		}
	}
}

func filters(t testing.TB, j ReadableJournal) {
	var all []string
	for i := range 60 {
		id := fmt.Sprintf("%s/%d", []string{"cart", "order"}[i%2], i)
		mustAppend(t, j, id, epoch(1), 1, 3)
		all = append(all, id)
	}
	carts := read(t, j, persistence.Filter{Kind: "cart"}, persistence.Offset{})
	if len(carts) != 90 || persistence.KindOf(carts[0].PersistenceID) != "cart" {
		t.Fatalf("%d events of carts, want 90", len(carts))
	}
	tagged := read(t, j, persistence.Filter{Kind: "order", Tag: "mod3=2"}, persistence.Offset{})
	if len(tagged) != 30 || tagged[0].Seq != 2 {
		t.Fatalf("%d tagged events of orders, want 30", len(tagged))
	}
	first := read(t, j, persistence.Filter{ID: "cart/4"}, persistence.Offset{})
	wantNames(t, "of one id", first, "cart/4:1", "cart/4:2", "cart/4:3")
	wantNames(t, "of one id, after its first event", read(t, j, persistence.Filter{ID: "cart/4"}, first[0].Offset), "cart/4:2", "cart/4:3")
	wantNames(t, "of an id without events", read(t, j, persistence.Filter{ID: "cart/5"}, persistence.Offset{}))
	seen := map[string]int{}
	for part := range 3 {
		for _, e := range read(t, j, persistence.Filter{}.Part(part, 3), persistence.Offset{}) {
			seen[e.PersistenceID]++
		}
	}
	for _, id := range all {
		if seen[id] != 3 {
			t.Fatalf("three readers that share the slices got %d events of %q, want 3", seen[id], id)
		}
	}
	for _, err := range j.Events(context.Background(), persistence.Filter{EndSlice: persistence.SliceCount + 1}, persistence.Offset{}) {
		wantError(t, "a slice that doesn't exist", err, persistence.ErrInvalid)
	}
}

func deletedInQueries(t testing.TB, j ReadableJournal) {
	mustAppend(t, j, "x", epoch(1), 1, 4)
	mustAppend(t, j, "y", epoch(1), 1, 1)
	if err := j.DeleteTo(context.Background(), "x", epoch(1), 3); err != nil {
		t.Fatal(err)
	}
	wantNames(t, "after a deletion", read(t, j, persistence.Filter{}, persistence.Offset{}), "x:4", "y:1")
}

func offsets(t testing.TB, j ReadableJournal) {
	ctx := context.Background()
	mustAppend(t, j, "x", epoch(1), 1, 2)
	mustAppend(t, j, "y", epoch(1), 1, 1)
	for _, e := range read(t, j, persistence.Filter{}, persistence.Offset{}) {
		at, err := j.OffsetOf(ctx, e.PersistenceID, e.Seq)
		if err != nil || at != e.Offset {
			t.Fatalf("offset of event %d of %q is %v, %v; the event said %v", e.Seq, e.PersistenceID, at, err, e.Offset)
		}
		if parsed, err := persistence.ParseOffset(at.String()); err != nil || parsed != at {
			t.Fatalf("offset %v is read as %v, %v", at, parsed, err)
		}
	}
	for _, id := range []string{"x", "nobody"} {
		if at, err := j.OffsetOf(ctx, id, 3); err != nil || !at.IsZero() {
			t.Fatalf("offset of event 3 of %q, which doesn't exist, is %v, %v", id, at, err)
		}
	}
}

// nothingMissed reads repeatedly, each time from the last offset, while many writers
// append: a reader must never see commits in a different order than their offsets.
func nothingMissed(t testing.TB, j ReadableJournal) {
	const writers, events = 12, 40
	var group sync.WaitGroup
	for w := range writers {
		group.Go(func() {
			random := rand.New(rand.NewPCG(1, uint64(w)))
			id := fmt.Sprintf("missed/%d", w)
			for seq := uint64(1); seq <= events; {
				last := min(seq+uint64(random.IntN(3)), events)
				if err := j.Append(context.Background(), id, epoch(1), Events(id, epoch(1), seq, last)); err != nil {
					t.Errorf("append to %q: %v", id, err)
					return
				}
				seq = last + 1
			}
		})
	}
	written := make(chan struct{})
	go func() { group.Wait(); close(written) }()
	seen := map[string]uint64{}
	var after persistence.Offset
	for last := false; ; {
		select {
		case <-written:
			last = true
		default:
		}
		for _, e := range read(t, j, persistence.Filter{}, after) {
			if e.Seq != seen[e.PersistenceID]+1 {
				t.Fatalf("event %d of %q follows event %d", e.Seq, e.PersistenceID, seen[e.PersistenceID])
			}
			seen[e.PersistenceID], after = e.Seq, e.Offset
		}
		if last {
			break
		}
	}
	for w := range writers {
		if id := fmt.Sprintf("missed/%d", w); seen[id] != events {
			t.Fatalf("the reader got %d events of %q, want %d", seen[id], id, events)
		}
	}
}

func offsetAhead(t testing.TB, j ReadableJournal) {
	mustAppend(t, j, "x", epoch(1), 1, 1)
	pairs := 0
	for _, err := range j.Events(context.Background(), persistence.Filter{}, persistence.Offset{Commit: 1 << 62}) {
		pairs++
		wantError(t, "events", err, persistence.ErrOffsetAhead)
	}
	if pairs != 1 {
		t.Fatalf("got %d pairs, want the error alone", pairs)
	}
}

func notified(t testing.TB, j ReadableJournal) {
	n, ok := j.(persistence.Notifier)
	if !ok {
		skip(t, "the journal isn't a persistence.Notifier")
		return
	}
	told := make(chan struct{}, 1000)
	stop := n.Notify(func() {
		select {
		case told <- struct{}{}:
		default:
		}
	})
	forget := func() {
		for len(told) > 0 {
			<-told
		}
	}
	forget() // a call before the append doesn't announce it
	mustAppend(t, j, "x", epoch(1), 1, 1)
	_, ok = receive(told, visibleWithin)
	stop()
	if !ok {
		t.Fatalf("the journal is a persistence.Notifier, but hasn't called its listener within %v after an append", visibleWithin)
	}
	stop()
	forget()
	mustAppend(t, j, "x", epoch(1), 2, 2)
	if len(told) > 0 {
		t.Fatal("told after it had stopped to listen")
	}
}
