package scenarios_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/client"
	"github.com/troupe-go/troupe/client/gateway"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/singleton"
	"github.com/troupe-go/troupe/testkit/simtest"
)

// lineCounter counts the lines that a client uploads.
type lineCounter struct{ lines *int }

func (c lineCounter) Receive(*actor.Context, string) { *c.lines++ }

// The singleton runs on the first node, and the client uses the gateway of the last.
func TestAGatewayAcknowledgesTellsOnlyWhileItReachesAMajority(t *testing.T) {
	type nodes = []*simtest.Node
	for _, c := range []struct {
		title  string
		size   int
		adjust func(*cluster.Config)
		fault  func(w *simtest.World, all nodes)
		stops  bool // whether the gateway's node is stopped once it has received the tells
		// succeedsWithin is the time in which Close must return nil, or 0 if it must return an error.
		succeedsWithin time.Duration
	}{
		{title: "a single node", size: 1, succeedsWithin: 300 * time.Millisecond},
		{title: "a healthy cluster", size: 3, succeedsWithin: 300 * time.Millisecond},
		{title: "another node has failed", size: 3, fault: func(w *simtest.World, all nodes) { w.PowerOff(all[1]) }, succeedsWithin: 300 * time.Millisecond},
		{title: "the gateway is cut off", size: 3, fault: func(w *simtest.World, all nodes) { w.Partition(all[:2], all[2:]) }},
		{title: "the gateway can't send", size: 3, fault: func(w *simtest.World, all nodes) { w.OneWay(all[2:], all[:2]) }},
		{title: "the gateway is in a minority", size: 5, fault: func(w *simtest.World, all nodes) { w.Partition(all[:3], all[3:]) }},
		{
			title: "the gateway monitors only one member", size: 5, adjust: func(cfg *cluster.Config) { cfg.Heartbeat.MonitoredBy = 1 },
			fault: func(w *simtest.World, all nodes) { w.Partition(all[:3], all[3:]) },
		},
		{
			title: "the gateway's majority lacks the oldest member", size: 5, adjust: usesStrategy(downing.KeepOldest{}),
			fault: func(w *simtest.World, all nodes) { w.Partition(all[:2], all[2:]) },
		},
		{title: "the gateway is cut off and stops", size: 3, fault: func(w *simtest.World, all nodes) { w.Partition(all[:2], all[2:]) }, stops: true},
		{
			title: "the other nodes pause", size: 3, succeedsWithin: 3 * time.Second,
			fault: func(w *simtest.World, all nodes) { w.Pause(all[0], 2*time.Second); w.Pause(all[1], 2*time.Second) },
		},
	} {
		t.Run(c.title, func(t *testing.T) {
			simtest.Run(t, 1, func(w *simtest.World) {
				const lines = 500
				w.SetSwarm(simtest.Swarm{})
				w.StaysBusy()
				arrived := 0
				all := fleet(w, c.size, simtest.Clustered{
					Adjust: func(_ *simtest.Node, cfg *cluster.Config) {
						if c.adjust != nil {
							c.adjust(cfg)
						}
					},
					Then: func(n *simtest.Node, cl *cluster.Cluster) error {
						counter, err := singleton.Start(cl, singleton.Config[string]{Name: "lines", New: func() actor.Receiver[string] { return lineCounter{&arrived} }})
						_, gatewayErr := gateway.Start(n.System(), gateway.Config{
							Listen: n.Name() + ":2560", Transport: n.Transport(), Allow: []gateway.Target{gateway.Singleton("lines", counter)},
						})
						return errors.Join(err, gatewayErr)
					},
				})
				w.Until("all up", time.Minute, w.AllUp(all...))
				w.Run(2 * time.Second)
				var uploader *client.Client
				tool := w.Node("tool", simtest.Boot(func(n *simtest.Node) (err error) {
					uploader, err = client.Start(n.System(), client.Config{Contacts: []string{all[c.size-1].Name() + ":2560"}, Transport: n.Transport()})
					return err
				}))
				w.Run(time.Second)
				if c.fault != nil {
					c.fault(w, all)
				}
				var closed error
				began := w.Elapsed()
				tool.Do(func() {
					for range lines {
						client.Singleton[string](uploader, "lines").Tell(strings.Repeat("x", 100))
					}
				})
				if c.stops {
					w.Run(100 * time.Millisecond)
					w.Stop(all[c.size-1])
				}
				tool.Do(func() { closed = uploader.Close(context.Background()) })
				took := w.Elapsed() - began
				w.Run(time.Second)
				if c.succeedsWithin == 0 {
					require.ErrorContains(w.T(), closed, "hasn't acknowledged")
					return
				}
				require.NoError(w.T(), closed)
				require.Equal(w.T(), lines, arrived)
				require.Less(w.T(), took, c.succeedsWithin)
			})
		})
	}
}
