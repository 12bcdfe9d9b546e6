package sharding_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/sharding"
)

// counter is the entity of these tests. It adds numbers, and reports on which node it runs.
type (
	command interface{ isCommand() }
	add     struct{ N int }
	get     struct {
		actor.Returns[reading]
		Declared bool // whether the request is declared as read-only
	}
	goAway  struct{}
	blow    struct{}
	reading struct {
		ID    string
		Node  string
		Sum   int
		Life  int // counts the incarnations of the entity on all nodes
		Epoch actor.Epoch
	}
)

func (add) isCommand()    {}
func (get) isCommand()    {}
func (goAway) isCommand() {}
func (blow) isCommand()   {}

func (g get) RequestTraits() actor.RequestTraits { return actor.RequestTraits{ReadOnly: g.Declared} }

// world is a cluster in memory. It records where each entity runs and which numbers it got, to
// check that it has one instance and gets its messages in order.
type world struct {
	*clustertest.World
	t *testing.T

	mu      sync.Mutex
	alive   map[string]string // entity → node
	lives   map[string]int
	got     map[string][]int
	epochs  map[string]actor.Epoch
	dead    map[string]bool // nodes that are cut off
	trouble []string
	slow    time.Duration // how long a PostStop takes

	mostAlive int // the largest size that alive has had; guarded by mu
	rebalance time.Duration
}

type node struct {
	*cluster.Cluster
	w  *world
	sh *sharding.Sharding[command]
}

// inBubble runs f in a synctest bubble. Nodes have the role "work" unless a test specifies otherwise.
func inBubble(t *testing.T, f func(t *testing.T, w *world)) {
	t.Helper()
	clustertest.Run(t, func(t *testing.T, nodes *clustertest.World) {
		w := &world{
			World: nodes, t: t, rebalance: 2 * time.Second,
			alive: map[string]string{}, lives: map[string]int{}, got: map[string][]int{}, epochs: map[string]actor.Epoch{}, dead: map[string]bool{},
		}
		w.Seeds = []string{"a:1"}
		w.Configure = func(c *clustertest.Config) {
			c.Roles = []string{"work"}
			reg := c.System.Registry
			require.NoError(t, errors.Join(
				codec.Register[add](reg, "test.Add"), codec.Register[get](reg, "test.Get"), codec.Register[reading](reg, "test.Reading"),
				codec.Register[goAway](reg, "test.GoAway"), codec.Register[blow](reg, "test.Blow"), codec.Register[letter](reg, "test.Letter"),
			))
		}
		f(t, w)
		w.mu.Lock()
		defer w.mu.Unlock()
		require.Empty(t, w.trouble)
	})
}

func (w *world) problem(format string, args ...any) {
	w.trouble = append(w.trouble, fmt.Sprintf(format, args...))
}

// config returns the default sharding configuration of these tests.
func (w *world) config(addr string) sharding.Config[command] {
	return sharding.Config[command]{
		Name: "counter", Role: "work", Shards: 12, RebalanceEvery: w.rebalance, PassivateAfter: -1,
		New: func(e *sharding.Entity) actor.Receiver[command] { return &counter{w: w, node: addr, e: e} },
	}
}

// start starts a node that shards, and doesn't wait for it to join.
func (w *world) start(addr string, change func(*sharding.Config[command]), roles ...string) *node {
	w.t.Helper()
	n := w.startWithout(addr, roles...)
	cfg := w.config(addr)
	if change != nil {
		change(&cfg)
	}
	sh, err := sharding.Start(n.Cluster, cfg)
	require.NoError(w.t, err)
	n.sh = sh
	return n
}

// startWithout starts a node that doesn't shard.
func (w *world) startWithout(addr string, roles ...string) *node {
	w.t.Helper()
	return &node{w: w, Cluster: w.Open(addr, func(c *clustertest.Config) {
		if roles != nil {
			c.Roles = roles
		}
	})}
}

// up starts nodes, and waits until all of them are Up and the coordinator has registered them.
func (w *world) up(addrs ...string) []*node {
	w.t.Helper()
	var nodes []*node
	for _, a := range addrs {
		nodes = append(nodes, w.start(a, nil))
	}
	w.AwaitUp(20 * time.Second)
	w.Until("all are registered", 10*time.Second, func() bool {
		return !slices.ContainsFunc(nodes, func(n *node) bool { _, ok := n.sh.Coordinator(); return !ok })
	})
	return nodes
}

// pass lets the time d pass.
func (w *world) pass(d time.Duration) { time.Sleep(d) }

// crash cuts a node off from all others permanently. The checks ignore it from then on.
func (w *world) crash(n *node) {
	w.Cut(n.Cluster)
	dead := n.Self().Addr
	w.mu.Lock()
	defer w.mu.Unlock()
	w.dead[dead] = true
	for id, at := range w.alive {
		if at == dead {
			delete(w.alive, id)
		}
	}
}

// read asks an entity through a node.
func (n *node) read(id string) (reading, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	return actor.Ask(ctx, n.sh.Ref(id), get{})
}

func (n *node) mustRead(id string) reading {
	n.w.t.Helper()
	r, err := n.read(id)
	require.NoError(n.w.t, err)
	require.Equal(n.w.t, id, r.ID)
	return r
}

func ids(n int) []string {
	var all []string
	for i := range n {
		all = append(all, fmt.Sprintf("e%d", i))
	}
	return all
}

type counter struct {
	w     *world
	node  string
	e     *sharding.Entity
	life  int
	state int
}

// PreStart checks that the entity has one instance, and that its epochs only grow.
func (c *counter) PreStart(*actor.Context) error {
	w := c.w
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.dead[c.node] {
		return nil
	}
	if at, ok := w.alive[c.e.ID()]; ok {
		w.problem("%s starts on %s while it lives on %s", c.e.ID(), c.node, at)
	}
	if old := w.epochs[c.e.ID()]; c.e.Epoch().Older(old) || c.e.Epoch().IsZero() {
		w.problem("epoch of %s goes from %v to %v", c.e.ID(), old, c.e.Epoch())
	}
	w.epochs[c.e.ID()] = c.e.Epoch()
	w.alive[c.e.ID()] = c.node
	w.mostAlive = max(w.mostAlive, len(w.alive))
	w.lives[c.e.ID()]++
	c.life = w.lives[c.e.ID()]
	return nil
}

func (c *counter) PostStop(*actor.Context) {
	if d := c.w.slow; d > 0 {
		time.Sleep(d)
	}
	c.w.mu.Lock()
	defer c.w.mu.Unlock()
	if c.w.alive[c.e.ID()] == c.node {
		delete(c.w.alive, c.e.ID())
	}
}

func (c *counter) Receive(ctx *actor.Context, msg command) {
	switch m := msg.(type) {
	case add:
		c.state += m.N
		c.w.mu.Lock()
		c.w.got[c.e.ID()] = append(c.w.got[c.e.ID()], m.N)
		c.w.mu.Unlock()
	case get:
		actor.Reply(ctx, m, reading{ID: c.e.ID(), Node: c.node, Sum: c.state, Life: c.life, Epoch: c.e.Epoch()})
	case goAway:
		sharding.Passivate(ctx)
	case blow:
		ctx.Fail(fmt.Errorf("%s was told to", c.e.ID()))
	}
}

// letter carries a ref to an entity to another node.
type letter struct{ To actor.Ref[command] }
