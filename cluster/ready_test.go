package cluster_test

import (
	"context"
	"encoding/json"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/clustered/clusteraccess"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/internal/testing/ports"
	"github.com/troupe-go/troupe/remote"
)

// openTCP starts a node over sockets.
func openTCP(t *testing.T, cfg cluster.Config) *cluster.Cluster {
	t.Helper()
	return openLogging(t, zerolog.Nop(), cfg)
}

func openLogging(t *testing.T, log zerolog.Logger, cfg cluster.Config) *cluster.Cluster {
	t.Helper()
	sys, err := actor.NewSystem("tcp", actor.Config{Logger: &log})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, sys.Stop(context.Background())) })
	cl, err := cluster.Open(sys, cfg)
	require.NoError(t, err)
	return cl
}

// logWatch is a log that signals when certain words are written.
type logWatch struct {
	words string
	seen  chan struct{}
	once  sync.Once
}

func watchLog(words string) *logWatch { return &logWatch{words: words, seen: make(chan struct{})} }

func (l *logWatch) Write(b []byte) (int, error) {
	if strings.Contains(string(b), l.words) {
		l.once.Do(func() { close(l.seen) })
	}
	return len(b), nil
}

func (l *logWatch) wait(t *testing.T) {
	t.Helper()
	select {
	case <-l.seen:
	case <-time.After(30 * time.Second):
		require.Fail(t, "not in the log", l.words)
	}
}

// The error of a node that is still joining includes the answer of each seed.
func TestAJoiningNodeReportsTheAnswersOfTheSeeds(t *testing.T) {
	closed := ports.ForTest(t)
	deaf, err := net.Listen("tcp", "127.0.0.1:0") // accepts connections and never answers
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, deaf.Close()) })
	secret, err := remote.NewSecret([]byte("0123456789abcdef0123456789abcdef"))
	require.NoError(t, err)
	other := openTCP(t, cluster.Config{Name: "a"})
	guarded := openTCP(t, cluster.Config{Name: "b", Remote: remote.Config{Secrets: []remote.Secret{secret}}})
	idle := openTCP(t, cluster.Config{Name: "b", Seeds: []string{closed}})
	for _, c := range []struct{ title, seed, says string }{
		{"nothing runs there", closed, closed + " refuses the connection: nothing listens there"},
		{"it has no such name", "no-such-host.invalid:1", `no-such-host.invalid:1 can't be looked up: the name "no-such-host.invalid" is not known here`},
		{"it belongs to another cluster", other.Self().Addr, other.Self().Addr + ` belongs to cluster "a", this node to "b": give both nodes the same name, or other addresses`},
		{"it wants a secret", guarded.Self().Addr, guarded.Self().Addr + " demands a shared secret: set Config.Secrets"},
		{"it is in no cluster either", idle.Self().Addr, idle.Self().Addr + " is in no cluster either"},
		{"it says nothing", deaf.Addr().String(), deaf.Addr().String() + " doesn't answer"},
	} {
		t.Run(c.title, func(t *testing.T) {
			t.Parallel()
			quoted, err := json.Marshal(c.says)
			require.NoError(t, err)
			watch := watchLog("seed " + strings.Trim(string(quoted), `"`))
			cl := openLogging(t, zerolog.New(watch), cluster.Config{Name: "b", Seeds: []string{c.seed}})
			watch.wait(t)
			require.ErrorIs(t, cl.Ready(), cluster.ErrNotReady)
			require.ErrorContains(t, cl.Ready(), c.says)
			require.NoError(t, cl.Err(), "it goes on trying")
		})
	}
}

