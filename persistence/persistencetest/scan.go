package persistencetest

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/internal/scan"
)

// withoutScans is the reason for skipping the checks in this file. They apply only to journals that
// honour the read limits in a scan.Scan: Troupe's own, those built on package storekit, and
// wrappers of either.

const withoutScans = "the journal's Events doesn't carry out the bounded reads of package storekit"

// scanAll reads the events that match f from q.After to the end of the journal, in repeated reads
// with the limits of q. sum holds the final offset and all reported deletions. ok is false if the
// journal doesn't support such limits.
func scanAll(t testing.TB, j persistence.ReadJournal, f persistence.Filter, q scan.Request) (all []persistence.Envelope, sum scan.Result, ok bool) {
	t.Helper()
	for {
		s := &scan.Scan{Request: q}
		received, bytes, last := 0, 0, q.After
		for e, err := range j.Events(scan.With(context.Background(), s), f, persistence.Offset(q.After)) {
			if err != nil {
				t.Fatalf("events after %v: %v", q.After, err)
			}
			if s.Journal != "" && !s.Diverted && s.Yielded == received+1 && (received >= q.Events || bytes >= q.Bytes) {
				t.Fatalf("an event follows %d events with %d bytes; the limits are %d and %d", received, bytes, q.Events, q.Bytes)
			}
			all, received, bytes, last = append(all, e), received+1, bytes+len(e.Payload), scan.Offset(e.Offset)
		}
		if !s.Complete || s.Distorted(received, last) {
			return nil, sum, false
		}
		if s.More && s.Reached == q.After {
			t.Fatalf("a read after %v makes no progress", q.After)
		}
		sum.Reached, sum.Deleted = s.Reached, append(sum.Deleted, s.Deleted...)
		q.After, q.Window = s.Reached, s.NextWindow
		if !s.More {
			return all, sum, true
		}
	}
}

func boundedReads(t testing.TB, j ReadableJournal) {
	start := time.Unix(1_700_000_000, 0)
	for seq := uint64(1); seq < 12; seq += 3 {
		for _, id := range []string{"cart/1", "cart|2", "carts/3", "order/4", "cart"} {
			events := Events(id, epoch(1), seq, seq+2)
			for i := range events {
				events[i].Time, events[i].Payload = start.Add(time.Duration(events[i].Seq)*time.Second), make([]byte, 10)
			}
			if err := j.Append(context.Background(), id, epoch(1), events); err != nil {
				t.Fatal(err)
			}
		}
	}
	stored := read(t, j, persistence.Filter{}, persistence.Offset{})
	for _, f := range []persistence.Filter{
		{}, {Kind: "cart"}, {Kind: "cart/1"}, {Tag: "mod3=2"}, {Tag: "mod3"}, {ID: "order/4"}, {ID: "cart|2", Tag: "mod3=2"}, {ID: "cart/1", Kind: "order"},
		persistence.Filter{}.Part(0, 2), persistence.Filter{}.Part(1, 2),
	} {
		for _, q := range []scan.Request{
			{Events: 7, Bytes: 1 << 20}, {Events: 500, Bytes: 95, Idle: true}, {Events: 9, Bytes: 1 << 20, Since: start.Add(8 * time.Second)}, {Events: 1, Bytes: 1, Skip: true},
		} {
			got, sum, ok := scanAll(t, j, f, q)
			if !ok {
				skip(t, withoutScans)
				return
			}
			want := slices.DeleteFunc(slices.Clone(stored), func(e persistence.Envelope) bool { return q.Skip || !f.Matches(e.Event) || e.Time.Before(q.Since) })
			wantNames(t, fmt.Sprintf("filter %+v, request %+v", f, q), got, names(want)...)
			if end := stored[len(stored)-1].Offset; persistence.Offset(sum.Reached) != end {
				t.Fatalf("filter %+v: the reads end at %v, the journal at %v", f, sum.Reached, end)
			}
		}
	}
}

func reportedDeletions(t testing.TB, j ReadableJournal) {
	ctx := context.Background()
	mustAppend(t, j, "cart/1", epoch(1), 1, 4)
	mustAppend(t, j, "state/1", epoch(1), 1, 3)
	untagged := Events("order/1", epoch(1), 1, 1)
	untagged[0].Tags = nil
	if err := j.Append(ctx, "order/1", epoch(1), untagged); err != nil {
		t.Fatal(err)
	}
	stored := read(t, j, persistence.Filter{}, persistence.Offset{})
	for _, err := range []error{
		j.DeleteTo(ctx, "cart/1", epoch(1), 3), j.DeleteTo(ctx, "order/1", epoch(1), 1), j.DeleteTo(scan.Superseded(ctx), "state/1", epoch(1), 2),
	} {
		if err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []struct {
		f     persistence.Filter
		after int // number of events that the reader has already read
		want  []string
	}{
		{persistence.Filter{}, 2, []string{"cart/1:3", "order/1:1"}},
		{persistence.Filter{}, 3, []string{"order/1:1"}},
		{persistence.Filter{}, len(stored), nil},
		{persistence.Filter{Kind: "order"}, 1, []string{"order/1:1"}},
		{persistence.Filter{ID: "cart/1"}, 1, []string{"cart/1:3"}},
		{persistence.Filter{Tag: "mod3=2"}, 1, []string{"cart/1:3"}},
	} {
		_, sum, ok := scanAll(t, j, c.f, scan.Request{After: scan.Offset(stored[c.after-1].Offset), Events: 2, Bytes: 1 << 20, Idle: true})
		if !ok {
			skip(t, withoutScans)
			return
		}
		var got []string
		for _, d := range sum.Deleted {
			got = append(got, fmt.Sprintf("%s:%d", d.ID, d.Seq))
		}
		if !slices.Equal(got, c.want) {
			t.Fatalf("filter %+v after %d events: got the deletions %v, want %v", c.f, c.after, got, c.want)
		}
	}
}
