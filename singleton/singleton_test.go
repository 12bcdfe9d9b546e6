package singleton_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/internal/testing/short"
	"github.com/troupe-go/troupe/singleton"
)

type (
	order  struct{ N int }
	whoIs  struct{ actor.Returns[answer] }
	fall   struct{}
	answer struct {
		Node  string
		Epoch actor.Epoch
	}
)

// world is a cluster in memory, which checks that at most one instance runs and that epochs grow.
type world struct {
	*clustertest.World
	t *testing.T

	mu      sync.Mutex
	at      string // where the instance runs
	newest  actor.Epoch
	dead    map[string]bool
	got     []int
	log     []string
	trouble []string
	slow    time.Duration
}

type node struct {
	*cluster.Cluster
	w   *world
	ref actor.Ref[any]
}

// inBubble runs f in a synctest bubble. Nodes have the role "work" unless a test specifies otherwise.
func inBubble(t *testing.T, f func(t *testing.T, w *world)) {
	t.Helper()
	clustertest.Run(t, func(t *testing.T, nodes *clustertest.World) {
		w := &world{World: nodes, t: t, dead: map[string]bool{}}
		w.Configure = func(c *clustertest.Config) {
			c.Roles = []string{"work"}
			reg := c.System.Registry
			require.NoError(t, errors.Join(
				codec.Register[order](reg, "test.Order"), codec.Register[whoIs](reg, "test.WhoIs"),
				codec.Register[answer](reg, "test.Answer"), codec.Register[fall](reg, "test.Fall"),
			))
		}
		f(t, w)
		w.mu.Lock()
		defer w.mu.Unlock()
		require.Empty(t, w.trouble)
	})
}

// start starts a node with the singleton, and doesn't wait for it to join.
func (w *world) start(addr string, change func(*singleton.Config[any]), roles ...string) *node {
	w.t.Helper()
	n := &node{w: w, Cluster: w.Open(addr, func(c *clustertest.Config) {
		if roles != nil {
			c.Roles = roles
		}
	})}
	cfg := singleton.Config[any]{Name: "clerk", Role: "work", NewWithEpoch: func(e actor.Epoch) actor.Receiver[any] {
		return &clerk{w: w, node: addr, epoch: e}
	}}
	if change != nil {
		change(&cfg)
	}
	var err error
	n.ref, err = singleton.Start(n.Cluster, cfg)
	require.NoError(w.t, err)
	return n
}

// up starts nodes one after another, so that the first is the oldest.
func (w *world) up(addrs ...string) (nodes []*node) {
	w.t.Helper()
	for _, a := range addrs {
		nodes = append(nodes, w.start(a, nil))
		w.AwaitUp(20 * time.Second)
	}
	return nodes
}

// crash cuts a node off from all others permanently. The oracles ignore it from then on.
func (w *world) crash(n *node) {
	w.Cut(n.Cluster)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.dead[n.Self().Addr] = true
	if w.at == n.Self().Addr {
		w.at = ""
	}
}

func (n *node) who() (answer, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 40*time.Second)
	defer cancel()
	return actor.Ask(ctx, n.ref, whoIs{})
}

func (n *node) mustBe(addr string) answer {
	n.w.t.Helper()
	a, err := n.who()
	require.NoError(n.w.t, err)
	require.Equal(n.w.t, addr, a.Node)
	return a
}

type clerk struct {
	w     *world
	node  string
	epoch actor.Epoch
}

func (c *clerk) PreStart(*actor.Context) error {
	w := c.w
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.dead[c.node] {
		return nil
	}
	if w.at != "" {
		w.trouble = append(w.trouble, fmt.Sprintf("starts on %s while it runs on %s", c.node, w.at))
	}
	if !w.newest.Older(c.epoch) {
		w.trouble = append(w.trouble, fmt.Sprintf("epoch %v after %v", c.epoch, w.newest))
	}
	w.at, w.newest = c.node, c.epoch
	w.log = append(w.log, "start "+c.node)
	return nil
}

func (c *clerk) PostStop(*actor.Context) {
	if c.w.slow > 0 {
		time.Sleep(c.w.slow)
	}
	c.w.mu.Lock()
	defer c.w.mu.Unlock()
	if c.w.at == c.node {
		c.w.at = ""
	}
	if !c.w.dead[c.node] {
		c.w.log = append(c.w.log, "stop "+c.node)
	}
}

