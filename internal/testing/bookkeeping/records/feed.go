package records

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/feed"
	"github.com/troupe-go/troupe/persistence"
)

const (
	topicID = "id"
	// historyID is the persistence id of the history of the only partition.
	historyID = "troupe.feeds/payer/baf2f555f3e9340d2e87fcb576a52a36"
)

var payments = feed.Partition{Topic: "payments"}

// oneFetch is a source that delivers one fetch, and then waits.
type oneFetch feed.Fetch

func (f oneFetch) Run(ctx context.Context, sink feed.Sink) error {
	sink.Assign(payments)
	sink.Deliver(feed.Fetch(f))
	<-ctx.Done()
	return nil
}

func (oneFetch) Commit(context.Context, []feed.Progress) error { return nil }
func (oneFetch) SetPaused(feed.Partition, bool)                {}

// consume runs the service until its feed has finished or refused a fetch, which has a record for payer at
// each of the offsets. It returns the feed's statistics, and the number of records that have ever taken
// effect on payer.
func consume(t *testing.T, db Database, fetch feed.Fetch, payer string, offsets ...int64) (stats feed.Stats, total int) {
	t.Helper()
	fetch.Partition = payments
	for _, offset := range offsets {
		fetch.Records = append(fetch.Records, feed.Record{Partition: payments, Offset: offset, Key: []byte(payer)})
	}
	var payers *troupe.Entities[add]
	var f *feed.Feed
	require.NoError(t, db.run(t, func(n *troupe.Node) (err error) {
		if payers, err = startCounters(n, "payer"); err == nil {
			f, err = troupe.Feed(n, "payments", oneFetch(fetch), payers, func(*feed.Record) (add, error) { return add{Amount: 1}, nil })
		}
		return err
	}, func(ctx context.Context, _ persistence.Store) error {
		await(t, "the feed hasn't finished its records", func() bool {
			stats = f.Stats()
			return stats.Confirmed+stats.Duplicates == uint64(len(offsets)) || len(stats.Partitions) > 0 && stats.Partitions[0].Stopped != nil
		})
		total = ask(ctx, t, payers.Ref(payer), add{})
		return f.Stop(ctx) // this saves the history
	}))
	return stats, total
}

// The topic gains an id between the two fetches. So Ada has her position under the name without the id, and
// Bert under both names.
func writeFeed(t *testing.T, db Database) {
	_, total := consume(t, db, feed.Fetch{}, "ada", 0, 1)
	require.Equal(t, 2, total)
	_, total = consume(t, db, feed.Fetch{TopicID: topicID}, "bert", 2)
	require.Equal(t, 1, total)
}

func checkHistory(t *testing.T, db Database) {
	stats, _ := consume(t, db, feed.Fetch{TopicID: topicID, Unread: true}, "ada", 10)
	require.ErrorContains(t, stats.Partitions[0].Stopped, "the records from 3 to 9 may be unread")

	_, total := consume(t, db, feed.Fetch{TopicID: topicID}, "ada", 0, 1)
	require.Equal(t, 2, total, "the history shows that Ada's position belongs to this topic")
}

// A feed without a history looks for a position under only one name, as release 0.11 does.
func checkPositions(t *testing.T, db Database) {
	for _, id := range []string{"", topicID} {
		require.NoError(t, db.run(t, func(*troupe.Node) error { return nil }, func(ctx context.Context, store persistence.Store) error {
			highest, err := store.HighestSeq(ctx, historyID)
			require.NoError(t, err)
			require.NotZero(t, highest, "the history has another id")
			return store.DeleteTo(ctx, historyID, actor.Epoch{}, highest)
		}))
		_, total := consume(t, db, feed.Fetch{TopicID: id}, "bert", 2)
		require.Equal(t, 1, total, "the topic's id is %q", id)
	}
}
