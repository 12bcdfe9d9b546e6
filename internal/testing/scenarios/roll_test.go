package scenarios_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/internal/clustered/owner"
	"github.com/troupe-go/troupe/internal/testing/short"
	"github.com/troupe-go/troupe/testkit/simtest"
)

// keepsRoll makes a node ask the database before it forms a cluster, as package troupe does.
func keepsRoll(n *simtest.Node, _ *cluster.Config) {
	owner.SetRoll(n.System(), owner.Roll{Store: n.Store().Leases(), Owner: "service"})
}

// site is a world whose nodes keep a roll. Its settings apply to the processes that start later.
type site struct {
	*simtest.World
	nodes  []*simtest.Node
	owner  string          // the store's owner; if empty, nodes keep no roll
	names  map[string]bool // the records that have been read
	leases *lease.Memory
	hangs  bool // the database answers no process, and ignores contexts
	adjust func(*cluster.Config)

	writeDelay time.Duration
}

// siteLeases is the database of a site, as one process sees it.
type siteLeases struct {
	*lease.Memory
	site  *site
	store *simtest.Store
	sys   *actor.System
}

func (l siteLeases) Get(ctx context.Context, name string) (lease.Record, error) {
	if l.site.hangs {
		l.sys.Executor().Wait(&actor.Latch{})
	}
	if _, err := l.store.Leases().Get(ctx, name); err != nil { // for the latency and the outages
		return lease.Record{}, err
	}
	l.site.names[name] = true
	return l.Memory.Get(ctx, name)
}

func (l siteLeases) Swap(ctx context.Context, name string, old, next lease.Record) error {
	if d := l.site.writeDelay; d > 0 {
		var arrived actor.Latch
		l.sys.Clock().AfterFunc(d, func() { arrived.Open() })
		l.sys.Executor().Wait(&arrived)
	}
	return l.Memory.Swap(ctx, name, old, next)
}

func newSite(w *simtest.World, names ...string) *site {
	w.StaysBusy()
	s := &site{World: w, owner: "blue", names: map[string]bool{}, leases: lease.NewMemory()}
	s.nodes = s.add(names...)
	w.Until("all are up", time.Minute, w.AllUp(s.nodes...))
	w.Run(12 * time.Second)
	return s
}

// add adds nodes, of which the first three are seeds.
func (s *site) add(names ...string) (nodes []*simtest.Node) {
	program := simtest.Clustered{Seeds: names[:min(3, len(names))], Adjust: func(n *simtest.Node, cfg *cluster.Config) {
		if s.owner != "" {
			owner.SetRoll(n.System(), owner.Roll{Store: siteLeases{s.leases, s, n.Store(), n.System()}, Owner: s.owner})
		}
		if s.adjust != nil {
			s.adjust(cfg)
		}
	}}
	for _, name := range names {
		nodes = append(nodes, s.Node(name, program, simtest.Relaunch(time.Hour)))
	}
	return nodes
}

// restart crashes all nodes, starts the first count again, and returns the first seed.
func (s *site) restart(count int) *simtest.Node {
	for _, n := range s.nodes {
		if n.Alive() {
			s.Crash(n)
		}
	}
	for _, n := range s.nodes[:count] {
		s.Restart(n)
	}
	return s.nodes[0]
}

// restore moves later processes to a copy of the database.
func (s *site) restore() {
	original := s.leases
	s.leases = lease.NewMemory()
	for name := range s.names {
		r, err := original.Get(context.Background(), name)
		require.NoError(s.T(), err)
		require.NoError(s.T(), s.leases.Swap(context.Background(), name, lease.Record{}, r))
	}
}

func (s *site) secondsUntilUp(n *simtest.Node) float64 {
	began := s.Elapsed()
	s.Until("the node is up", time.Minute, simtest.That(func() bool { return n.Cluster() != nil && n.Cluster().Up().IsOpen() }))
	return (s.Elapsed() - began).Seconds()
}

var fiveNames = []string{"a", "b", "c", "d", "e"}

