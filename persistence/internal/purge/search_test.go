package purge

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/persistence"
)

func TestAllHeadsAreSearchedLateAndRarely(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, records := &disk{rows: map[string]int{}}, persistence.NewMemory()
		for i := range 2*sweepHeads + 1 {
			d.add(fmt.Sprint(i), 1)
		}
		var pages atomic.Int64
		open := func() {
			pages.Store(0)
			p := Start(Store{Step: d.step, Unfinished: func(context.Context, string, int) ([]string, string, error) { return nil, "", nil }})
			t.Cleanup(p.Close)
			p.SearchUnmarked(func(ctx context.Context, after string, most int) ([]string, string, error) {
				pages.Add(1)
				return d.unfinished(ctx, after, most)
			}, records)
		}
		open()
		time.Sleep(firstSearchAfter - time.Second)
		require.EqualValues(t, 1, pages.Load(), "at the start")
		time.Sleep(2 * firstSearchAfter)
		require.Zero(t, d.left(), "a short-lived process finishes the deletions from before the update")
		d.add("z", 1)
		time.Sleep(2 * searchAfter)
		require.Zero(t, d.left(), "a deletion that was interrupted during the update")

		open()
		time.Sleep(searchEvery)
		require.EqualValues(t, 1, pages.Load(), "soon after another store's search")

		open()
		time.Sleep(3 * searchAfter)
		require.EqualValues(t, 3, pages.Load(), "long after the last search")
	})
}