func (c *clerk) Receive(ctx *actor.Context, msg any) {
	switch m := msg.(type) {
	case order:
		c.w.mu.Lock()
		c.w.got = append(c.w.got, m.N)
		c.w.mu.Unlock()
	case whoIs:
		actor.Reply(ctx, m, answer{Node: c.node, Epoch: c.epoch})
	case fall:
		ctx.Fail(fmt.Errorf("told to"))
	}
}

// The instance runs on the oldest node of the role, can be reached from all nodes, and
// doesn't move when others join.
func TestTheInstanceRunsOnTheOldestNodeOfTheRole(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		web := w.start("web:1", nil, "web")
		w.AwaitUp(5 * time.Second)
		a := w.start("a:1", nil)
		w.AwaitUp(5 * time.Second)
		first := web.mustBe("a:1")
		b := w.start("b:1", nil)
		w.AwaitUp(5 * time.Second)
		require.Equal(t, first, b.mustBe("a:1"))
		require.Equal(t, first, a.mustBe("a:1"))
		require.Equal(t, first, web.mustBe("a:1"))
	})
}

// A node sends all the time while others leave, first one after
// another, then two at once. No message is lost.
func TestLeavingHandsOverAndLosesNothing(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		nodes := w.up("a:1", "b:1", "c:1", "d:1", "e:1")
		w.slow = 50 * time.Millisecond
		last := nodes[4]
		sent := 0
		leave := func(leaving ...*node) {
			left := make(chan error, len(leaving))
			for _, n := range leaving {
				go func() { left <- n.Leave(context.Background()) }()
			}
			for done := 0; done < len(leaving); {
				sent++
				last.ref.Tell(order{sent})
				time.Sleep(20 * time.Millisecond)
				select {
				case err := <-left:
					require.NoError(t, err)
					done++
				default:
				}
			}
		}
		leave(nodes[0])
		last.mustBe("b:1")
		leave(nodes[1], nodes[2])
		last.mustBe("d:1")
		leave(nodes[3])
		last.mustBe("e:1")
		w.mu.Lock()
		defer w.mu.Unlock()
		require.Len(t, w.got, sent)
		for i, n := range w.got {
			require.Equal(t, i+1, n)
		}
		require.Equal(t, []string{"start a:1", "stop a:1", "start b:1", "stop b:1", "start d:1", "stop d:1", "start e:1"}, w.log)
	})
}

func TestTheInstanceMovesWhenTheOldestCrashes(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		nodes := w.up("a:1", "b:1", "c:1", "d:1", "e:1")
		first := nodes[4].mustBe("a:1")
		w.crash(nodes[0])
		begun := time.Now()
		w.Until("somebody answers", 25*time.Second, func() bool { a, err := nodes[4].who(); return err == nil && a.Node != "a:1" })
		require.Less(t, time.Since(begun), 20*time.Second)
		second := nodes[3].mustBe("b:1")
		require.True(t, first.Epoch.Older(second.Epoch))
		w.crash(nodes[1])
		w.Until("the next one answers", 25*time.Second, func() bool { a, err := nodes[4].who(); return err == nil && a.Node == "c:1" })
	})
}

func TestADownedNodeStopsItsInstance(t *testing.T) { // SB-5
	inBubble(t, func(t *testing.T, w *world) {
		nodes := w.up("a:1", "b:1", "c:1")
		nodes[0].mustBe("a:1")
		w.Cut(nodes[0].Cluster) // the oracles still watch its instance, which has to stop before the next one starts
		w.Until("the majority has it", 30*time.Second, func() bool { a, err := nodes[2].who(); return err == nil && a.Node == "b:1" })
		require.True(t, nodes[0].Ended().IsOpen())
		w.mu.Lock()
		defer w.mu.Unlock()
		require.Equal(t, []string{"start a:1", "stop a:1", "start b:1"}, w.log)
	})
}

