package health

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/internal/local/contain"
)

// Probes are the checks of one management server.
type Probes struct {
	// Journal and Ready decide about readiness, together with [ClusterReady].
	Journal, Ready, Alive *Probe
	// Accepted are the rules of the doctor that the node may break.
	Accepted []string
}

// Result has the failed checks of a node.
type Result struct {
	Cluster               error // see [ClusterReady]
	Journal, Ready, Alive []Failure
}

// NotReady returns all reasons why the node isn't ready.
func (r Result) NotReady() []Failure {
	var own []Failure
	if r.Cluster != nil {
		own = []Failure{Failed("cluster", r.Cluster)}
	}
	return slices.Concat(own, r.Journal, r.Ready)
}

// ClusterReady is Cluster.Ready, but it also fails from the first phase of a shutdown on.
func ClusterReady(cl *cluster.Cluster) (err error) {
	defer contain.Panic(func(p *actor.PanicError) { err = errors.New(p.Error()) }) // in a function that was given to ReadyWhen
	if ShuttingDown(cl) {
		return fmt.Errorf("%w: node %v is shutting down: %s", cluster.ErrNotReady, cl.Self(), cl.System().StopReason())
	}
	return cl.Ready()
}

// ShuttingDown reports whether the node stops in order, and not because it was downed or has failed.
func ShuttingDown(cl *cluster.Cluster) bool {
	why := cl.Err()
	return cl.System().Stopping() && (why == nil || errors.Is(why, cluster.ErrLeft))
}

// Node has the probes of all management servers of a node.
type Node struct {
	cl         *cluster.Cluster
	refreshing atomic.Bool

	mu        sync.Mutex
	probes    []Probes
	refreshed time.Time
}

// Of returns the node of a cluster.
func Of(cl *cluster.Cluster) *Node {
	n, err := actor.Extension(cl.System(), func(*actor.System) (*Node, error) { return &Node{cl: cl}, nil })
	if err != nil { // another goroutine is stalled in the function above
		return &Node{cl: cl}
	}
	return n
}

// Add registers the probes of a management server.
func (n *Node) Add(p Probes) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.probes = append(n.probes, p)
}

func (n *Node) all() []Probes {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Clone(n.probes)
}

// refreshWait is less than the time for which a node waits for the response of another one.
const refreshWait = 2 * time.Second

// Refresh runs all checks. It waits until they have ended or timed out, but for two seconds at most,
// so that a check with a long timeout can't silence the views. Its previous result then stays in force.
func (n *Node) Refresh(ctx context.Context) {
	limit, cancel := context.WithTimeout(context.Background(), refreshWait)
	defer cancel()
	_, _ = Call(limit, func() (struct{}, error) { n.runAll(ctx); return struct{}{}, nil })
}

func (n *Node) runAll(ctx context.Context) {
	var running sync.WaitGroup
	for _, p := range n.all() {
		for _, probe := range []*Probe{p.Journal, p.Ready, p.Alive} {
			running.Go(func() { probe.Run(ctx) })
		}
	}
	running.Wait()
	n.mu.Lock()
	defer n.mu.Unlock()
	n.refreshed = n.cl.System().Clock().Now()
}

// freshFor is how long RefreshLater reuses the last results.
const freshFor = time.Second

// RefreshLater is Refresh for callers that must not block. It does nothing if the results are fresh.
func (n *Node) RefreshLater() {
	n.mu.Lock()
	stale := len(n.probes) > 0 && n.cl.System().Clock().Now().Sub(n.refreshed) >= freshFor
	n.mu.Unlock()
	if stale && n.refreshing.CompareAndSwap(false, true) {
		go func() {
			defer n.refreshing.Store(false)
			n.runAll(context.Background())
		}()
	}
}

// Latest returns the current state of the cluster and the latest results of the checks. It doesn't
// block.
func (n *Node) Latest() Result {
	r := Result{Cluster: ClusterReady(n.cl)}
	for _, p := range n.all() {
		r.Journal, r.Ready, r.Alive = union(r.Journal, p.Journal.Latest()), union(r.Ready, p.Ready.Latest()), union(r.Alive, p.Alive.Latest())
	}
	return r
}

// Accepted returns the rules that any management server of the node accepts.
func (n *Node) Accepted() (rules []string) {
	for _, p := range n.all() {
		rules = union(rules, p.Accepted)
	}
	return rules
}

func union[T comparable](all, more []T) []T {
	for _, x := range more {
		if !slices.Contains(all, x) {
			all = append(all, x)
		}
	}
	return all
}
