package components_test

import (
	"fmt"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

func TestAHotEntityLeavesThePortToOtherEntities(t *testing.T) {
	for _, perSecond := range []int{500, 2000} { // runs out of connections, and of places
		synctest.Test(t, func(t *testing.T) {
			var cfg troupetest.Config
			cfg.Settings.System = actor.Config{Memory: &statesMemory{}, Logger: slog.New(slog.DiscardHandler)}
			var refused atomic.Int64
			node := troupetest.Start(t, func(n *troupe.Node) error {
				require.NoError(t, n.Register(troupe.Named[Booking]("test.Booking.v1")))
				clerks, err := troupe.Sharded(n, "clerk", func(*troupe.Entity) actor.Receiver[Booking] { return clerk{desk: &counterDesk{}} })
				require.NoError(t, err)
				mux := http.NewServeMux()
				mux.HandleFunc("/book/{id}/{seat}", func(w http.ResponseWriter, r *http.Request) {
					began := time.Now()
					booked, err := actor.Ask(r.Context(), clerks.Ref(r.PathValue("id")), Booking{})
					if time.Since(began) == 0 && assert.ErrorIs(t, err, actor.ErrOverloaded) {
						refused.Add(1)
					}
					troupe.Statuses{}.Respond(w, r, booked, err)
				})
				return n.Serve(mux)
			}, cfg)
			var open sync.WaitGroup
			for i := range 2000 {
				open.Go(func() { node.Request("POST", fmt.Sprint("/book/hot/", i), "") })
				if i%20 == 0 {
					open.Go(func() { assert.Equal(t, http.StatusOK, node.Request("POST", fmt.Sprint("/book/", i, "/1"), "").Status) })
				}
				time.Sleep(time.Second / time.Duration(perSecond))
			}
			open.Wait()
			require.Positive(t, refused.Load())
		})
	}
}
