package pageread_test

import (
	"cmp"
	"context"
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/persistence/internal/pageread"
	"github.com/troupe-go/troupe/persistence/internal/scan"
)

func TestAFinishedPageHoldsOnlyWhatCanBeTrusted(t *testing.T) {
	type finished struct {
		Result scan.Result
		Plain  bool
		Events []uint64
		Err    error
	}
	ignoring := func(_ context.Context, f string, after scan.Offset) events { return store(t.Context(), f, after) }
	diverting := func(ctx context.Context, f string, _ scan.Offset) events { return store(ctx, f, offsetOf(2)) }
	endless := func(context.Context, string, scan.Offset) events {
		return func(yield func(uint64, error) bool) {
			for e := uint64(2); yield(e, nil); e++ {
			}
		}
	}
	cutAt := func(commit uint64) scan.Result { return scan.Result{Reached: offsetOf(commit), More: true} }
	for _, c := range []struct {
		name    string
		journal journal
		id      string
		size    int
		discard func(uint64) bool
		refuse  error // the result of Add
		want    finished
	}{
		{name: "a store", journal: store, want: finished{
			Result: scan.Result{Journal: "store", Yielded: 2, Complete: true, Reached: offsetOf(3)}, Events: []uint64{2, 3},
		}},
		{name: "another journal", journal: store, id: "other", want: finished{Err: pageread.ErrOtherJournal}},
		{name: "another journal without a selected event", id: "other", want: finished{Err: pageread.ErrOtherJournal},
			journal: func(ctx context.Context, _ string, after scan.Offset) events {
				scan.Take(ctx, after, "store", "").Complete = true
				return func(func(uint64, error) bool) {}
			}},
		{name: "too many events", journal: ignoring, want: finished{Result: cutAt(3), Events: []uint64{2, 3}}},
		{name: "too many bytes", journal: ignoring, size: 100, want: finished{Result: cutAt(2), Events: []uint64{2}}},
		{name: "a dropped event", journal: replacingThird(nil), want: finished{Result: cutAt(2), Events: []uint64{2}, Plain: true}},
		{name: "a changed starting offset", journal: diverting, want: finished{Result: cutAt(4), Events: []uint64{3, 4}, Plain: true}},
		{name: "an error", journal: replacingThird(io.EOF, 0), want: finished{Events: []uint64{2}, Err: io.EOF}},
		{name: "the reader refuses an event", journal: endless, refuse: io.EOF, want: finished{Events: []uint64{2}, Err: io.EOF}},
		{name: "only leading events are discarded", journal: ignoring, discard: func(e uint64) bool { return e != 3 },
			want: finished{Result: cutAt(4), Events: []uint64{3, 4}}},
		{name: "all events are discarded", journal: ignoring, discard: func(uint64) bool { return true },
			want: finished{Result: scan.Result{Reached: offsetOf(5)}}},
		{name: "too many events are discarded", journal: endless, discard: func(uint64) bool { return true },
			want: finished{Result: cutAt(1 + 16_384)}},
	} {
		t.Run(c.name, func(t *testing.T) {
			collector := pageread.Collector[uint64]{Journal: cmp.Or(c.id, "store"), Most: 2, SizeOf: func(uint64) int { return c.size }, Discard: c.discard}
			q := pageread.Query{Request: scan.Request{After: offsetOf(1), Events: 2, Bytes: 100}}
			var got finished
			collector.Add = func(e uint64) error {
				got.Events = append(got.Events, e)
				return c.refuse
			}
			page, err := collector.Finish(pageread.Read(t.Context(), c.journal, offsetOf, "", q))
			got.Result, got.Plain, got.Err = page.Result, page.Plain, err
			require.Equal(t, c.want, got)
		})
	}
}
