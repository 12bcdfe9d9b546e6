package singleton_test

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/handoff"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/singleton"
)

// tally is the state of a tallier.
type tally struct {
	Orders []int
	Filler []byte
}

type (
	// slowOrder is an order that the instance completes with actor.Go.
	slowOrder struct{ N int }
	// stashedOrder is an order that only an instance on b:1 handles.
	stashedOrder struct{ N int }
	grow         struct{}
	getTally     struct{ actor.Returns[tally] }
)

// tallier is an instance that keeps its orders in memory, and passes them on.
type tallier struct {
	node  string
	state tally
	start func() error
}

func (c *tallier) WarmState() handoff.State { return handoff.Of(&c.state) }

func (c *tallier) PreStart(*actor.Context) error { return c.start() }

func (c *tallier) Receive(ctx *actor.Context, msg any) {
	switch m := msg.(type) {
	case order:
		c.state.Orders = append(c.state.Orders, m.N)
	case slowOrder:
		actor.Go(ctx, func(context.Context) (int, error) { time.Sleep(3 * time.Second); return m.N, nil },
			func(n int, _ error) { c.state.Orders = append(c.state.Orders, n) })
	case stashedOrder:
		if c.node == "b:1" {
			c.state.Orders = append(c.state.Orders, m.N)
		} else if err := ctx.Stash(); err != nil {
			ctx.Fail(err)
		}
	case grow:
		c.state.Filler = make([]byte, handoff.SizeMax)
	case fall:
		time.Sleep(time.Second) // further messages arrive meanwhile
		panic("told to")
	case getTally:
		actor.Reply(ctx, m, tally{Orders: slices.Clone(c.state.Orders)})
	}
}

// talliers starts nodes, oldest first, whose instances call start in PreStart.
func (w *world) talliers(start func() error, addrs ...string) (nodes []*node) {
	configure := w.Configure
	w.Configure = func(c *clustertest.Config) {
		configure(c)
		reg := c.System.Registry
		require.NoError(w.t, errors.Join(
			codec.Register[tally](reg, "test.Tally"), codec.Register[getTally](reg, "test.GetTally"), codec.Register[grow](reg, "test.Grow"),
			codec.Register[slowOrder](reg, "test.SlowOrder"), codec.Register[stashedOrder](reg, "test.StashedOrder"),
		))
	}
	if start == nil {
		start = func() error { return nil }
	}
	for _, addr := range addrs {
		nodes = append(nodes, w.start(addr, func(c *singleton.Config[any]) {
			c.NewWithEpoch, c.New = nil, func() actor.Receiver[any] { return &tallier{node: addr, start: start} }
		}))
		w.AwaitUp(20 * time.Second)
	}
	return nodes
}

func (n *node) orders() []int {
	n.w.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	got, err := actor.Ask(ctx, n.ref, getTally{})
	require.NoError(n.w.t, err)
	return got.Orders
}

func TestAHandOverPassesOnTheStateWithAllAcceptedWork(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		nodes := w.talliers(nil, "a:1", "b:1", "c:1")
		c := nodes[2]
		for _, msg := range []any{order{1}, slowOrder{2}, stashedOrder{3}, stashedOrder{4}} {
			c.ref.Tell(msg)
		}
		require.Equal(t, []int{1}, c.orders())
		require.NoError(t, nodes[0].Leave(t.Context()))
		require.Equal(t, []int{1, 2, 3, 4}, c.orders())
		c.ref.Tell(order{5})
		require.NoError(t, nodes[1].Leave(t.Context()))
		require.Equal(t, []int{1, 2, 3, 4, 5}, c.orders())
	})
}

