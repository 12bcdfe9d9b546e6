package reminder_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/persistence/reminder"
	"github.com/troupe-go/troupe/remote"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/testkit"
	"github.com/troupe-go/troupe/testkit/memnet"
)

// ring is the message that a reminder delivers to an alarm. count asks how many it has received.
type (
	message interface{ isMessage() }
	ring    struct{ reminder.Delivery }
	count   struct{ actor.Returns[int] }
	text    struct{ Text string }
)

func (ring) isMessage()  {}
func (count) isMessage() {}

// heard records one delivery.
type heard struct {
	reminder.Delivery
	at   time.Time
	node string
}

// world is a cluster in memory whose nodes share a store.
type world struct {
	t     *testing.T
	net   *memnet.Network
	nodes []*node
	store reminder.Memory

	mu      sync.Mutex
	heard   map[string][]heard // by entity and name
	starts  map[string]int     // number of starts of each entity
	down    error              // the error that the store returns; nil if it works
	silent  bool               // the store doesn't answer
	lost    string             // the node whose worker can't write
	refusal time.Duration      // how long a write of the node lost takes to fail
	reader  string             // the node whose worker has read last
	refuse  func(name string) error
}

type node struct {
	addr      string
	sys       *actor.System
	cl        *cluster.Cluster
	alarms    *sharding.Sharding[message]
	reminders *reminder.Service[message]
}

// connection is the store as one node sees it.
type connection struct {
	*reminder.Memory
	w    *world
	node string
}

func (c connection) Next(ctx context.Context, kind string, in reminder.Slices, most int) ([]reminder.Record, error) {
	c.w.mu.Lock()
	c.w.reader = c.node
	down, silent := c.w.down, c.w.silent
	c.w.mu.Unlock()
	if silent {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	if down != nil {
		return nil, down
	}
	return c.Memory.Next(ctx, kind, in, most)
}

func (c connection) Update(ctx context.Context, kind string, changes []reminder.Change) error {
	c.w.mu.Lock()
	lost, refusal := c.w.lost == c.node, c.w.refusal
	c.w.mu.Unlock()
	if lost {
		time.Sleep(refusal)
		return errors.New("the node has lost its network")
	}
	return c.Memory.Update(ctx, kind, changes)
}

func (c connection) List(ctx context.Context, kind, entity string) ([]reminder.Record, error) {
	found, err := c.Memory.List(ctx, kind, entity)
	if entity == "slow" {
		time.Sleep(time.Second)
	}
	return found, err
}

// alarm is an entity that records each time it rings.
type alarm struct {
	w    *world
	node *node
	id   string
	n    int
}

func (a *alarm) PreStart(*actor.Context) error {
	a.w.mu.Lock()
	defer a.w.mu.Unlock()
	a.w.starts[a.id]++
	return nil
}

func (a *alarm) Receive(ctx *actor.Context, msg message) {
	switch m := msg.(type) {
	case count:
		actor.Reply(ctx, m, a.n)
	case ring:
		a.n++
		a.w.mu.Lock()
		key := a.id + "/" + m.Name
		a.w.heard[key] = append(a.w.heard[key], heard{m.Delivery, ctx.Now(), a.node.addr})
		refuse := a.w.refuse
		a.w.mu.Unlock()
		if m.Name == "chain" { // sets itself again, like a weekly reminder
			if err := a.node.reminders.Set(ctx, reminder.Reminder{Entity: a.id, Name: m.Name, At: m.Due.Add(7 * time.Second)}); err != nil {
				ctx.Fail(err)
				return
			}
		}
		if m.Name == "last" {
			if err := a.node.reminders.Cancel(ctx, a.id, m.Name); err != nil {
				ctx.Fail(err)
				return
			}
		}
		if refuse != nil {
			if err := refuse(m.Name); err != nil {
				ctx.Reply(actor.Failure{Err: err})
				return
			}
		}
		if m.Name == "mute" {
			return
		}
		actor.Reply(ctx, m, reminder.Done{})
		if m.Name == "after" { // sets itself again when it has confirmed
			if err := a.node.reminders.Set(ctx, reminder.Reminder{Entity: a.id, Name: m.Name, At: m.Due.Add(7 * time.Second)}); err != nil {
				ctx.Fail(err)
			}
		}
	}
}

func inBubble(t *testing.T, nodes, workers int, f func(t *testing.T, w *world)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, net: memnet.New(), heard: map[string][]heard{}, starts: map[string]int{}}
		defer func() {
			var ended sync.WaitGroup
			for _, n := range w.nodes {
				ended.Go(func() { _ = n.sys.Stop(context.Background()) })
			}
			ended.Wait()
		}()
		for i := range nodes {
			w.start(fmt.Sprintf("n%d:1", i), workers)
		}
		w.until("all are up", func() bool {
			for _, n := range w.nodes {
				up := 0
				for _, m := range n.cl.Members() {
					if m.Status == membership.Up {
						up++
					}
				}
				if up < nodes {
					return false
				}
			}
			return w.now().reader != ""
		})
		synctest.Wait() // until every node knows the workers
		f(t, w)
	})
}

