package simtest_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/saga"
	"github.com/troupe-go/troupe/testkit/simtest"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

// launch is the command and the event of a launcher, and the state of its saga.
type launch struct{}

// launcher begins a saga with a durable message.
type launcher struct {
	persistence.Effects[int, launch]
	toFlights saga.Outbox[launch]
}

func (l *launcher) Decide(_ int, c launch) persistence.Effect[int, launch] {
	return l.Persist(c).Send(l.toFlights.Begin("1", c))
}

func (*launcher) Evolve(launches int, _ launch) int { return launches + 1 }

// A failed seed is repeated to record its messages. If the recording changed the run, the report would
// tell the story of another run.
func TestRecordingADurableMessageDoesNotChangeTheRun(t *testing.T) {
	var hashes []uint64
	simtest.FirstFailure(t, 1, func(w *simtest.World) {
		var pad actor.Ref[launch]
		hasFlown := false
		fly := saga.Step[launch]{Name: "fly", Do: func(context.Context, saga.Call, *launch) error {
			hasFlown = true
			return nil
		}}
		service := troupetest.Simulate(w, func(n *troupe.Node) error {
			troupe.MustSucceed(n.Register(troupe.Named[launch]("simtest.Launch.v1")))
			l := &launcher{}
			troupe.Must(troupe.Saga(n, "flight", []saga.Step[launch]{fly}))
			pad = troupe.Must(troupe.EventSourced(n, "launcher", l)).Ref("1")
			l.toFlights = troupe.Must(troupe.SagaOutbox[launch](n, "launcher", "flight"))
			return nil
		})
		node := service.Add("a")
		w.Until("the node is up", time.Minute, w.AllUp(node))
		node.Go(func() { pad.Tell(launch{}) })
		w.Until("the saga has run", time.Minute, simtest.That(func() bool { return hasFlown }))
		hashes = append(hashes, w.Hash())
		w.Failf("this test needs a report")
	})
	require.Greater(t, len(hashes), 1)
	require.Len(t, slices.Compact(hashes), 1)
}
