package limittest

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/internal/durablemessages/outbox"
	"github.com/troupe-go/troupe/saga"
	"github.com/troupe-go/troupe/testkit/simtest"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

// Soon after a crash, the protection against crash loops makes each retry wait for the other nodes.
// A start that was reported before that wait would leave the limit's period too early.
func TestAStartIsNotReportedBeforeItsCallBegins(t *testing.T) {
	simtest.Run(t, 1, func(w *simtest.World) {
		var calls, reports int
		call := func(context.Context, saga.Call, *job) error {
			calls++
			return errors.New("try again")
		}
		w.OnAppend(func(a simtest.Appended) {
			for _, e := range a.Events {
				m, err := outbox.DecodeMessage(e.Payload)
				if a.ID == "saga-job/a" && err == nil && slices.Contains(e.Tags, outbox.Tag) && m.Command.Name == "troupe.limit.Started.v1" {
					reports++
					require.GreaterOrEqual(w.T(), calls, reports)
				}
			}
		})
		jobs := map[*troupe.Node]*saga.Sagas[job]{}
		service := troupetest.Simulate(w, func(n *troupe.Node) (err error) {
			limit := troupe.Must(troupe.Limit(n, "provider", saga.LimitConfig{Starts: 10}))
			jobs[n], err = troupe.Saga(n, "job", []saga.Step[job]{{Name: "call", Do: call, Limit: limit}})
			return err
		})
		nodes := []*simtest.Node{service.Add("a"), service.Add("b"), service.Add("c")}
		w.Until("all nodes are up", time.Minute, w.AllUp(nodes...))
		w.Crash(nodes[2])
		w.Until("the crashed node is removed", time.Minute, w.AllUp(nodes[:2]...))
		w.Distance(nodes, nodes, 50*time.Millisecond)
		nodes[0].Do(func() { require.NoError(w.T(), jobs[service.Node(nodes[0])].Begin(context.Background(), "a", job{})) })
		w.Until("three starts are reported", time.Minute, simtest.That(func() bool { return reports >= 3 }))
		w.StaysBusy() // the couriers poll
	})
}