func TestTheSuccessorStartsColdRatherThanStale(t *testing.T) {
	for title, event := range map[string]func(w *world, b, c *node){
		"after a failure":      func(_ *world, _, c *node) { c.ref.Tell(fall{}) },
		"after a crash":        func(w *world, b, _ *node) { w.crash(b); time.Sleep(20 * time.Second) },
		"if the state is huge": func(w *world, b, c *node) { c.ref.Tell(grow{}); require.NoError(w.t, b.Leave(w.t.Context())) },
	} {
		t.Run(title, func(t *testing.T) {
			inBubble(t, func(t *testing.T, w *world) {
				nodes := w.talliers(nil, "a:1", "b:1", "c:1", "d:1")
				c := nodes[2]
				c.ref.Tell(order{1})
				require.NoError(t, nodes[0].Leave(t.Context()))
				c.ref.Tell(order{2})
				require.Equal(t, []int{1, 2}, c.orders())
				event(w, nodes[1], c)
				require.Empty(t, c.orders())
			})
		})
	}
}

func TestMessagesWaitForTheInstanceAfterAFailureOrAFailedStart(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		var down atomic.Bool
		b := w.talliers(func() error {
			if down.Load() {
				return errors.New("the database is down")
			}
			return nil
		}, "a:1", "b:1")[1]
		require.Empty(t, b.orders())
		down.Store(true)
		for _, msg := range []any{fall{}, order{1}, order{2}} {
			b.ref.Tell(msg)
		}
		time.Sleep(5 * time.Second)
		b.ref.Tell(order{3})
		_, err := actor.Ask(t.Context(), b.ref, getTally{})
		require.ErrorContains(t, err, "the database is down")
		down.Store(false)
		require.Equal(t, []int{1, 2, 3}, b.orders())
	})
}

func TestAnAskThatTimesOutSaysWhatItHasWaitedFor(t *testing.T) {
	ask := func(n *node) error {
		_, err := actor.Ask(context.Background(), n.ref, whoIs{})
		require.ErrorIs(n.w.t, err, actor.ErrTimeout)
		return err
	}
	t.Run("the lease", func(t *testing.T) {
		inBubble(t, func(t *testing.T, w *world) {
			store := lease.NewMemory()
			require.NoError(t, store.Swap(t.Context(), "test-singleton-clerk", lease.Record{}, lease.Record{Version: 1, Owner: "another cluster", Token: 1, TTL: time.Hour}))
			for _, addr := range []string{"a:1", "b:1"} {
				n := w.start(addr, func(c *singleton.Config[any]) { c.Lease = store })
				w.AwaitUp(20 * time.Second)
				require.Regexp(t, "waits for its lease.*another cluster", ask(n).Error())
			}
		})
	})
	t.Run("a member with the role", func(t *testing.T) {
		inBubble(t, func(t *testing.T, w *world) {
			web := w.start("web:1", nil, "web")
			w.AwaitUp(20 * time.Second)
			require.ErrorContains(t, ask(web), `no member with the role "work" is Up`)
		})
	})
	t.Run("an older member that hasn't started the singleton", func(t *testing.T) {
		inBubble(t, func(t *testing.T, w *world) {
			w.Start("lighthouse:1")
			b := w.start("b:1", nil)
			w.AwaitUp(20 * time.Second)
			require.ErrorContains(t, ask(b), "lighthouse:1, hasn't started the singleton")
		})
	})
}

func TestEveryWaitEndsWithTheNode(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		web := w.start("web:1", nil, "web")
		w.AwaitUp(20 * time.Second)
		var calls sync.WaitGroup
		calls.Go(func() { assert.Zero(t, component.Singletons(context.Background(), web.System())[0].Node) })
		calls.Go(func() {
			_, err := web.who()
			assert.ErrorContains(t, err, "this node is no longer in the cluster")
			assert.ErrorIs(t, err, actor.ErrStopped)
		})
		synctest.Wait()
		require.NoError(t, web.Leave(t.Context()))
		calls.Wait()
		require.Zero(t, web.System().Dropped(actor.DropBufferFull))
		require.Zero(t, component.Singletons(context.Background(), web.System())[0].Node)
	})
}