func (w *world) start(addr string, workers int) {
	log, reg := testkit.Logger(w.t), codec.NewRegistry()
	for _, err := range []error{codec.Register[ring](reg, "test.Ring"), codec.Register[count](reg, "test.Count"), codec.Register[text](reg, "test.Text")} {
		require.NoError(w.t, err)
	}
	sys, err := actor.NewSystem("test", actor.Config{Logger: &log, Registry: reg})
	require.NoError(w.t, err)
	n := &node{addr: addr, sys: sys}
	w.nodes = append(w.nodes, n)
	n.reminders, err = reminder.New(sys, reminder.Config[message]{
		Name: "alarm", Store: connection{&w.store, w, addr}, Workers: workers, Retry: actor.Backoff{Max: 20 * time.Second},
		Message: func(d reminder.Delivery) message { return ring{d} },
	})
	require.NoError(w.t, err)
	n.cl, err = cluster.Open(sys, cluster.Config{Listen: addr, Seeds: []string{"n0:1"}, Remote: remote.Config{Transport: w.net.Node(addr)}})
	require.NoError(w.t, err)
	n.alarms, err = sharding.Start(n.cl, sharding.Config[message]{Name: "alarm", Shards: 12, PassivateAfter: 15 * time.Second, New: func(e *sharding.Entity) actor.Receiver[message] {
		return &alarm{w: w, node: n, id: e.ID()}
	}})
	require.NoError(w.t, err)
	require.NoError(w.t, n.reminders.Start(n.cl, n.alarms.Ref))
}

// view is a copy of the world's records.
type view struct {
	reader string
	heard  map[string][]heard
	starts map[string]int
}

func (w *world) now() view {
	w.mu.Lock()
	defer w.mu.Unlock()
	v := view{reader: w.reader, heard: map[string][]heard{}, starts: map[string]int{}}
	for k, h := range w.heard {
		v.heard[k] = append([]heard{}, h...)
	}
	maps.Copy(v.starts, w.starts)
	return v
}

