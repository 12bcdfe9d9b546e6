package router

import (
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/testkit"
)

// The last change of each series has no effect, and no other message follows it.
func TestASeriesOfChangesLeadsToOneTable(t *testing.T) {
	const size, changes = 100, 50
	for title, c := range map[string]struct {
		change func(sys *actor.System, pool, routee actor.PID)
		want   int64
	}{
		"stop":   {func(sys *actor.System, _, r actor.PID) { sys.StopActor(r) }, size - changes},
		"remove": {func(_ *actor.System, pool, r actor.PID) { pool.Tell(RemoveRoutee{r}) }, size - changes},
		"shrink": {func(_ *actor.System, pool, _ actor.PID) { pool.Tell(AdjustPoolSize{-1}) }, size - changes},
		"grow":   {func(_ *actor.System, pool, _ actor.PID) { pool.Tell(AdjustPoolSize{1}) }, size + changes},
		"add": {func(sys *actor.System, pool, _ actor.PID) {
			pool.Tell(AddRoutee{testkit.Must(sys.Spawn("", newEcho))})
		}, size + changes},
	} {
		t.Run(title, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				sys := testkit.New(t)
				var tables, routeesInTable atomic.Int64
				logic := Custom(func(routees []actor.PID) Picker {
					tables.Add(1)
					routeesInTable.Store(int64(len(routees)))
					return pickerFunc(func(any) int { return 0 })
				})
				release := make(chan struct{})
				hold := actor.Intercept(func(_ *actor.Context, msg any, next func(any)) {
					if msg == (AdjustPoolSize{}) {
						<-release
					}
					next(msg)
				})
				pool := testkit.Must(Pool(sys, "pool", size, newEcho, logic, RouterOptions{hold}))
				before := routees(t, pool)

				pool.Tell(AdjustPoolSize{})
				settle()
				for _, r := range before[:changes] {
					c.change(sys, pool, r)
				}
				settle()
				pool.Tell(RemoveRoutee{pool})
				close(release)
				settle()
				require.Equal(t, c.want, routeesInTable.Load())
				require.Equal(t, int64(2), tables.Load())

				settle()
				after := routees(t, pool)
				require.Len(t, after, int(c.want))
				for _, r := range before {
					_, _, runs := r.Pending()
					require.Equal(t, slices.Contains(after, r), runs, "only the removed routees have stopped")
				}
			})
		})
	}
}
