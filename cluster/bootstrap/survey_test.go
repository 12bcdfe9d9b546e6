package bootstrap_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/bootstrap"
)

// The two clusters have no seed and no former member in common: only the lookups connect them.
func TestTheYoungerOfTwoClustersStopsOnceLookupsShowBoth(t *testing.T) {
	inTown(t, func(w *town) {
		var healed atomic.Bool
		pair := func(points ...string) {
			lookup := bootstrap.DiscoveryFunc(func(context.Context) ([]string, error) {
				if healed.Load() {
					return w.web.points(), nil
				}
				return points, nil
			})
			for range points {
				w.start(bootstrap.Config{Discovery: lookup})
			}
			w.pass(30 * time.Second)
		}
		pair("n0:8558", "n1:8558")
		pair("n2:8558", "n3:8558")
		require.Equal(t, 2, w.formed())

		healed.Store(true)
		older, younger := w.all[:2], w.all[2:]
		w.within(time.Minute, "the younger has stopped", func() bool { return younger[0].Err() != nil && younger[1].Err() != nil })
		for i := range 2 {
			require.ErrorIs(t, younger[i].Err(), cluster.ErrSuperseded)
			require.NoError(t, older[i].Ready())
		}
	})
}
