package scenarios_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/testing/short"
	"github.com/troupe-go/troupe/remote/transport"
	"github.com/troupe-go/troupe/singleton"
	"github.com/troupe-go/troupe/testkit/simtest"
)

// discovers makes a node find its cluster through the world's database alone.
func discovers(_ *simtest.Node, cfg *cluster.Config) {
	cfg.Discovery, cfg.Seeds = cluster.DiscoveryDatabase, nil
}

// discoveringFleet starts size nodes at the same moment. They use discovery through the database.
func discoveringFleet(w *simtest.World, size int, strategy downing.Strategy) (nodes []*simtest.Node) {
	for range size {
		nodes = append(nodes, w.Node(fmt.Sprint("n", len(w.Nodes())), simtest.Clustered{Adjust: func(n *simtest.Node, cfg *cluster.Config) {
			discovers(n, cfg)
			cfg.Downing = strategy
		}}))
	}
	return nodes
}

func TestNodesThatStartTogetherDiscoverOneCluster(t *testing.T) {
	short.Skip(t, "it simulates many scenarios")
	for size, within := range map[int]time.Duration{1: time.Second, 2: 2 * time.Second, 10: 3 * time.Second, 25: 6 * time.Second} {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			simtest.Run(t, 1, func(w *simtest.World) {
				w.Until("all are up", within, w.AllUp(discoveringFleet(w, size, nil)...))
				w.Run(5 * time.Second)
				n := discoveringFleet(w, 1, nil)[0]
				w.Until("a new node is up", 2*time.Second, simtest.That(func() bool { return n.Cluster() != nil && n.Cluster().Up().IsOpen() }))
				w.Until("gossip has converged", 10*time.Second, w.AllUp(w.Nodes()...))
				require.Len(w.T(), w.Members().Clusters(), 1)
			})
		})
	}
}

// Between the random faults, all nodes stop at once, gracefully or not, and start again together,
// perhaps during an outage of the database. MB-11 checks each cluster that forms.
func TestDiscoveryInChaos(t *testing.T) {
	short.Skip(t, "it is a campaign with random faults")
	simtest.Run(t, 2, func(w *simtest.World) {
		r := w.Rand("discovery")
		var strategy downing.Strategy
		if r.IntN(3) == 0 {
			strategy = downing.LeaseMajority{}
		}
		swarm := sometimesCutAtChange(w, sometimesFailover(w, simtest.DrawSwarm(w.Rand("swarm"))))
		w.SetSwarm(swarm)
		nodes := discoveringFleet(w, 2+r.IntN(5), strategy)
		w.Chaos(time.Minute, nodes...)
		w.SetSwarm(swarm)
		for _, n := range nodes {
			if n.Alive() && r.IntN(2) == 0 {
				w.Stop(n)
			}
		}
		w.Run(time.Duration(r.IntN(3)) * time.Second)
		for _, n := range nodes {
			if n.Alive() {
				w.Crash(n)
			}
		}
		if r.IntN(2) == 0 {
			w.Outage(time.Duration(1+r.IntN(30)) * time.Second)
		}
		for _, n := range nodes {
			w.Restart(n)
		}
		w.Chaos(time.Minute, nodes...)
		w.Until("all in one cluster", 5*time.Minute, w.AllUp(nodes...))
	})
}

// slowToStop is a singleton that needs five seconds to stop. It counts its running instances.
type slowToStop struct {
	n       *simtest.Node
	running *int
}

func (s slowToStop) PreStart(*actor.Context) error { *s.running++; return nil }
func (slowToStop) Receive(*actor.Context, any)     {}
func (s slowToStop) PostStop(*actor.Context)       { sleep(s.n, 5*time.Second); *s.running-- }

// Both members stop, and a new node starts at the moment when one of them has deleted entries from
// the roll and exited. The other member is still Exiting then.
func TestAClusterFormsBesideAnExitingMemberOnlyAfterItsHandOver(t *testing.T) {
	for name, handedOver := range map[string]bool{"its singleton still runs": false, "it only awaits its removal": true} {
		t.Run(name, func(t *testing.T) {
			simtest.Run(t, 3, func(w *simtest.World) {
				running := 0
				program := simtest.Clustered{Adjust: discovers, Open: func(n *simtest.Node, cl *cluster.Cluster) error {
					_, err := singleton.Start(cl, singleton.Config[any]{Name: "slow", New: func() actor.Receiver[any] { return slowToStop{n, &running} }})
					return err
				}}
				host := w.Node("host", program)
				w.Until("the singleton runs", time.Minute, simtest.That(func() bool { return running == 1 }))
				other := w.Node("other", program)
				w.Until("both are up", time.Minute, w.AllUp(host, other))
				w.Run(12 * time.Second)
				var handOver actor.Latch // lets the other member finish its exit
				other.Do(func() {
					require.NoError(w.T(), other.System().OnStop(actor.PhaseClusterExiting, "wait", func(ctx context.Context) error {
						return other.System().Wait(ctx, &handOver)
					}))
				})
				hostCluster := host.Cluster()
				w.Stop(host)
				stopped := w.Stop(other)
				// The host restores a deleted entry within a second, so vary the moment within that second.
				w.Run(time.Second + time.Duration(w.Rand("moment").IntN(1000))*time.Millisecond)
				if handedOver {
					w.Distance(w.Side(host), w.Side(other), 400*time.Millisecond)
					w.Until("the singleton has stopped", time.Minute, simtest.That(func() bool { return running == 0 }))
					w.Run(300 * time.Millisecond)
				}
				other.Do(func() { handOver.Open() })
				if handedOver {
					// Both have had their last messages read by now, but only the host's confirmation of its
					// exit will arrive. So the host never learns that the other member has finished.
					w.Run(250 * time.Millisecond)
					w.OneWay(w.Side(other), w.Side(host))
				}
				w.Until("the other member has stopped", time.Minute, stopped)
				require.Equal(w.T(), membership.Exiting, hostCluster.Status())
				require.Equal(w.T(), handedOver, running == 0)

				newcomer := discoveringFleet(w, 1, nil)[0]
				w.Until("the new node is up", time.Minute, simtest.That(func() bool { return newcomer.Cluster() != nil && newcomer.Cluster().Up().IsOpen() }))
				require.Zero(w.T(), running)
				if handedOver {
					require.Equal(w.T(), membership.Exiting, hostCluster.Status())
				}
				w.Run(time.Minute)
				require.Equal(w.T(), 1, newcomer.Process(), "the new cluster doesn't yield to the one that ends")
			})
		})
	}
}

