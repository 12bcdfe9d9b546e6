package sharding_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/sharding"
)

// team tracks the running workers, and detects if two have the same index.
type team struct {
	mu      sync.Mutex
	alive   map[sharding.Worker]string // maps each worker, with its epoch cleared, to its node
	dead    map[string]bool
	trouble []string
}

type worker struct {
	team *team
	node string
	me   sharding.Worker
}

func (w *worker) PreStart(*actor.Context) error {
	w.team.mu.Lock()
	defer w.team.mu.Unlock()
	if w.team.dead[w.node] {
		return nil
	}
	for o, at := range w.team.alive {
		if o.Count != w.me.Count || o.Index == w.me.Index {
			w.team.trouble = append(w.team.trouble, fmt.Sprintf("%v starts on %s while %v lives on %s", w.me, w.node, o, at))
		}
	}
	w.team.alive[w.me] = w.node
	return nil
}

func (w *worker) PostStop(*actor.Context) {
	w.team.mu.Lock()
	defer w.team.mu.Unlock()
	if w.team.alive[w.me] == w.node {
		delete(w.team.alive, w.me)
	}
}

func (w *worker) Receive(ctx *actor.Context, msg command) {
	switch m := msg.(type) {
	case get:
		actor.Reply(ctx, m, reading{ID: fmt.Sprint(w.me.Index), Node: w.node, Sum: w.me.Count})
	case blow:
		ctx.Fail(fmt.Errorf("worker %d was told to", w.me.Index))
	}
}

func (w *team) workers() (n, nodes int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	at := map[string]bool{}
	for _, node := range w.alive {
		at[node] = true
	}
	return len(w.alive), len(at)
}

// HT5: all workers run, spread over the nodes, even when workers fail and nodes come and go. When
// their number changes, all old ones stop before the first new one starts.
func TestADaemonRunsAllTheTime(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		all := &team{alive: map[sharding.Worker]string{}, dead: map[string]bool{}}
		start := func(addr string) (*node, *sharding.Daemon[command]) {
			n := w.startWithout(addr)
			d, err := sharding.StartDaemon(n.Cluster, sharding.DaemonConfig[command]{Name: "worker", Count: 6, New: func(me sharding.Worker) actor.Receiver[command] {
				me.Epoch = actor.Epoch{}
				return &worker{all, addr, me}
			}})
			require.NoError(t, err)
			return n, d
		}
		a, first := start("a:1")
		_, middle := start("b:1")
		c, last := start("c:1")
		w.AwaitUp(20 * time.Second)
		runs := func(want int) func() bool {
			return func() bool { n, nodes := all.workers(); return n == want && nodes == min(want, 3) }
		}
		w.Until("all run", 30*time.Second, runs(6))
		r, err := actor.Ask(context.Background(), last.Ref(4), get{})
		require.NoError(t, err)
		require.Equal(t, "4", r.ID)
		require.Error(t, last.Ref(6).TryTell(get{}))

		require.NoError(t, first.Rescale(context.Background(), 9))
		w.Until("nine run", 30*time.Second, runs(9))
		require.Equal(t, 9, last.Count())
		require.NoError(t, last.Rescale(context.Background(), 3))
		w.Until("three run", 30*time.Second, runs(3))
		r, err = actor.Ask(context.Background(), first.Ref(2), get{})
		require.NoError(t, err)
		require.Equal(t, 3, r.Sum)
		first.Ref(1).Tell(blow{})
		w.pass(time.Second)
		w.Until("the one that failed is back", 15*time.Second, runs(3))

		require.NoError(t, a.Leave(context.Background())) // node a runs the keeper
		w.Until("all run elsewhere", 30*time.Second, func() bool { n, nodes := all.workers(); return n == 3 && nodes == 2 })
		all.mu.Lock()
		all.dead["c:1"] = true
		for o, at := range all.alive {
			if at == "c:1" {
				delete(all.alive, o)
			}
		}
		all.mu.Unlock()
		w.crash(c)
		w.Until("the last node has all three", time.Minute, func() bool { n, _ := all.workers(); return n == 3 })
		require.Equal(t, 3, middle.Count(), "the other nodes know the change")
		all.mu.Lock()
		defer all.mu.Unlock()
		require.Empty(t, all.trouble)
	})
}

// daemonWorld runs f with a way to start nodes with a daemon, and checks that no two workers of
// different counts, or with the same index, have ever run at once.
func daemonWorld(t *testing.T, f func(t *testing.T, w *world, all *team, start func(addr string, count int) (*node, *sharding.Daemon[command]))) {
	inBubble(t, func(t *testing.T, w *world) {
		all := &team{alive: map[sharding.Worker]string{}, dead: map[string]bool{}}
		f(t, w, all, func(addr string, count int) (*node, *sharding.Daemon[command]) {
			n := w.startWithout(addr)
			d, err := sharding.StartDaemon(n.Cluster, sharding.DaemonConfig[command]{
				Name: "worker", Count: count, KeepAliveEvery: time.Hour, // the test must not depend on the periodic check
				New: func(me sharding.Worker) actor.Receiver[command] {
					me.Epoch = actor.Epoch{}
					return slowWorker{&worker{all, addr, me}}
				},
			})
			require.NoError(t, err)
			w.Until("it is up", 20*time.Second, n.Up().IsOpen)
			return n, d
		})
		all.mu.Lock()
		defer all.mu.Unlock()
		require.Empty(t, all.trouble)
	})
}

