package feed_test

import (
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/feed"
)

func TestASlowDecoderDelaysNeitherDecodedRecordsNorTheStop(t *testing.T) {
	run(t, 1, func(t *testing.T, w *world) {
		var decoded atomic.Int64
		w.receive = w.confirm
		w.config.Decode = func(r *feed.Record) (Note, error) {
			time.Sleep(100 * time.Millisecond)
			decoded.Add(1)
			return decode(r)
		}
		w.append(0, "a", slices.Repeat([]string{"x"}, 1000)...)
		n := w.start()
		time.Sleep(10 * time.Second)
		require.InDelta(t, decoded.Load(), len(w.received("a")), 5)
		require.Greater(t, len(w.received("a")), 20)
		require.NoError(t, n.feed.Stop(t.Context()))
		atStop := decoded.Load()
		time.Sleep(time.Minute)
		synctest.Wait()
		require.LessOrEqual(t, decoded.Load(), atStop+1)
	})
}

func TestAStopFinishesTheRecordsThatAreNotDecodedYet(t *testing.T) {
	run(t, 1, func(t *testing.T, w *world) {
		began := make(chan struct{}, 1000)
		w.receive = w.confirm
		w.config.Decode = func(r *feed.Record) (Note, error) {
			began <- struct{}{}
			time.Sleep(20 * time.Millisecond)
			return decode(r)
		}
		w.append(0, "a", "skip", "skip", "skip", "skip", "skip", "last")
		n := w.start()
		<-began
		require.NoError(t, n.feed.Stop(t.Context()))
		require.Equal(t, []string{"last"}, w.received("a"))
	})
}
