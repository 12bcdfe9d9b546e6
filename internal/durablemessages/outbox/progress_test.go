package outbox_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/durablemessages/outbox"
)

func TestAReaderGetsTheLastProgressOfItsOwnJournal(t *testing.T) {
	start := outbox.Offset{Commit: 3}
	initial := outbox.Progress{Start: start, Done: start}
	later := outbox.Progress{Start: start, Done: outbox.Offset{Commit: 9}, Listed: 1}
	foreign := outbox.Progress{Start: outbox.Offset{Commit: 4}, Done: later.Done, Listed: 1}
	for _, c := range []struct {
		name   string
		stored []outbox.Record
		want   outbox.Progress
		err    string
	}{
		{name: "nothing is stored", want: initial},
		{name: "several are stored", stored: []outbox.Record{initial, outbox.Listing{Listed: true}, later}, want: later},
		{name: "it is from another journal", stored: []outbox.Record{foreign}, want: outbox.Progress{Start: start, Done: start, Listed: 1}, err: "another journal"},
	} {
		t.Run(c.name, func(t *testing.T) {
			replay := func(yield func(outbox.Record, error) bool) {
				for _, r := range c.stored {
					if !yield(r, nil) {
						return
					}
				}
			}
			var seen []outbox.Record
			last, err := outbox.ReadProgress(replay, func(r outbox.Record) (uint64, []byte) { return 1, r.Append(nil) },
				func(r outbox.Record) { seen = append(seen, r) })
			require.NoError(t, err)
			require.Equal(t, c.stored, seen)
			got, err := last.From("order", start)
			require.Equal(t, c.want, got)
			if c.err == "" {
				require.NoError(t, err)
			} else {
				require.ErrorContains(t, err, c.err)
			}
		})
	}
}
