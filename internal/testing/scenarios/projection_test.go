package scenarios_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/testing/short"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/testkit/simtest"
)

// shown is a table in the world's database that a projection fills. It fails the world if an event is
// missing, repeated or out of order.
type shown struct {
	w     *simtest.World
	last  map[string]uint64 // by persistence id
	total int
}

func (s *shown) apply(events []projection.Event) error {
	for _, e := range events {
		if want := s.last[e.PersistenceID] + 1; e.Seq != want {
			s.w.Failf("event %d of %s is shown in place of event %d", e.Seq, e.PersistenceID, want)
		}
		s.last[e.PersistenceID] = e.Seq
		s.total++
	}
	return nil
}

// Two nodes store events. The one that started last runs the projection, and its predecessor may not
// know yet that it was replaced. Despite crashes, pauses, outages and writes in doubt, each event takes
// effect once, and in order.
func TestProjectionsShowEachEventOnce(t *testing.T) {
	simtest.Run(t, short.Count(6), func(w *simtest.World) {
		w.StaysBusy()
		l, table := newLedger(w), &shown{w: w, last: map[string]uint64{}}
		w.SetSwarm(simtest.DrawSwarm(w.Rand("swarm")))
		starts := uint64(0)
		boot := simtest.Boot(func(n *simtest.Node) error {
			if err := registerTally(n.System().Registry()); err != nil {
				return err
			}
			starts++
			epoch := actor.Epoch{Cluster: 1, Node: 1, Count: starts}
			_, err := actor.SpawnTyped(n.System(), "view", func() actor.Receiver[projection.Command] {
				return projection.New(projection.Config{
					Name: "view", Journal: n.Store(), Filter: persistence.Filter{Kind: "tally"}, Target: n.Store().Projection(table.apply),
					Epoch: epoch, BatchMax: 5, HandleTimeout: 5 * time.Second,
				})
			})
			if err != nil {
				return err
			}
			for i := range 2 {
				id := fmt.Sprintf("tally/%v-%d", n, i)
				ref, err := actor.SpawnTyped(n.System(), fmt.Sprint("t", i), func() actor.Receiver[command] {
					return newTally(l, n, id, epoch, nil)
				}, actor.Supervise{Backoff: actor.Backoff{Min: 20 * time.Millisecond, Max: time.Second}})
				if err != nil {
					return err
				}
				n.Go(func() {
					for {
						l.put(n, id, through(ref))
						sleep(n, 200*time.Millisecond)
					}
				})
			}
			return nil
		})
		a, b := w.Node("a", boot), w.Node("b", boot)
		w.Chaos(time.Minute, a, b)
		stored := l.writes.Total()
		w.Until("the projection has caught up", 2*time.Minute, simtest.That(func() bool { return table.total >= stored }))
		require.Greater(w.T(), stored, 100)
	})
}