// change changes how the store and the entities behave.
func (w *world) change(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

// until advances virtual time until holds returns true.
func (w *world) until(what string, holds func() bool) {
	w.t.Helper()
	for end := time.Now().Add(time.Minute); !holds(); time.Sleep(100 * time.Millisecond) {
		require.True(w.t, time.Now().Before(end), "still not: %s", what)
	}
}

// set sets a reminder through one of the nodes.
func (w *world) set(node int, entity, name string, in, every time.Duration) {
	w.t.Helper()
	require.NoError(w.t, w.nodes[node].reminders.Set(context.Background(), reminder.Reminder{
		Entity: entity, Name: name, At: time.Now().Add(in), Every: every, Value: text{entity},
	}))
}

// The only worker's node is cut off from the others while reminders become due. For a while, both the
// old and the new worker believe that they own them.
func TestRemindersSurviveTheirNode(t *testing.T) {
	inBubble(t, 3, 1, func(t *testing.T, w *world) {
		for i := range 60 {
			w.set(i%3, fmt.Sprint("e", i%20), fmt.Sprint(i), time.Duration(10+i)*time.Second, 0)
		}
		w.set(0, "clock", "tick", 10*time.Second, 10*time.Second)
		time.Sleep(30 * time.Second)
		dead := w.now().reader
		require.NotEmpty(t, w.now().heard)
		for _, n := range w.nodes {
			if n.addr != dead {
				w.net.Cut(dead, n.addr)
			}
		}
		time.Sleep(2*time.Minute + 5*time.Second)
		now := w.now()
		require.NotEqual(t, dead, now.reader)
		for i := range 60 {
			all := now.heard[fmt.Sprintf("e%d/%d", i%20, i)]
			require.NotEmpty(t, all, "reminder %d", i)
			for _, h := range all {
				require.Equal(t, all[0].ID, h.ID, "reminder %d", i)
				require.Equal(t, text{fmt.Sprint("e", i%20)}, h.Value)
				require.False(t, h.at.Before(h.Due))
			}
		}
		last, covered := time.Time{}, map[time.Time]bool{}
		for _, h := range now.heard["clock/tick"] {
			for i := range h.Missed + 1 {
				last = h.Due.Add(time.Duration(i) * 10 * time.Second)
				covered[last] = true
			}
		}
		require.Len(t, covered, 15, "each tick until now")
		require.Less(t, time.Since(last), 10*time.Second)
	})
}

func TestASleepingEntityIsWoken(t *testing.T) {
	inBubble(t, 1, 2, func(t *testing.T, w *world) {
		_, err := actor.Ask(context.Background(), w.nodes[0].alarms.Ref("bell"), count{})
		require.NoError(t, err)
		w.set(0, "bell", "once", 10*time.Minute, 0)
		time.Sleep(11 * time.Minute)
		now := w.now()
		require.Equal(t, 2, now.starts["bell"])
		require.Len(t, now.heard["bell/once"], 1)
		require.Less(t, now.heard["bell/once"][0].at.Sub(now.heard["bell/once"][0].Due), 100*time.Millisecond)
	})
}

func TestRemindersAreReplacedAndCancelledByName(t *testing.T) {
	inBubble(t, 1, 2, func(t *testing.T, w *world) {
		ctx, reminders := context.Background(), w.nodes[0].reminders
		w.set(0, "a", "replaced", 5*time.Second, 0)
		w.set(0, "a", "replaced", 20*time.Second, 0)
		w.set(0, "a", "cancelled", 5*time.Second, time.Second)
		w.set(0, "a", "chain", 5*time.Second, 0)
		list, err := reminders.List(ctx, "a")
		require.NoError(t, err)
		require.Len(t, list, 3)
		require.Equal(t, text{"a"}, list[2].Value)
		require.NoError(t, reminders.Cancel(ctx, "a", "cancelled"))
		time.Sleep(20500 * time.Millisecond)
		now := w.now()
		require.Len(t, now.heard["a/replaced"], 1)
		require.Empty(t, now.heard["a/cancelled"])
		require.Len(t, now.heard["a/chain"], 3, "set again by its handler")
		for range 2 {
			require.NoError(t, reminders.Cancel(ctx, "a", "chain"))
		}
	})
}

func TestOneDeliveryStandsForAPause(t *testing.T) {
	for title, pause := range map[string]func(w *world){
		"the store fails":          func(w *world) { w.down = errors.New("out of order") },
		"the store doesn't answer": func(w *world) { w.silent = true },
	} {
		t.Run(title, func(t *testing.T) {
			inBubble(t, 1, 1, func(t *testing.T, w *world) {
				w.set(0, "b", "tick", 10*time.Second, 10*time.Second)
				time.Sleep(11 * time.Second)
				w.change(func() { pause(w) })
				time.Sleep(40 * time.Second)
				w.change(func() { w.down, w.silent, w.heard = nil, false, map[string][]heard{} })
				time.Sleep(44 * time.Second) // longer than the pause after a failure
				got := w.now().heard["b/tick"]
				require.GreaterOrEqual(t, got[0].Missed, 3)
				require.Less(t, len(got), 6)
				last := got[len(got)-1]
				require.Zero(t, last.Missed)
				require.Less(t, last.at.Sub(last.Due), time.Second, "in time again")
			})
		})
	}
}

func TestFailuresHoldUpNobodyElse(t *testing.T) {
	inBubble(t, 1, 1, func(t *testing.T, w *world) {
		failures := testkit.NewEventProbe[reminder.Failed](t, w.nodes[0].sys)
		w.change(func() {
			w.refuse = func(name string) error {
				if name == "poison" {
					return errors.New("out of tune")
				}
				return nil
			}
		})
		for i := range 20 {
			w.set(0, fmt.Sprint("c", i), "poison", 5*time.Second, 0)
			w.set(0, fmt.Sprint("c", i), "mute", 5*time.Second, 0)
		}
		w.set(0, "c0", "good", 5*time.Second, 0)
		time.Sleep(6 * time.Second)
		require.Len(t, w.now().heard["c0/good"], 1)
		first := testkit.ExpectAs[reminder.Failed](failures)
		require.ErrorContains(t, first.Err, "out of tune")
		require.Equal(t, "alarm", first.Kind)

		w.change(func() { w.refuse = nil })
		time.Sleep(time.Minute)
		tries := w.now().heard["c7/poison"]
		require.Greater(t, len(tries), 1)
		for i, h := range tries {
			require.Equal(t, tries[0].ID, h.ID)
			require.Equal(t, i, h.Tries)
		}
		left, err := w.nodes[0].reminders.List(context.Background(), "c7")
		require.NoError(t, err)
		require.Len(t, left, 1, "only the one that is never confirmed")
	})
}
