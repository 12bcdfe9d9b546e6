package clustertest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/clustered/clusteraccess"
	"github.com/troupe-go/troupe/testkit"
	"github.com/troupe-go/troupe/testkit/memnet"
)

// World holds the nodes of a test and their in-memory network. [Run] creates it. Call the methods
// that start, stop or wait for nodes only from the test's own goroutine.
type World struct {
	// Net is the in-memory network between the nodes. Its methods identify a node by its address.
	Net *memnet.Network
	// Seeds lists the seed nodes for each node that is started after the field is set. Default: the
	// address of the first node.
	Seeds []string
	// Configure, if not nil, is called to modify each node's configuration before the node starts.
	Configure func(*Config)
	// Twice must be set by a test that deliberately runs a singleton or shard on two nodes at once.
	// Otherwise the test fails if the cluster's audit finds such a duplicate.
	Twice bool
	// CutOff must be set by a test that deliberately lets a node's shutdown exceed its stop budget.
	// Otherwise the test fails if a shutdown times out.
	CutOff bool

	t     *testing.T
	nodes []*cluster.Cluster // every node that was started, including stopped ones
}

// Config holds the cluster configuration and the actor system configuration of one node.
type Config struct {
	cluster.Config
	System actor.Config
	// Prepare, if not nil, is called with the node's actor system before remoting starts.
	Prepare func(*actor.System)
}

// Run calls test with an empty [World], in the virtual time of a synctest bubble. Afterwards it
// stops all nodes.
func Run(t *testing.T, test func(t *testing.T, w *World)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := &World{Net: memnet.New(), t: t}
		defer func() {
			for _, n := range w.nodes {
				if found := clusteraccess.Of(n.System()).Audit.Found(); found > 0 && !w.Twice {
					t.Errorf("the audit on %v has found that %d singletons or shards ran twice: see the log", n.Self(), found)
				}
			}
			var stopped sync.WaitGroup
			for _, n := range w.nodes {
				stopped.Go(func() { w.Stop(n) })
			}
			stopped.Wait()
		}()
		test(t, w)
	})
}

// Open starts a node at an address such as "a:1", and doesn't wait for it to join. Its
// system is called "test" and logs to the test.
func (w *World) Open(addr string, change ...func(*Config)) *cluster.Cluster {
	w.t.Helper()
	if w.Seeds == nil {
		w.Seeds = []string{addr}
	}
	log := testkit.Logger(w.t).Level(zerolog.InfoLevel)
	cfg := Config{
		Config: cluster.Config{Listen: addr, Advertise: addr, Seeds: w.Seeds},
		System: actor.Config{Logger: &log, Registry: codec.NewRegistry()},
	}
	cfg.Remote.Transport = w.Net.Node(addr)
	if w.Configure != nil {
		w.Configure(&cfg)
	}
	for _, c := range change {
		c(&cfg)
	}
	sys, err := actor.NewSystem("test", cfg.System)
	if err != nil {
		w.t.Fatal(err)
	}
	if cfg.Prepare != nil {
		cfg.Prepare(sys)
	}
	n, err := cluster.Open(sys, cfg.Config)
	if err != nil {
		w.t.Fatal(err)
	}
	w.nodes = append(w.nodes, n)
	return n
}

// Start starts a node at each address, and waits until the new nodes and those already running have
// formed one cluster. It returns the new nodes.
func (w *World) Start(addrs ...string) []*cluster.Cluster {
	w.t.Helper()
	var started []*cluster.Cluster
	for _, a := range addrs {
		started = append(started, w.Open(a))
	}
	w.AwaitUp(30 * time.Second)
	return started
}

// Stop shuts n down gracefully, and fails the test on an error. [World.CutOff] permits a timeout.
func (w *World) Stop(n *cluster.Cluster) {
	w.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	err := n.System().Stop(ctx)
	expected := w.CutOff && errors.Is(err, actor.ErrTimeout)
	if err != nil && !expected {
		w.t.Errorf("%v: %v", n.Self(), err)
	}
}

// Crash simulates a crash by stopping n while it is cut off from the other nodes. A new node can
// then start at the same address.
func (w *World) Crash(n *cluster.Cluster) {
	w.t.Helper()
	w.Cut(n)
	w.Stop(n)
	w.Heal(n)
}

// Cut breaks the connections between these nodes and all others, and prevents new ones.
func (w *World) Cut(nodes ...*cluster.Cluster) { w.links(nodes, w.Net.Cut) }

// Stall holds back all bytes between these nodes and all others.
func (w *World) Stall(nodes ...*cluster.Cluster) { w.links(nodes, w.Net.Stall) }

// Heal restores the network between these nodes and all others, after [World.Cut] or [World.Stall].
func (w *World) Heal(nodes ...*cluster.Cluster) { w.links(nodes, w.Net.Heal) }

// links calls change for each pair of addresses in which a belongs to one of the given nodes and b
// to any other node.
func (w *World) links(nodes []*cluster.Cluster, change func(a, b string)) {
	inside, all := addresses(nodes), addresses(w.nodes)
	for _, a := range inside {
		for _, b := range all {
			if !slices.Contains(inside, b) {
				change(a, b)
			}
		}
	}
}

func addresses(nodes []*cluster.Cluster) (all []string) {
	for _, n := range nodes {
		all = append(all, n.Self().Addr)
	}
	return all
}

// AwaitUp waits until the view of each given node contains exactly the given nodes, all Up and
// reachable. If nodes is empty, it uses every node that hasn't left or been removed. The test fails
// if this takes longer than limit.
func (w *World) AwaitUp(limit time.Duration, nodes ...*cluster.Cluster) {
	w.t.Helper()
	if len(nodes) == 0 {
		nodes = slices.DeleteFunc(slices.Clone(w.nodes), func(n *cluster.Cluster) bool { return n.Ended().IsOpen() })
	}
	w.Until(fmt.Sprintf("a cluster of %v", addresses(nodes)), limit, func() bool {
		return !slices.ContainsFunc(nodes, func(n *cluster.Cluster) bool { return !sees(n.State(), nodes) })
	})
}

// sees reports whether the members of v are exactly the given nodes, all Up and reachable.
func sees(v membership.View, nodes []*cluster.Cluster) bool {
	return len(v.Members()) == len(nodes) && len(v.Unreachable()) == 0 &&
		!slices.ContainsFunc(nodes, func(n *cluster.Cluster) bool {
			m, _ := v.Member(n.Self())
			return m.Status != membership.Up
		})
}

// Until advances virtual time until holds returns true. If limit passes first, it fails the test
// with the description what. holds is called only while all other goroutines are blocked, so it may
// read their data without locking.
func (w *World) Until(what string, limit time.Duration, holds func() bool) {
	w.t.Helper()
	for end := time.Now().Add(limit); ; time.Sleep(10 * time.Millisecond) {
		synctest.Wait()
		if holds() {
			return
		}
		if !time.Now().Before(end) {
			w.t.Fatalf("after %v still not: %s%s", limit, what, w.views())
		}
	}
}

// views formats each node's view of the membership, for failure messages.
func (w *World) views() string {
	var b strings.Builder
	for _, n := range w.nodes {
		v := n.State()
		fmt.Fprintf(&b, "\n%v sees %v, unreachable %v, ended: %v", n.Self(), v.Members(), v.Unreachable(), n.Err())
	}
	return b.String()
}
