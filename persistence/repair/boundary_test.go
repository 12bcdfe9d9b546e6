package repair_test

import (
	"context"
	"iter"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/durablemessages/outbox"
	"github.com/troupe-go/troupe/internal/storage/journals"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/repair"
)

// withDamage is a store in which one event of every id doesn't match its checksum.
type withDamage struct {
	*persistence.Memory
	seq uint64
}

func (d withDamage) Replay(ctx context.Context, id string, from, to uint64) iter.Seq2[persistence.Event, error] {
	if from <= d.seq && d.seq <= to {
		return func(yield func(persistence.Event, error) bool) { yield(persistence.Event{}, persistence.ErrCorrupt) }
	}
	return d.Memory.Replay(ctx, id, from, to)
}

func TestATruncationLeavesNoRecordsWithoutTheirEvents(t *testing.T) {
	// Each letter is an event of the behaviour, a message, the position of a message, the id of a
	// command, or a change to reminders.
	kinds := map[rune]persistence.Event{
		'e': {Name: "event"},
		'm': {Name: journals.HandledName, Tags: []string{outbox.Tag}, Payload: new(outbox.Message).Append(nil)},
		'p': {Name: journals.HandledName, Payload: []byte("\x01k\x00\x01\x01l\x02\x00\x00")},
		'c': {Name: journals.HandledName, Payload: []byte("\x01k\x00\x00")},
		'r': {Name: journals.HandledName},
	}
	for name, c := range map[string]struct {
		appends              []string
		after, damaged, kept uint64
	}{
		"a message and its damaged event":      {[]string{"e", "mre"}, 3, 4, 1},
		"a decision and its damaged state":     {[]string{"e", "rpe", "e"}, 3, 4, 1},
		"a message and some of its events":     {[]string{"e", "meee"}, 3, 4, 1},
		"an intact append":                     {[]string{"e", "mee"}, 3, 0, 1},
		"a whole append before a damaged one":  {[]string{"e", "me", "e"}, 3, 4, 3},
		"a whole append without events":        {[]string{"e", "mp", "e"}, 3, 0, 3},
		"an append without messages":           {[]string{"me", "re"}, 3, 4, 3},
		"a message and the last of two events": {[]string{"e", "mee", "e"}, 3, 4, 1},
		"only records before a damaged append": {[]string{"e", "mp", "e"}, 3, 4, 3},
		"a command and its damaged event":      {[]string{"e", "ce"}, 2, 3, 1},
		"a command and its damaged reminder":   {[]string{"e", "cr"}, 2, 3, 1},
		"a reminder and its intact event":      {[]string{"e", "cre"}, 3, 0, 1},
		"a reminder before a damaged append":   {[]string{"e", "cr", "ce"}, 3, 4, 3},
		"the first append":                     {[]string{"me"}, 1, 2, 0},
	} {
		t.Run(name, func(t *testing.T) {
			s, ctx, seq := withDamage{persistence.NewMemory(), c.damaged}, t.Context(), uint64(0)
			for i, letters := range c.appends {
				var events []persistence.Event
				for at, letter := range letters {
					e := kinds[letter]
					if at == strings.IndexAny(letters, "mp") {
						e.Payload = outbox.AppendExtent(slices.Clone(e.Payload), len(letters)-at-1)
					}
					seq++
					e.Seq, e.Time, e.Tags = seq, time.Unix(int64(i), 0), slices.Clone(e.Tags)
					events = append(events, e)
				}
				require.NoError(t, s.Append(ctx, "a/1", actor.Epoch{}, events))
			}
			lost, err := repair.Truncate(ctx, s, "a/1", c.after, true)
			require.NoError(t, err)
			highest, err := s.HighestSeq(ctx, "a/1")
			require.NoError(t, err)
			require.Equal(t, []uint64{c.kept, seq - c.kept}, []uint64{highest, lost})
		})
	}
}