func TestAnInstanceThatFailsIsReplaced(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		nodes := w.up("a:1", "b:1")
		first := nodes[1].mustBe("a:1")
		nodes[1].ref.Tell(fall{})
		time.Sleep(10 * time.Millisecond)
		begun := time.Now()
		second := nodes[1].mustBe("a:1") // this ask waits for the replacement
		require.InDelta(t, 0.2, time.Since(begun).Seconds(), 0.21)
		require.Equal(t, first.Epoch.Next(), second.Epoch)
	})
}

func TestAProxyBuffersTheNewestMessagesUntilAnInstanceRuns(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		web := w.start("web:1", func(c *singleton.Config[any]) { c.BufferMax = 3 }, "web")
		for i := range 5 {
			web.ref.Tell(order{i})
		}
		synctest.Wait()
		require.EqualValues(t, 2, web.System().Dropped(actor.DropBufferFull), "the oldest are dropped and counted")
		w.start("a:1", nil)
		w.Until("it has got them", 10*time.Second, func() bool { w.mu.Lock(); defer w.mu.Unlock(); return len(w.got) == 3 })
		web.mustBe("a:1")
		w.mu.Lock()
		defer w.mu.Unlock()
		require.Equal(t, []int{2, 3, 4}, w.got)
	})
}

func TestConfigIsValidated(t *testing.T) {
	fine := singleton.Config[any]{Name: "n", New: func() actor.Receiver[any] { return nil }}
	require.NoError(t, fine.Validate())
	for _, c := range []struct {
		want   string
		change func(*singleton.Config[any])
	}{
		{"Name", func(c *singleton.Config[any]) { c.Name = "" }},
		{"Name", func(c *singleton.Config[any]) { c.Name = "a b" }},
		{"want one of them", func(c *singleton.Config[any]) { c.New = nil }},
		{"want one of them", func(c *singleton.Config[any]) { c.NewWithEpoch = func(actor.Epoch) actor.Receiver[any] { return nil } }},
		{"RetryEvery", func(c *singleton.Config[any]) { c.RetryEvery = -1 }},
	} {
		cfg := fine
		c.change(&cfg)
		require.ErrorContains(t, cfg.Validate(), c.want)
	}
	_, err := singleton.Start(nil, singleton.Config[any]{})
	require.Error(t, err)
}

func TestASecondStartReturnsTheSameRefOrRejectsOtherSettings(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		n := w.start("a:1", nil)
		cfg := singleton.Config[any]{Name: "clerk", Role: "work", New: func() actor.Receiver[any] { return &clerk{w: w, node: "twice"} }}
		again, err := singleton.Start(n.Cluster, cfg)
		require.NoError(t, err)
		require.Equal(t, n.ref, again)
		cfg.BufferMax = 7
		_, err = singleton.Start(n.Cluster, cfg)
		require.ErrorContains(t, err, "other settings")
		_, err = singleton.Start(n.Cluster, singleton.Config[string]{Name: "clerk", New: func() actor.Receiver[string] { return nil }})
		require.ErrorContains(t, err, "messages of type")
	})
}

func TestAStartThatFailsLeavesNothingBehind(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		n := w.start("a:1", nil)
		cfg := singleton.Config[any]{Name: "slow", New: func() actor.Receiver[any] { return &clerk{w: w, node: "slow"} }, StopTimeout: time.Minute}
		_, err := singleton.Start(n.Cluster, cfg)
		require.ErrorContains(t, err, `raise the Timeout of phase "cluster-exiting"`)
		type unknown struct{}
		_, err = singleton.Start(n.Cluster, singleton.Config[unknown]{Name: "slow", New: func() actor.Receiver[unknown] { return nil }})
		require.ErrorContains(t, err, "codec.Register")
		cfg.StopTimeout = time.Second
		w.mu.Lock()
		w.dead["slow"] = true
		w.mu.Unlock()
		_, err = singleton.Start(n.Cluster, cfg)
		require.NoError(t, err)
	})
}

// slowStore is a store of leases with slow writes.
type slowStore struct{ lease.Store }

func (s slowStore) Swap(ctx context.Context, name string, old, next lease.Record) error {
	select {
	case <-time.After(100 * time.Millisecond):
		return s.Store.Swap(ctx, name, old, next)
	case <-ctx.Done():
		return ctx.Err()
	}
}

