package cassandra_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"

	gocql "github.com/apache/cassandra-gocql-driver/v2"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/cassandra"
	"github.com/troupe-go/troupe/persistence/persistencetest"
	"github.com/troupe-go/troupe/persistence/repair"
)

// afterBatch is called after each write of several statements.
type afterBatch func()

func (f afterBatch) ObserveBatch(_ context.Context, b gocql.ObservedBatch) {
	if len(b.Statements) > 2 { // a heartbeat has two
		f()
	}
}

func (f afterBatch) install(c *gocql.ClusterConfig) { c.BatchObserver = f }

func oneEvent(id string, epoch, seq uint64) []persistence.Event {
	return persistencetest.Events(id, epochOf(epoch), seq, seq)
}

func TestACancelledCopyResumesInOrderWithOneWritePerIDAndBatch(t *testing.T) {
	const ids, events = 20, 2000
	from, random, highest := persistence.NewMemory(), rand.New(rand.NewPCG(1, 2)), map[string]uint64{}
	var want []string
	for range events {
		id := fmt.Sprint("cart/", random.IntN(ids))
		highest[id]++
		e := oneEvent(id, 1+highest[id]/7, highest[id])
		require.NoError(t, from.Append(t.Context(), id, e[0].Epoch, e))
		want = append(want, fmt.Sprint(id, ":", highest[id]))
	}
	ctx, cancel := context.WithCancel(t.Context())
	var writes atomic.Int64
	to := newJournal(t).open(cassandra.Config{Repair: true, Cluster: afterBatch(func() { writes.Add(1); cancel() }).install})
	first, err := repair.Copy(ctx, from, to, "", true)
	require.ErrorIs(t, err, context.Canceled)
	second, err := repair.Copy(t.Context(), from, to, "", true)
	require.NoError(t, err)

	require.Equal(t, []int{1000, 1000}, []int{first.Events, second.Events})
	require.LessOrEqual(t, writes.Load(), 2*ids+int64(to.StoreStats().Retries))
	require.Equal(t, want, (&follower{store: to}).await(t, events))
	for e, err := range to.Replay(t.Context(), "cart/0", 1, persistence.SeqMax) {
		require.NoError(t, err)
		require.Equal(t, oneEvent("cart/0", 1+e.Seq/7, e.Seq)[0].Checksum(), e.Checksum())
	}
}

func TestAnImportIsCheckedLikeItsAppends(t *testing.T) {
	s := openStore(t)
	require.NoError(t, s.Import(t.Context(), slices.Concat(oneEvent("x", 1, 1), oneEvent("x", 2, 2))))
	for name, c := range map[string]struct {
		events []persistence.Event
		want   error
	}{
		"a repeated event":         {oneEvent("x", 2, 1), persistence.ErrConflict},
		"a gap in the batch":       {slices.Concat(oneEvent("x", 2, 3), oneEvent("y", 1, 1), oneEvent("x", 2, 5)), persistence.ErrConflict},
		"an old epoch comes first": {slices.Concat(oneEvent("x", 1, 3), oneEvent("x", 3, 4)), persistence.ErrFenced},
		"an old epoch comes last":  {slices.Concat(oneEvent("x", 3, 3), oneEvent("x", 2, 4)), persistence.ErrFenced},
		"no id":                    {oneEvent("", 1, 1), persistence.ErrInvalid},
	} {
		require.ErrorIs(t, s.Import(t.Context(), c.events), c.want, name)
	}
	require.Equal(t, []string{"x:1", "x:2"}, (&follower{store: s}).await(t, 2))
}

func TestAnImportDividesWhatOneAppendCannotHold(t *testing.T) {
	s := newJournal(t).open(cassandra.Config{AppendBytesMax: persistence.PayloadMax * 3 / 2})
	events := persistencetest.Events("x", epochOf(1), 1, 2)
	for i := range events {
		events[i].Payload = make([]byte, persistence.PayloadMax)
	}
	require.NoError(t, s.Import(t.Context(), events))
	require.Equal(t, []string{"x:1", "x:2"}, (&follower{store: s}).await(t, 2))
}

func TestAnImportWhoseAnswerIsLostKeepsItsOrder(t *testing.T) {
	s, n := newJournal(t).openOnNetwork()
	events := slices.Concat(oneEvent("x", 1, 1), oneEvent("y", 1, 1), oneEvent("x", 1, 2))
	n.loseAnswer(string(events[2].Payload))
	require.NoError(t, s.Import(t.Context(), events))
	require.Nil(t, n.trap.Load(), "no answer was lost")
	require.Equal(t, []string{"x:1", "y:1", "x:2"}, (&follower{store: s}).await(t, 3))
}

// BenchmarkCopy copies events that are spread evenly over their ids. Run it with -benchtime 1x.
func BenchmarkCopy(b *testing.B) {
	const events = 10_000
	for _, ids := range []int{100, 1000} {
		b.Run(fmt.Sprint(ids), func(b *testing.B) {
			from, to := persistence.NewMemory(), newJournal(b).open(cassandra.Config{Repair: true})
			for i := range events {
				id := fmt.Sprint("cart/", i%ids)
				require.NoError(b, from.Append(b.Context(), id, epochOf(1), oneEvent(id, 1, uint64(1+i/ids))))
			}
			b.ResetTimer()
			_, err := repair.Copy(b.Context(), from, to, "", true)
			require.NoError(b, err)
			b.ReportMetric(events/b.Elapsed().Seconds(), "events/s")
		})
	}
}
