package components_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/saga"
	"github.com/troupe-go/troupe/testkit/simtest"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

// trip is the state of a saga.
type trip struct{ Log []string }

func TestRequestsThatWaitForASagaStayWithinTheLimitOfItsNode(t *testing.T) {
	simtest.Run(t, 1, func(w *simtest.World) {
		w.SetSwarm(simtest.Swarm{LatencyBase: time.Millisecond, MemoryLimit: 1 << 20})
		sagas := map[*troupe.Node]*saga.Sagas[trip]{}
		s := troupetest.Simulate(w, func(n *troupe.Node) (err error) {
			sagas[n], err = troupe.Saga(n, "trip", []saga.Step[trip]{saga.Sleep[trip]("wait", time.Second)})
			return err
		})
		nodes := []*simtest.Node{s.Add("a"), s.Add("b")}
		w.Until("up", time.Minute, w.AllUp(nodes...))
		w.Run(3 * time.Second)
		w.Outage(10 * time.Second)
		large, begun := trip{Log: []string{strings.Repeat("x", 100_000)}}, 0
		for i := range 30 {
			n := nodes[i%2]
			n.Go(func() {
				if sagas[s.Node(n)].Begin(context.Background(), "one", large) == nil {
					begun++
				}
			})
			w.Run(100 * time.Millisecond)
			require.LessOrEqual(t, max(nodes[0].System().MailboxBytes(), nodes[1].System().MailboxBytes()), int64(1<<20))
		}
		w.Run(30 * time.Second)
		require.Equal(t, 30, begun, "refused requests are repeated")
	})
}
