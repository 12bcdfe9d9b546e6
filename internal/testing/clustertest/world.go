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
	"github.com/troupe-go/troupe/testkit"
	"github.com/troupe-go/troupe/testkit/memnet"
)

// World is a network with the nodes of a test. [Run] makes one. Its methods that start,
// stop and wait are for the test's own goroutine.
type World struct {
	// Net connects the nodes. It knows each by its address.
	Net *memnet.Network
	// Seeds are the seeds of the nodes that are started from now on. Default: the address
	// of the first node.
	Seeds []string
	// Configure, if not nil, changes the configuration of every node.
	Configure func(*Config)
	// Twice says that the test makes singletons or shards run on two nodes. Otherwise the
	// test fails if the audit finds that.
	Twice bool
	// CutOff says that the test exhausts the budget of a stop. Otherwise the test fails if a stop times out.
	CutOff bool

	t     *testing.T
	nodes []*cluster.Cluster // also those that have stopped
}

// Config is the configuration of a node: of its part in the cluster, and of its actor
// system.
type Config struct {
	cluster.Config
	System actor.Config
}

// Run runs a test in a bubble of its own time.
func Run(t *testing.T, test func(t *testing.T, w *World)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := &World{Net: memnet.New(), t: t}
		defer func() {
			for _, n := range w.nodes {
				if found := n.Audit().Found(); found > 0 && !w.Twice {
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
	n, err := cluster.Open(sys, cfg.Config)
	if err != nil {
		w.t.Fatal(err)
	}
	w.nodes = append(w.nodes, n)
	return n
}

// Start starts nodes, all at once, and waits until they and those that run already are
// one cluster.
func (w *World) Start(addrs ...string) []*cluster.Cluster {
	w.t.Helper()
	var started []*cluster.Cluster
	for _, a := range addrs {
		started = append(started, w.Open(a))
	}
	w.AwaitUp(30 * time.Second)
	return started
}

// Stop stops a node in order.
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

// Crash ends a node without telling the others. Another can then start at its address.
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

// Heal undoes Cut and Stall.
func (w *World) Heal(nodes ...*cluster.Cluster) { w.links(nodes, w.Net.Heal) }

// links changes the links between these nodes and all others.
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

// AwaitUp waits until each of these nodes sees exactly them: all Up, and none unreachable.
// Without nodes it waits for all that haven't left or been removed.
func (w *World) AwaitUp(limit time.Duration, nodes ...*cluster.Cluster) {
	w.t.Helper()
	if len(nodes) == 0 {
		nodes = slices.DeleteFunc(slices.Clone(w.nodes), func(n *cluster.Cluster) bool { return n.Ended().IsOpen() })
	}
	w.Until(fmt.Sprintf("a cluster of %v", addresses(nodes)), limit, func() bool {
		return !slices.ContainsFunc(nodes, func(n *cluster.Cluster) bool { return !sees(n.State(), nodes) })
	})
}

// sees reports whether a view has exactly these nodes, all Up and reachable.
func sees(v membership.View, nodes []*cluster.Cluster) bool {
	return len(v.Members()) == len(nodes) && len(v.Unreachable()) == 0 &&
		!slices.ContainsFunc(nodes, func(n *cluster.Cluster) bool {
			m, _ := v.Member(n.Self())
			return m.Status != membership.Up
		})
}

// Until lets time pass until holds returns true. It looks when all goroutines wait, so
// holds may read what they have written.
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

// views describes what each node sees.
func (w *World) views() string {
	var b strings.Builder
	for _, n := range w.nodes {
		v := n.State()
		fmt.Fprintf(&b, "\n%v sees %v, unreachable %v, ended: %v", n.Self(), v.Members(), v.Unreachable(), n.Err())
	}
	return b.String()
}