func TestHowLongFormingTakesWithARoll(t *testing.T) {
	short.Skip(t, "it simulates many scenarios")
	for name, c := range map[string]struct {
		size    int
		seconds float64
		event   func(*site) *simtest.Node
	}{
		"a single node was killed":      {1, 5.4, func(s *site) *simtest.Node { return s.restart(1) }},
		"a new owner takes over":        {5, 0.3, func(s *site) *simtest.Node { s.owner = "green"; return s.add("x", "y")[0] }},
		"the database refuses for 20 s": {5, 25.3, func(s *site) *simtest.Node { s.Outage(20 * time.Second); return s.restart(1) }},
		"all restart after a crash":     {5, 5.4, func(s *site) *simtest.Node { return s.restart(5) }},
		"all restart after a restore":   {5, 5.4, func(s *site) *simtest.Node { s.restore(); return s.restart(5) }},
		"the machines have lost power": {5, 5.4, func(s *site) *simtest.Node {
			for _, n := range s.nodes {
				s.PowerOff(n)
			}
			return s.add("x", "y")[0]
		}},
		"only the seed returns": {5, 5.4, func(s *site) *simtest.Node { return s.restart(1) }},
		"the addresses are new": {5, 5.4, func(s *site) *simtest.Node { s.restart(0); return s.add("x", "y")[0] }},
		"an orderly stop": {5, 0.3, func(s *site) *simtest.Node {
			for _, n := range s.nodes {
				s.Stop(n)
			}
			s.Run(20 * time.Second)
			return s.restart(1)
		}},
		"an orderly stop without time for one write each": {5, 0.3, func(s *site) *simtest.Node {
			s.writeDelay = 400 * time.Millisecond
			for _, n := range s.nodes {
				s.Stop(n)
			}
			s.Run(20 * time.Second)
			s.writeDelay = 0
			return s.restart(1)
		}},
		"the last of five returns after 4 s": {5, 1.4, func(s *site) *simtest.Node {
			seed := s.restart(1)
			for _, n := range s.nodes[1:] {
				s.Run(time.Second)
				require.ErrorContains(s.T(), seed.Cluster().Ready(), "the database lists members")
				s.Restart(n)
			}
			return seed
		}},
		"a staging cluster with another name has the same owner": {5, 5.4, func(s *site) *simtest.Node {
			s.adjust = func(cfg *cluster.Config) { cfg.Name = "staging" }
			s.restore()
			s.hangs = true // MB-11 knows only one database, so give it a reason for the silence
			s.Run(2 * time.Second)
			s.hangs = false
			return s.add("x", "y")[0]
		}},
		"GiveUpAfter is short": {5, 5.4, func(s *site) *simtest.Node {
			s.adjust = func(cfg *cluster.Config) { cfg.Membership.GiveUpAfter = 2 * time.Second }
			return s.restart(1)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			simtest.Run(t, 1, func(w *simtest.World) {
				s := newSite(w, fiveNames[:c.size]...)
				require.InDelta(w.T(), c.seconds, s.secondsUntilUp(c.event(s)), 0.2)
			})
		})
	}
}

func TestARejectedFirstSeedWaitsForItsCluster(t *testing.T) {
	simtest.Run(t, 2, func(w *simtest.World) {
		nodes := fleet(w, 5, simtest.Clustered{Adjust: keepsRoll})
		w.Until("all are up", time.Minute, w.AllUp(nodes...))
		w.Reject(nodes[0], 0)
		w.Run(30 * time.Second)
		w.Outage(20 * time.Second)
		for range 100 {
			w.Run(300 * time.Millisecond)
			require.ErrorContains(w.T(), nodes[0].Cluster().Ready(), "a running cluster has answered")
		}
		w.Heal()
		w.Until("all are up again", time.Minute, w.AllUp(nodes...))
		require.NoError(w.T(), nodes[0].Cluster().Ready())
		require.Len(w.T(), w.Members().Clusters(), 1)
	})
}