// A node whose only seed is itself recognises that however the address is written, or else reports what
// is wrong.
func TestTheOnlySeedIsThisNodeHoweverItIsWritten(t *testing.T) {
	_, port, err := net.SplitHostPort(ports.ForTest(t))
	require.NoError(t, err)
	for _, c := range []struct{ title, listen, seed string }{
		{"a name", "localhost:" + port, "localhost:" + port},
		{"a long form of IPv6", "[0:0:0:0:0:0:0:1]:" + port, "[0:0:0:0:0:0:0:1]:" + port},
		{"another form of IPv6", "[::1]:" + port, "[0:0::0:1]:0" + port},
		{"IPv4 in IPv6", "127.0.0.1:" + port, "[::ffff:127.0.0.1]:" + port},
	} {
		t.Run(c.title, func(t *testing.T) {
			cl := openTCP(t, cluster.Config{Listen: c.listen, Seeds: []string{c.seed}})
			select {
			case <-cl.Up().Done():
			case <-time.After(20 * time.Second):
				require.Fail(t, "not up", "%v", cl.Ready())
			}
			require.NoError(t, cl.Ready())
			require.NoError(t, cl.Leave(context.Background()))
			require.ErrorIs(t, cl.Ready(), cluster.ErrLeft)
		})
	}
	t.Run("a name for an address: it ends, and says what to set", func(t *testing.T) {
		cl := openTCP(t, cluster.Config{Listen: "127.0.0.1:" + port, Seeds: []string{"localhost:" + port}})
		select {
		case <-cl.Done():
		case <-time.After(20 * time.Second):
			require.Fail(t, "it goes on", "%v", cl.Ready())
		}
		require.ErrorIs(t, cl.Err(), cluster.ErrIncompatible)
		require.ErrorContains(t, cl.Err(), "the first seed, localhost:"+port+", is this very node, which is known as 127.0.0.1:"+port)
		require.ErrorContains(t, cl.Err(), "set the advertised address (cluster.advertise) to localhost:"+port)
	})
}

func TestReadyReportsThatANodeWaitsForJoinOrForTheMinimumOfMembers(t *testing.T) {
	inCluster(t, func(t *testing.T, w *clustertest.World) {
		late := w.Open("x:1", func(c *clustertest.Config) { c.JoinLater = true })
		require.ErrorContains(t, late.Ready(), "it waits to be told which to join")
		few := w.Open("a:1", func(c *clustertest.Config) {
			c.Seeds, c.Membership.Minimum = []string{"a:1"}, membership.Minimum{Members: 2}
		})
		<-time.After(5 * time.Second)
		require.ErrorContains(t, few.Ready(), "is joining: it waits for the members to agree, or for cluster.membership.minimum")
	})
}

// A killed seed comes back while other members are alive, and two clusters that were
// formed in a partition report each other on all nodes.
func TestTwoClustersOfOneNameReportEachOther(t *testing.T) {
	inCluster(t, func(t *testing.T, w *clustertest.World) {
		w.Seeds = []string{"a:1"}
		nodes := w.Start("a:1", "b:1", "c:1")
		w.Crash(nodes[0])
		again := w.Open("a:1")
		w.AwaitUp(30*time.Second, again, nodes[1], nodes[2])

		w.Cut(again)
		w.AwaitUp(30*time.Second, nodes[1], nodes[2])
		w.Stop(again)
		second := w.Open("a:1")
		w.AwaitUp(30*time.Second, second)
		<-time.After(30 * time.Second)
		var heard []<-chan membership.OtherCluster
		for _, n := range []*cluster.Cluster{second, nodes[1], nodes[2]} {
			heard = append(heard, otherClusters(t, n))
		}
		w.Heal(second)
		<-time.After(10 * time.Second)
		for _, other := range heard {
			require.Len(t, other, 1)
			require.Contains(t, (<-other).String(), `there are two clusters named "test"`)
		}
		require.NoError(t, second.Err())
	})
}

// otherClusters returns a channel with the other clusters that a node reports.
func otherClusters(t *testing.T, n *cluster.Cluster) <-chan membership.OtherCluster {
	got := make(chan membership.OtherCluster, 100)
	pid, err := n.System().Spawn("other-clusters", func() actor.Actor {
		return actor.Func(func(ctx *actor.Context) {
			if c, ok := ctx.Message().(cluster.Change); ok {
				for _, e := range c.Events {
					if o, ok := e.(membership.OtherCluster); ok {
						got <- o
					}
				}
			}
		})
	})
	require.NoError(t, err)
	n.Subscribe(pid)
	return got
}

