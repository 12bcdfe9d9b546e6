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
	"github.com/troupe-go/troupe/internal/failure/contain"
	"github.com/troupe-go/troupe/management/internal/sched"
)

// Probes holds the health checks of one management server.
type Probes struct {
	// Journal and Ready determine the node's readiness, together with [ClusterReady]. Alive
	// determines its liveness.
	Journal, Ready, Alive *Probe
	// Accepted names the doctor's rules whose findings are suppressed on this node.
	Accepted []string
}

// Result lists the failed health checks of a node. The zero value means that the node is healthy.
type Result struct {
	Cluster               error // why the node isn't ready as a cluster member, or nil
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

// ClusterReady returns an error if the node isn't ready. It is like Cluster.Ready, but also fails
// as soon as a graceful shutdown begins.
func ClusterReady(cl *cluster.Cluster) (err error) {
	// A function passed to ReadyWhen may panic.
	defer contain.Panic(func(p *actor.PanicError) { err = errors.New(p.Error()) })
	if ShuttingDown(cl) {
		return fmt.Errorf("%w: node %v is shutting down: %s", cluster.ErrNotReady, cl.Self(), cl.System().StopReason())
	}
	return cl.Ready()
}

// ShuttingDown reports whether the node is shutting down gracefully. It returns false if the node
// is stopping because it was downed or has failed.
func ShuttingDown(cl *cluster.Cluster) bool {
	why := cl.Err()
	return cl.System().Stopping() && (why == nil || errors.Is(why, cluster.ErrLeft))
}

// Node combines the health checks of all management servers of one node.
type Node struct {
	cl         *cluster.Cluster
	refreshing atomic.Bool

	mu        sync.Mutex
	probes    []Probes
	refreshed time.Time
}

// Of returns the Node that holds the health checks of cl's actor system, creating it on first use.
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

// refreshWait is how long Refresh waits for the health checks. It is shorter than the timeout of a
// forwarded management request, so that the response still arrives in time.
const refreshWait = 2 * time.Second

// Refresh runs all health checks, and waits up to two seconds for them, so that a slow check can't
// stall the metrics or the API. A probe that is still running after that keeps its previous result
// until it finishes.
func (n *Node) Refresh(ctx context.Context) {
	if len(n.all()) == 0 {
		return // without a management server, reading the metrics needn't block at all
	}
	sys := n.cl.System()
	limit, cancel := sched.WithTimeout(context.Background(), sys, refreshWait)
	defer cancel()
	sched.Wait(limit, sys, sched.Go(sys, func() { n.runAll(ctx) }))
}

func (n *Node) runAll(ctx context.Context) {
	var probes []*Probe
	for _, p := range n.all() {
		probes = append(probes, p.Journal, p.Ready, p.Alive)
	}
	sched.Each(n.cl.System(), len(probes), func(i int) { probes[i].Run(ctx) })
	n.mu.Lock()
	defer n.mu.Unlock()
	n.refreshed = n.cl.System().Clock().Now()
}

// freshFor is how long after a run of the health checks RefreshLater refrains from running them
// again.
const freshFor = time.Second

// RefreshLater runs all health checks in the background, for callers that must not block. It does
// nothing if the results are less than a second old, or a background run is in progress.
func (n *Node) RefreshLater() {
	n.mu.Lock()
	stale := len(n.probes) > 0 && n.cl.System().Clock().Now().Sub(n.refreshed) >= freshFor
	n.mu.Unlock()
	if stale && n.refreshing.CompareAndSwap(false, true) {
		sched.Go(n.cl.System(), func() {
			defer n.refreshing.Store(false)
			n.runAll(context.Background())
		})
	}
}

// Latest returns the current result of [ClusterReady] and the cached results of the other health
// checks. It doesn't block.
func (n *Node) Latest() Result {
	r := Result{Cluster: ClusterReady(n.cl)}
	for _, p := range n.all() {
		r.Journal, r.Ready, r.Alive = union(r.Journal, p.Journal.Latest()), union(r.Ready, p.Ready.Latest()), union(r.Alive, p.Alive.Latest())
	}
	return r
}

// Accepted returns the doctor's rules that at least one of the node's management servers
// suppresses.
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
