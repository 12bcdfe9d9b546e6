package persistencetest

import (
	"bytes"
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"sort"
	"strings"
	"testing"

	"github.com/troupe-go/troupe/internal/storage/journals"
	"github.com/troupe-go/troupe/persistence"
)

// noise returns size bytes that are the same in every run. They can't be compressed to fit a smaller
// limit, and they reveal a store that reassembles the parts of a payload in the wrong order.
func noise(size int) []byte {
	data := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{}).Read(data) // never fails
	return data
}

// largestEvent returns an event whose id, name, payload and tags are all as large as possible.
func largestEvent() persistence.Event {
	e := persistence.Event{
		PersistenceID: strings.Repeat("i", journals.IDMax), Epoch: epoch(1), Seq: 1, Time: base,
		Name:    strings.Repeat("n", journals.NameMax),
		Payload: noise(persistence.PayloadMax),
	}
	for i := range persistence.TagsMax {
		e.Tags = append(e.Tags, fmt.Sprintf("%0*d", journals.NameMax, i))
	}
	return e
}

// appendLargestEvent appends the result of largestEvent, and returns it. If the journal declares a
// lower limit, it skips the check and returns false.
func appendLargestEvent(t testing.TB, j persistence.Journal) (persistence.Event, bool) {
	t.Helper()
	e := largestEvent()
	if ownCheck(j, e.PersistenceID, []persistence.Event{e}) != nil {
		skip(t, "the journal's CheckAppendLimits refuses the largest event")
		return e, false
	}
	if err := j.Append(context.Background(), e.PersistenceID, e.Epoch, []persistence.Event{e}); err != nil {
		t.Fatalf("append of the largest event: %v", err)
	}
	return e, true
}

func largestEventStored(t testing.TB, j persistence.Journal) {
	if e, ok := appendLargestEvent(t, j); ok {
		wantStored(t, j, e.PersistenceID, []persistence.Event{e})
	}
}

func largestEventRead(t testing.TB, j ReadableJournal) {
	e, ok := appendLargestEvent(t, j)
	if !ok {
		return
	}
	for _, f := range []persistence.Filter{{}, {ID: e.PersistenceID}, {Tag: e.Tags[len(e.Tags)-1]}} {
		got := read(t, j, f, persistence.Offset{})
		wantNames(t, "the largest event", got, e.PersistenceID+":1")
		if diff := differ(got[0].Event, e); diff != "" {
			t.Fatalf("the largest event: %s", diff)
		}
	}
}

// largestAppend reaches the limits on the number of events and on their size in one append, which
// is the largest request that a store must send to its database.
func largestAppend(t testing.TB, j persistence.Journal) {
	const id = "largest"
	events, rest := Events(id, epoch(1), 1, journals.AppendMax), noise(journals.AppendBytesMax)
	for i := range events {
		// The large events are first, so that a journal that declares only a lower number of events
		// still receives most of the bytes.
		size := len(rest) / (len(events) - i)
		if len(rest) > persistence.PayloadMax {
			size = persistence.PayloadMax
		}
		events[i].Payload, rest = rest[:size:size], rest[size:]
	}
	events = events[:acceptedEvents(j, id, events)]
	appendWithinLimits(t, j, id, events)
}

// ownCheck checks events against j's own size limits if j is a [persistence.AppendChecker], and
// otherwise returns nil.
func ownCheck(j persistence.Journal, id string, events []persistence.Event) error {
	if checker, ok := j.(persistence.AppendChecker); ok {
		return checker.CheckAppendLimits(id, events)
	}
	return nil
}

// acceptedEvents returns how many of events, from the first one on, j's own limits allow in one
// append.
func acceptedEvents(j persistence.Journal, id string, events []persistence.Event) int {
	return sort.Search(len(events), func(n int) bool { return ownCheck(j, id, events[:n+1]) != nil })
}

// appendWithinLimits checks that j stores events, which its own limits allow, in one append.
func appendWithinLimits(t testing.TB, j persistence.Journal, id string, events []persistence.Event) {
	t.Helper()
	if err := j.Append(context.Background(), id, epoch(1), events); err != nil {
		size, rule := 0, "which a journal must accept unless it is a persistence.AppendChecker"
		for _, e := range events {
			size += len(e.Payload)
		}
		if _, ok := j.(persistence.AppendChecker); ok {
			rule = "which CheckAppendLimits accepts"
		}
		t.Fatalf("append of %d events with %d bytes, %s: %v", len(events), size, rule, err)
	}
	wantStored(t, j, id, events)
}

// ownLimits verifies that Append agrees with a [persistence.AppendChecker], by appending just
// within and just beyond its limits, with small and with large events.
func ownLimits(t testing.TB, j persistence.Journal) {
	if _, ok := j.(persistence.AppendChecker); !ok {
		skip(t, "the journal isn't a persistence.AppendChecker")
		return
	}
	for _, size := range []int{1, 64 << 10} {
		id, payload := fmt.Sprint("limit|", size), bytes.Repeat([]byte{0xfe}, size)
		events := Events(id, epoch(1), 1, uint64(min(journals.AppendMax, journals.AppendBytesMax/size)))
		for i := range events {
			events[i].Payload = payload
		}
		most := acceptedEvents(j, id, events)
		if most < len(events) {
			what := fmt.Sprintf("%d events of %d bytes", most+1, size)
			wantError(t, "CheckAppendLimits of "+what, ownCheck(j, id, events[:most+1]), persistence.ErrInvalid)
			wantError(t, "append of "+what+", which CheckAppendLimits refuses", j.Append(context.Background(), id, epoch(1), events[:most+1]), persistence.ErrInvalid)
			wantHighest(t, j, id, 0)
		}
		appendWithinLimits(t, j, id, events[:most])
	}
}

func largestSnapshot(t testing.TB, s persistence.SnapshotStore) {
	snap := snapshot(strings.Repeat("i", journals.IDMax), 1)
	snap.Name, snap.Payload = strings.Repeat("n", journals.NameMax), noise(persistence.SnapshotMax)
	if err := s.SaveSnapshot(context.Background(), snap); err != nil {
		t.Fatalf("save of a snapshot with %d bytes and the longest id and name, which every store must accept: %v", len(snap.Payload), err)
	}
	wantSnapshot(t, s, snap.PersistenceID, math.MaxUint64, snap)
}