// One of three nodes starts something with other settings. All three report it, and the
// odd one isn't ready until that is corrected.
func TestDifferentDeclarationsAreReported(t *testing.T) {
	inCluster(t, func(t *testing.T, w *clustertest.World) {
		part := func(shards string) clusteraccess.Declaration {
			return clusteraccess.Declaration{Kind: "sharding", Name: "ent", Everywhere: true, Must: []membership.Setting{{Key: "Shards", Value: shards}}}
		}
		nodes := w.Start("a:1", "b:1", "c:1")
		for i, n := range nodes {
			require.NoError(t, clusteraccess.Of(n.System()).Declare(part([]string{"128", "128", "64"}[i])))
		}
		<-time.After(6 * time.Second)
		require.NoError(t, nodes[0].Ready())
		require.NoError(t, nodes[1].Ready())
		require.ErrorIs(t, nodes[2].Ready(), cluster.ErrNotReady)
		require.ErrorContains(t, nodes[2].Ready(), `sharding "ent" has different settings: Shards is 64 on this node (c:1), and 128 on a:1, 128 on b:1`)
		require.NoError(t, clusteraccess.Of(nodes[2].System()).Declare(part("128")))
		<-time.After(6 * time.Second)
		require.NoError(t, nodes[2].Ready())
		require.ErrorContains(t, clusteraccess.Of(nodes[0].System()).Declare(clusteraccess.Declaration{Kind: "x"}), "want 1 to 128 bytes")

		late := w.Open("d:1", func(c *clustertest.Config) { c.Downing = downing.KeepMajority{Role: "ghost"} })
		<-time.After(15 * time.Second)
		require.ErrorIs(t, late.Err(), cluster.ErrIncompatible)
	})
}

func TestAComponentThatIsMissingElsewhereLeavesNodesReady(t *testing.T) {
	inCluster(t, func(t *testing.T, w *clustertest.World) {
		w.Configure = func(c *clustertest.Config) { c.Downing = downing.KeepMajority{Role: "ghost"} }
		nodes := w.Start("a:1", "b:1", "c:1")
		added := clusteraccess.Declaration{Kind: "sharding", Name: "added", Everywhere: true}
		for _, n := range nodes[1:] {
			require.NoError(t, clusteraccess.Of(n.System()).Declare(clusteraccess.Declaration{Kind: "singleton", Name: "reports", Role: "batch", Everywhere: true}))
			require.NoError(t, clusteraccess.Of(n.System()).Declare(added))
		}
		<-time.After(12 * time.Second)
		for _, n := range nodes {
			require.NoError(t, n.Ready())
		}
		board := component.FaultsOf(nodes[0].System())
		require.Len(t, board.Faults(component.Absent), 1)
		require.Contains(t, board.Faults(component.Absent)[0].Reason, `"added" was started on b:1, c:1 and not on this node`)
		require.NoError(t, clusteraccess.Of(nodes[0].System()).Declare(added))
		<-time.After(2 * time.Second)
		require.Empty(t, board.Faults(component.Absent))
	})
}

// If settings that should be the same differ, both nodes log that, but still become ready. Some of
// these settings matter only once a side loses a partition.
func TestAnotherDetectorOnOneNodeIsLogged(t *testing.T) {
	for words, change := range map[string]func(c *clustertest.Config){
		"Heartbeat.AcceptablePause is 10s on this node (c:1)": func(c *clustertest.Config) { c.Heartbeat.AcceptablePause = 10 * time.Second },
		"Heartbeat.FirstAnswer is 9s on this node (c:1)":      func(c *clustertest.Config) { c.Heartbeat.FirstAnswer = 9 * time.Second },
		"Membership.GossipEvery is 4s on this node (c:1)":     func(c *clustertest.Config) { c.Membership.GossipEvery = 4 * time.Second },
	} {
		t.Run(words, func(t *testing.T) {
			inCluster(t, func(t *testing.T, w *clustertest.World) {
				nodes := w.Start("a:1", "b:1")
				watch := watchLog(words)
				log := zerolog.New(watch)
				odd := w.Open("c:1", func(c *clustertest.Config) {
					change(c)
					c.System.Logger = &log
				})
				w.AwaitUp(30*time.Second, append(nodes, odd)...)
				watch.wait(t)
				require.NoError(t, odd.Ready())
			})
		})
	}
}

func TestNilChecksAreIgnored(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		n := w.Open("a:1")
		n.ReadyWhen("nothing", nil)
		clusteraccess.Of(n.System()).Audit.Add("nothing", nil)
		w.AwaitUp(time.Minute)
		time.Sleep(time.Minute) // the audit runs
		require.NoError(t, n.Ready())
		require.Empty(t, n.System().RecentFailures())
	})
}