// slowWorker takes three seconds to stop if its index is 1.
type slowWorker struct{ *worker }

func (w slowWorker) PostStop(ctx *actor.Context) {
	if w.me.Index == 1 {
		time.Sleep(3 * time.Second)
	}
	w.worker.PostStop(ctx)
}

func (w *team) exactly(count int) func() bool {
	return func() bool {
		w.mu.Lock()
		defer w.mu.Unlock()
		for me := range w.alive {
			if me.Count != count {
				return false
			}
		}
		return len(w.alive) == count
	}
}

func TestMessagesDuringARescaleReachAWorkerAndReviveNone(t *testing.T) {
	daemonWorld(t, func(t *testing.T, w *world, all *team, start func(string, int) (*node, *sharding.Daemon[command])) {
		_, first := start("a:1", 2)
		_, second := start("b:1", 2)
		w.Until("two run", 10*time.Second, all.exactly(2))
		var calls sync.WaitGroup
		for i := range 40 {
			calls.Go(func() {
				time.Sleep(time.Duration(i) * 100 * time.Millisecond)
				_, err := actor.Ask(t.Context(), second.Ref(0), get{})
				assert.NoError(t, err)
			})
		}
		calls.Go(func() { assert.NoError(t, first.Rescale(t.Context(), 3)) })
		calls.Wait()
		w.Until("three run", 10*time.Second, all.exactly(3))
		_, err := actor.Ask(t.Context(), second.Ref(3), get{})
		require.ErrorContains(t, err, "want an index from 0 to 2")
	})
}

func TestTheNextKeeperCompletesARescale(t *testing.T) {
	daemonWorld(t, func(t *testing.T, w *world, all *team, start func(string, int) (*node, *sharding.Daemon[command])) {
		a, _ := start("a:1", 2)
		_, second := start("b:1", 2)
		start("c:1", 2)
		time.Sleep(30 * time.Second)
		synctest.Wait()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		require.ErrorContains(t, second.Rescale(ctx, 5), "former workers haven't stopped yet")
		all.mu.Lock()
		all.dead["a:1"] = true
		all.mu.Unlock()
		w.crash(a)
		w.Until("five run", time.Minute, all.exactly(5))
	})
}

func TestAReleaseChangesTheCountAndKeepsARescale(t *testing.T) {
	daemonWorld(t, func(t *testing.T, w *world, all *team, start func(string, int) (*node, *sharding.Daemon[command])) {
		old, _ := start("a:1", 3)
		w.Until("three run", 10*time.Second, all.exactly(3))
		next, d := start("b:1", 4)
		r, err := actor.Ask(t.Context(), d.Ref(2), get{})
		require.NoError(t, err, "a new node finds the workers at once")
		require.Equal(t, 3, r.Sum)
		require.NoError(t, old.Leave(t.Context()))
		w.Until("four run", 15*time.Second, all.exactly(4))

		require.NoError(t, d.Rescale(t.Context(), 6))
		require.Equal(t, 6, d.Count())
		w.Seeds = []string{"b:1"}
		start("c:1", 4)
		time.Sleep(time.Second)
		require.NoError(t, next.Leave(t.Context()))
		time.Sleep(30 * time.Second)
		synctest.Wait()
		require.True(t, all.exactly(6)(), "the same config leaves the number alone")
	})
}

func TestAWorkerRestartsAfterItsBackoffAndAfterAMove(t *testing.T) {
	daemonWorld(t, func(t *testing.T, w *world, all *team, start func(string, int) (*node, *sharding.Daemon[command])) {
		_, d := start("a:1", 4)
		time.Sleep(10 * time.Second)
		w.startWithout("lighthouse:1") // it must hold up neither rebalancing nor a change
		b, _ := start("b:1", 4)
		w.Until("they are spread", time.Minute, func() bool { n, nodes := all.workers(); return n == 4 && nodes == 2 })
		time.Sleep(time.Minute)
		d.Ref(0).Tell(blow{})
		w.pass(time.Millisecond)
		require.False(t, all.exactly(4)())
		w.Until("it is back", time.Second, all.exactly(4))
		require.NoError(t, b.Leave(t.Context()))
		w.Until("all run on a", time.Second, all.exactly(4))

		require.NoError(t, d.Rescale(t.Context(), 1))
		w.Until("one runs", time.Second, all.exactly(1))
	})
}

func TestAMessageToAWorkerThatIsStoppingReachesItsSuccessor(t *testing.T) {
	daemonWorld(t, func(t *testing.T, w *world, all *team, start func(string, int) (*node, *sharding.Daemon[command])) {
		a, d := start("a:1", 2)
		w.Until("two run", 10*time.Second, all.exactly(2))
		former := component.All[sharding.Region](a.System())[0].(*sharding.Sharding[any]).Ref("1.2.1") // as if sent by a node with outdated information
		time.AfterFunc(0, func() { assert.NoError(t, d.Rescale(t.Context(), 3)) })
		w.pass(time.Second)
		r, err := actor.Ask(t.Context(), former, get{})
		require.NoError(t, err)
		require.Equal(t, 3, r.Sum)
		w.pass(time.Second)
	})
}