// The instance starts when its node has the lease. A node that leaves releases the lease.
func TestTheInstanceNeedsItsLease(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		store := slowStore{lease.NewMemory()}
		leased := func(c *singleton.Config[any]) { c.Lease = store }
		a := w.start("a:1", leased)
		other, err := lease.New(a.System(), store, lease.Settings{Name: "test-singleton-clerk", Owner: "somebody else"})
		require.NoError(t, err)
		_, err = other.Acquire(context.Background(), nil)
		require.NoError(t, err)
		for i := range 5 {
			a.ref.Tell(order{i})
		}
		time.Sleep(20 * time.Second)
		synctest.Wait()
		require.Empty(t, w.log)
		require.NoError(t, other.Release(context.Background()))
		a.mustBe("a:1")
		require.Equal(t, []int{0, 1, 2, 3, 4}, w.got, "earlier messages wait")

		b := w.start("b:1", leased)
		w.AwaitUp(5 * time.Second)
		a.ref.Tell(fall{})
		time.Sleep(time.Second)
		b.mustBe("a:1")
		begun := time.Now()
		require.NoError(t, a.Leave(context.Background()))
		b.mustBe("b:1")
		require.Less(t, time.Since(begun), 5*time.Second)
	})
}

// occupied starts two nodes, and makes the instance on the first one block until gate opens.
func occupied(w *world, gate chan struct{}) (a, b *node) {
	w.t.Helper()
	a = w.start("a:1", func(c *singleton.Config[any]) {
		c.NewWithEpoch = func(e actor.Epoch) actor.Receiver[any] { return stuck{&clerk{w: w, node: "a:1", epoch: e}, gate} }
	})
	w.AwaitUp(5 * time.Second)
	b = w.start("b:1", nil)
	w.AwaitUp(5 * time.Second)
	b.mustBe("a:1")
	b.ref.Tell(fall{})
	time.Sleep(time.Second)
	return a, b
}

// The node of a busy instance leaves. It stays in the cluster until the instance has returned,
// and the next one starts at once.
func TestABusyInstanceHoldsUpTheLeave(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		gate := make(chan struct{})
		a, b := occupied(w, gate)
		begun := time.Now()
		time.AfterFunc(15*time.Second, func() { close(gate) })
		require.NoError(t, a.Leave(context.Background()))
		require.ErrorIs(t, a.Err(), cluster.ErrLeft)
		b.mustBe("b:1")
		require.InDelta(t, 16, time.Since(begun).Seconds(), 2, "no margin is needed")
	})
}

// The instance never returns from Receive, and its node is told to leave. The node stays in the
// cluster until its process has ended.
func TestANodeWhoseInstanceDoesNotStopDoesNotLeave(t *testing.T) {
	short.Skip(t, "it is a long simulation")
	inBubble(t, func(t *testing.T, w *world) {
		gate := make(chan struct{})
		a, b := occupied(w, gate)
		require.ErrorContains(t, a.Leave(context.Background()), `the instance of singleton "clerk" doesn't return from Receive`)
		time.Sleep(time.Hour)
		require.Len(t, b.Members(), 2)
		w.crash(a) // as if the process had ended
		b.mustBe("b:1")
		close(gate)
	})
}

// stuck is a clerk that, on a fall message, blocks until gate is closed.
type stuck struct {
	*clerk
	gate chan struct{}
}

func (s stuck) Receive(ctx *actor.Context, msg any) {
	if _, ok := msg.(fall); ok {
		<-s.gate
		return
	}
	s.clerk.Receive(ctx, msg)
}

func TestInstancesReportsTheCurrentHostAndANewerEpochAfterAMove(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		nodes := w.up("a:1", "b:1")
		a, b := nodes[0], nodes[1]
		find := func(n *node) component.SingletonInstance {
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
			defer cancel()
			all := component.Singletons(ctx, n.System())
			require.Len(t, all, 1)
			require.Equal(t, "work", all[0].Role)
			return all[0]
		}
		first := find(b)
		require.Equal(t, a.Self(), first.Node, "b has to ask for it")
		require.Equal(t, first, find(a))
		require.NoError(t, a.Leave(t.Context()))
		next := find(b)
		require.Equal(t, b.Self(), next.Node)
		require.True(t, first.Epoch.Older(next.Epoch))
	})
}