func TestARejectedFirstSeedWithoutTheDatabaseWaits(t *testing.T) {
	simtest.Run(t, 1, func(w *simtest.World) {
		nodes := fleet(w, 3, simtest.Clustered{Adjust: keepsRoll})
		w.Until("all are up", time.Minute, w.AllUp(nodes...))
		w.Reject(nodes[0], 0)
		w.Outage(0)
		w.Run(time.Minute)
		require.ErrorContains(w.T(), nodes[0].Cluster().Ready(), "it can't ask the database whether a cluster is running")
		w.Heal()
		w.Until("all are up again", time.Minute, w.AllUp(nodes...))
		require.Len(w.T(), w.Members().Clusters(), 1)
	})
}

// The front end has no store, so only the network shows that it is running.
func TestNoClusterFormsWhileAMemberWithoutAStoreRuns(t *testing.T) {
	for name, c := range map[string]struct {
		end     func(*simtest.World, *simtest.Node)
		seconds float64
	}{
		"its process exits":       {func(w *simtest.World, n *simtest.Node) { w.Crash(n) }, 1},
		"its machine loses power": {func(w *simtest.World, n *simtest.Node) { w.PowerOff(n) }, 30},
	} {
		t.Run(name, func(t *testing.T) {
			simtest.Run(t, 2, func(w *simtest.World) {
				s := newSite(w, "back")
				front := w.Node("front", simtest.Clustered{Seeds: []string{"back"}}, simtest.Relaunch(time.Hour))
				w.Until("both are up", time.Minute, w.AllUp(s.nodes[0], front))
				w.Until("the back end has stopped", time.Minute, w.Stop(s.nodes[0]))
				x := s.add("x")[0]
				w.Run(time.Minute)
				require.ErrorContains(w.T(), x.Cluster().Ready(), "the member "+front.Addr()+" is running")
				c.end(w, front)
				require.LessOrEqual(w.T(), s.secondsUntilUp(x), c.seconds)
			})
		})
	}
}

func TestNoClusterFormsBesideARunningOne(t *testing.T) {
	for name, joinsItself := range map[string]bool{"other seeds": false, "Join of the own address": true} {
		t.Run(name, func(t *testing.T) {
			simtest.Run(t, 1, func(w *simtest.World) {
				s := newSite(w, "a", "b")
				s.adjust = func(cfg *cluster.Config) { cfg.JoinLater = joinsItself }
				x := s.add("x", "y")[0]
				w.Run(time.Second)
				if joinsItself {
					x.Do(func() { require.NoError(w.T(), x.Cluster().Join(x.Addr())) })
				}
				s.adjust = func(cfg *cluster.Config) { cfg.Membership.GiveUpAfter = 10 * time.Second }
				impatient := s.add("z")[0]
				w.Run(30 * time.Second)
				require.False(w.T(), impatient.Alive())
				require.ErrorContains(w.T(), x.Cluster().Ready(), "a running cluster has answered")
				s.restart(0)
				require.InDelta(w.T(), 15, s.secondsUntilUp(x), 1.5)
			})
		})
	}
}

// Nodes without a store, and those of earlier releases, keep no roll.
func TestNodesWithAndWithoutARollReplaceEachOther(t *testing.T) {
	simtest.Run(t, 1, func(w *simtest.World) {
		s := newSite(w, "a", "b", "c")
		for _, s.owner = range []string{"", "blue"} {
			for _, n := range s.nodes {
				w.Until("the node has stopped", time.Minute, w.Stop(n))
				w.Restart(n)
				w.Until("all are up", 5*time.Second, w.AllUp(s.nodes...))
			}
		}
		require.Len(w.T(), w.Members().Clusters(), 1)
	})
}

func TestANodeStopsWhileItsRollHangs(t *testing.T) {
	simtest.Run(t, 1, func(w *simtest.World) {
		s := newSite(w, "a")
		s.hangs = true
		w.Until("the member has stopped", 1500*time.Millisecond, w.Stop(s.nodes[0]))
		s.restart(1)
		w.Run(time.Second)
		w.Until("the waiting node has stopped", 500*time.Millisecond, w.Stop(s.nodes[0]))
	})
}
