package cassandra_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/testing/appends"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/cassandra"
	"github.com/troupe-go/troupe/testkit"
)

type (
	// count stores the next Numbers numbers, each as an event.
	count struct {
		actor.Returns[int]
		Numbers int
	}
	counted struct{ Number int }
	// counter has the state -1 after an event that is out of order.
	counter struct {
		persistence.Effects[int, counted]
	}
)

func (b counter) Decide(last int, c count) persistence.Effect[int, counted] {
	events := make([]counted, c.Numbers)
	for i := range events {
		events[i].Number = last + 1 + i
	}
	return persistence.ReplyWith(b.Persist(events...), c, func(last int) int { return last })
}

func (counter) Evolve(last int, e counted) int {
	if e.Number != last+1 {
		return -1
	}
	return e.Number
}

// watchedStore records the appends of one entity. It holds its recovery back until start is closed, so
// that the test can fill the mailbox first.
type watchedStore struct {
	*cassandra.Store
	start   chan struct{}
	appends [][]persistence.Event
}

func (s *watchedStore) Claim(ctx context.Context, id string, epoch actor.Epoch) (uint64, error) {
	<-s.start
	return s.Store.Claim(ctx, id, epoch)
}

func (s *watchedStore) Append(ctx context.Context, id string, epoch actor.Epoch, events []persistence.Event) error {
	s.appends = append(s.appends, append([]persistence.Event(nil), events...))
	return s.Store.Append(ctx, id, epoch, events)
}

// Cassandra's limit counts the persistence id once for each event. With a long id, small events
// therefore reach it before any other limit of a shared append.
func TestSharedAppendsReachAppendBytesMaxAndAreReadByOffset(t *testing.T) {
	id := "counter/" + strings.Repeat("x", 1000)
	for name, c := range map[string]struct{ appendBytesMax, commands, numbers int }{
		"the lowest limit":  {persistence.PayloadMax + 16<<10, 700, 3},
		"the default limit": {0, 200, 40},
	} {
		t.Run(name, func(t *testing.T) {
			s := &watchedStore{Store: newJournal(t).open(cassandra.Config{AppendBytesMax: c.appendBytesMax}), start: make(chan struct{})}
			// The clock stands still, so that a slow machine doesn't end a gathering early.
			sys := testkit.New(t, actor.Config{Clock: testkit.NewClock()})
			require.NoError(t, codec.Register[counted](sys.Registry(), "cassandra.Counted.v1"))
			spawn := func(epoch uint64) actor.Ref[count] {
				ref, err := actor.SpawnTyped(sys, "", func() actor.Receiver[count] {
					return persistence.New(counter{}, persistence.Config[int]{ID: id, Journal: s, Epoch: epochOf(epoch), CommandsPerAppend: 1000})
				})
				require.NoError(t, err)
				return ref
			}
			total := c.commands * c.numbers
			requireTotal := func(ref actor.Ref[count]) {
				ctx, cancel := context.WithTimeout(t.Context(), patient)
				defer cancel()
				last, err := actor.Ask(ctx, ref, count{})
				require.NoError(t, err)
				require.Equal(t, total, last)
			}
			writer := spawn(1)
			for range c.commands {
				writer.Tell(count{Numbers: c.numbers})
			}
			close(s.start)
			requireTotal(writer)

			first := s.appends[0]
			require.Equal(t, len(first)/c.numbers, appends.Commands(first))
			require.Greater(t, appends.Commands(first), 100)
			require.ErrorContains(t, s.CheckAppendLimits(id, append(first, s.appends[1][:c.numbers]...)), "AppendBytesMax", "one more command must not fit")
			t.Logf("%d appends; the first has %d events", len(s.appends), len(first))

			requireTotal(spawn(2))
			requireOffsets(t, s.Store, id, total, []int{1, c.numbers, len(first) / 2, len(first) - 1, len(first), total - 1})
		})
	}
}

// requireOffsets checks that a reader receives the total events of id in order, also if it continues
// from the offset of one of the events seqs.
func requireOffsets(t *testing.T, s *cassandra.Store, id string, total int, seqs []int) {
	for _, seq := range append([]int{0}, seqs...) {
		reader := &follower{store: s}
		if seq > 0 {
			var err error
			reader.offset, err = s.OffsetOf(t.Context(), id, uint64(seq))
			require.NoError(t, err)
		}
		names := reader.await(t, total-seq)
		require.Equal(t, total-seq, len(names), "events after %d", seq)
		for i, name := range names {
			require.Equal(t, fmt.Sprint(":", seq+1+i), strings.TrimPrefix(name, id))
		}
	}
}