func TestNoClusterFormsDuringAnOutageWithDiscovery(t *testing.T) {
	simtest.Run(t, 1, func(w *simtest.World) {
		w.Outage(0)
		nodes := discoveringFleet(w, 3, nil)
		w.Run(2 * time.Minute)
		require.Empty(w.T(), w.Members().Clusters())
		require.ErrorContains(w.T(), nodes[0].Cluster().Ready(), "it can't find its cluster through the database")
		w.Heal()
		w.Until("all are up", 8*time.Second, w.AllUp(nodes...))
	})
}

func TestTheSecondOfTwoNodesFormsAClusterAfterLosingTheFirstAndTheDatabase(t *testing.T) {
	simtest.Run(t, 2, func(w *simtest.World) {
		nodes := discoveringFleet(w, 2, downing.LeaseMajority{})
		w.Until("both are up", 5*time.Second, w.AllUp(nodes...))
		w.Run(15 * time.Second)
		lost := w.Rand("lost").IntN(2)
		w.PowerOff(nodes[lost])
		w.Outage(0)
		w.Run(time.Minute)
		require.Equal(w.T(), 2, nodes[1-lost].Process(), "the survivor couldn't decide, and has restarted")
		w.Heal()
		w.Until("the survivor is up", 18*time.Second, w.AllUp(nodes[1-lost]))
	})
}

// Nothing writes to the journal here, so fencing can't stop the older cluster.
func TestTwoClustersMeetThroughTheDatabase(t *testing.T) {
	simtest.Run(t, 2, func(w *simtest.World) {
		r := w.Rand("sizes")
		older := discoveringFleet(w, 1+r.IntN(3), nil)
		w.Until("the first cluster is up", 5*time.Second, w.AllUp(older...))
		w.Run(5 * time.Second)
		pause := time.Duration(20+r.IntN(40)) * time.Second
		for _, n := range older {
			w.Pause(n, pause)
		}
		w.Until("a second cluster is up", 20*time.Second, w.AllUp(discoveringFleet(w, 1+r.IntN(3), nil)...))
		require.Len(w.T(), w.Members().Clusters(), 2)
		w.Until("one cluster remains", 3*time.Minute, w.AllUp(w.Nodes()...))
	})
}

// The first rolling update adds discovery beside the seeds, and the second removes the seeds. Both are
// then rolled back.
func TestAClusterWithSeedsMovesToDiscoveryAndBack(t *testing.T) {
	simtest.Run(t, 1, func(w *simtest.World) {
		s := newSite(w, "a", "b", "c", "d")
		both := func(cfg *cluster.Config) { cfg.Discovery = cluster.DiscoveryDatabase }
		for _, s.adjust = range []func(*cluster.Config){both, func(cfg *cluster.Config) { discovers(nil, cfg) }, both, nil} {
			for _, n := range s.nodes {
				w.Until("the node has stopped", time.Minute, w.Stop(n))
				w.Restart(n)
				w.Until("all are up", 5*time.Second, w.AllUp(s.nodes...))
			}
		}
		require.Len(w.T(), w.Members().Clusters(), 1)
	})
}

func TestWithDiscoveryAnySeedFormsTheCluster(t *testing.T) {
	simtest.Run(t, 1, func(w *simtest.World) {
		s := newSite(w, "a", "b", "c")
		s.adjust = func(cfg *cluster.Config) { cfg.Discovery = cluster.DiscoveryDatabase }
		s.restart(0)
		w.Restart(s.nodes[1])
		w.Restart(s.nodes[2])
		w.Until("the others are up without the first seed", 20*time.Second, w.AllUp(s.nodes[1:]...))
	})
}

func TestANodeThatCannotReachItsInviterNamesTheCause(t *testing.T) {
	short.Skip(t, "it is a long simulation")
	simtest.Run(t, 1, func(w *simtest.World) {
		members := discoveringFleet(w, 3, nil)
		w.Until("all are up", 5*time.Second, w.AllUp(members...))
		newcomer := w.Node("newcomer", simtest.Clustered{Adjust: func(n *simtest.Node, cfg *cluster.Config) {
			discovers(n, cfg)
			cfg.Remote.Transport = inboundOnly{cfg.Remote.Transport}
		}})
		w.Run(10 * time.Second)
		for range 50 {
			w.Run(300 * time.Millisecond)
			require.ErrorContains(w.T(), newcomer.Cluster().Ready(), "can't reach the member that has invited it")
		}
	})
}

// inboundOnly is a transport behind a firewall that forbids outbound connections.
type inboundOnly struct{ transport.Transport }

func (t inboundOnly) Dial(_ string, done func(transport.Conn, error)) (cancel func()) {
	return t.Transport.Dial("nowhere:2551", done)
}
