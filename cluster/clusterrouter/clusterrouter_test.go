package clusterrouter

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/remote"
	"github.com/troupe-go/troupe/router"
)

// world is a cluster whose nodes have an actor /user/dest and offer more of them.
type world struct {
	*clustertest.World
	t     *testing.T
	alive atomic.Int64 // routees that pools have started
}

type (
	who struct{ actor.Returns[string] }
	die struct{}
)

// dest answers with its address and the keys that it has received.
type dest struct {
	world *world // nil if its node started it, and not a pool
	addr  string
	keys  map[string]bool
}

func (d *dest) PreStart(*actor.Context) error {
	if d.world != nil {
		d.world.alive.Add(1)
	}
	return nil
}

func (d *dest) PostStop(*actor.Context) {
	if d.world != nil {
		d.world.alive.Add(-1)
	}
}

func (d *dest) Receive(ctx *actor.Context) {
	switch m := ctx.Message().(type) {
	case who:
		actor.Reply(ctx, m, d.addr+" "+strings.Join(slices.Sorted(maps.Keys(d.keys)), ""))
	case string:
		if d.keys == nil {
			d.keys = map[string]bool{}
		}
		d.keys[m] = true
	case die:
		ctx.Stop(ctx.Self())
	}
}

func inCluster(t *testing.T, run func(w *world)) {
	t.Helper()
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) { run(&world{World: w, t: t}) })
}

// open starts a node and waits until it is Up.
func (w *world) open(addr string, roles ...string) *cluster.Cluster {
	w.t.Helper()
	n := w.Open(addr, func(c *clustertest.Config) {
		c.Roles, c.Remote.Access.Spawn = roles, []remote.Class{remote.Member}
		require.NoError(w.t, errors.Join(codec.Register[who](c.System.Registry, "who"), codec.Register[die](c.System.Registry, "die")))
	})
	_, err := n.System().Spawn("dest", func() actor.Actor { return &dest{addr: addr} })
	require.NoError(w.t, err)
	require.NoError(w.t, n.Remote().Offer("dest", func(any) (func() actor.Actor, error) {
		return func() actor.Actor { return &dest{world: w, addr: addr} }, nil
	}))
	w.AwaitUp(10 * time.Second)
	return n
}

// routees waits until the router has these numbers of routees on the nodes: "a:1=2 b:1=2".
func (w *world) routees(r actor.PID, want string) {
	w.t.Helper()
	got := ""
	for range 600 {
		all, err := actor.Ask(context.Background(), r, router.GetRoutees{})
		require.NoError(w.t, err)
		count := map[string]int{}
		for _, p := range all.Refs {
			count[p.Location().Addr]++
		}
		var parts []string
		for _, addr := range slices.Sorted(maps.Keys(count)) {
			parts = append(parts, fmt.Sprintf("%s=%d", addr, count[addr]))
		}
		got = strings.Join(parts, " ")
		if got == want {
			return
		}
		time.Sleep(100 * time.Millisecond)
	}
	require.Equal(w.t, want, got)
}

// answers asks n times and returns who has answered.
func (w *world) answers(r actor.PID, n int) []string {
	w.t.Helper()
	var all []string
	for range n {
		answer, err := actor.Ask(context.Background(), r, who{})
		require.NoError(w.t, err)
		all = append(all, answer[:3])
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// Routers on all nodes send a key to the same routee.
func TestGroupsOnAllNodesSendAKeyToTheSameRoutee(t *testing.T) {
	inCluster(t, func(w *world) {
		nodes := []*cluster.Cluster{w.open("a:1"), w.open("b:1"), w.open("c:1")}
		for _, cl := range nodes {
			r, err := GroupTyped[string](cl.System(), "group", GroupConfig{Cluster: cl, Paths: []string{"/user/dest"}, Total: 10},
				router.ConsistentHash{Key: router.KeyOf(func(key string) string { return key })})
			require.NoError(t, err)
			w.routees(r.PID(), "a:1=1 b:1=1 c:1=1")
			for i := range 70 {
				r.Tell(string(rune('A' + i%7)))
			}
		}
		synctest.Wait()
		time.Sleep(time.Second)
		keys := ""
		for _, cl := range nodes {
			answer, err := actor.AskAs[string](context.Background(), cl.System().RefAt("", "/user/dest"), any(who{}))
			require.NoError(t, err)
			keys += answer[4:]
		}
		sorted := []byte(keys)
		slices.Sort(sorted)
		require.Equal(t, "ABCDEFG", string(sorted), "each key has one owner")
	})
}

func TestAGroupOfSeveralPathsSpreadsItsRouteesOverEligibleNodes(t *testing.T) {
	inCluster(t, func(w *world) {
		a := w.open("a:1")
		for _, n := range []*cluster.Cluster{a, w.open("b:1", "x", "y"), w.open("c:1", "x")} {
			_, err := n.System().Spawn("other", func() actor.Actor { return &dest{} })
			require.NoError(t, err)
		}
		for title, c := range map[string]struct {
			cfg  GroupConfig
			want string
		}{
			"every path on every node":         {GroupConfig{}, "a:1=2 b:1=2 c:1=2"},
			"each node before any gets second": {GroupConfig{Total: 4}, "a:1=2 b:1=1 c:1=1"},
			"not here":                         {GroupConfig{RemoteOnly: true}, "b:1=2 c:1=2"},
			"all of the roles":                 {GroupConfig{Roles: []string{"x", "y"}}, "b:1=2"},
		} {
			c.cfg.Cluster, c.cfg.Paths = a, []string{"/user/dest", "/user/other"}
			r, err := Group(a.System(), "", c.cfg, router.RoundRobin{})
			require.NoError(t, err, title)
			w.routees(r, c.want)
		}
	})
}

func TestAGroupDropsEachRouteeThatStopsAndFindsItsSuccessor(t *testing.T) {
	inCluster(t, func(w *world) {
		a, b := w.open("a:1"), w.open("b:1")
		spawn := func(n *cluster.Cluster, name string) {
			_, err := n.System().Spawn(name, func() actor.Actor { return &dest{addr: n.Self().Addr} })
			require.NoError(w.t, err)
		}
		stop := func(n *cluster.Cluster, name string) { n.System().RefAt("", "/user/"+name).Tell(die{}) }
		spawn(b, "other")
		group, err := Group(a.System(), "group", GroupConfig{Cluster: a, Paths: []string{"/user/dest", "/user/other"}}, router.RoundRobin{})
		require.NoError(w.t, err)
		w.routees(group, "a:1=1 b:1=2")
		for range 2 {
			stop(b, "other")
			w.routees(group, "a:1=1 b:1=1")
			stop(a, "dest")
			w.routees(group, "b:1=1")
			require.Equal(w.t, []string{"b:1"}, w.answers(group, 4))
			spawn(a, "dest")
			spawn(b, "other")
			w.routees(group, "a:1=1 b:1=2")
		}
	})
}

// A router keeps the members that it reaches, and drops one as soon as it loses that member too.
func TestAReportOfAnotherMemberCountsOnlyIfTheMemberIsSilent(t *testing.T) {
	inCluster(t, func(w *world) {
		// Of three nodes, the router's node then doesn't monitor one of the other two.
		w.Configure = func(c *clustertest.Config) { c.Heartbeat.MonitoredBy = 1 }
		a := w.open("a:1")
		w.open("b:1", "work")
		w.open("c:1", "work")
		pool, err := Pool(a.System(), "pool", PoolConfig{Cluster: a, Kind: "dest", Roles: []string{"work"}}, router.RoundRobin{})
		require.NoError(w.t, err)
		w.routees(pool, "b:1=1 c:1=1")
		time.Sleep(5 * time.Second)

		w.Net.Stall("b:1", "c:1")
		w.Until("a member is reported", 10*time.Second, func() bool { return len(a.State().Unreachable()) > 0 })
		require.Equal(w.t, []string{"b:1", "c:1"}, w.answers(pool, 4))
		reported := a.State().Unreachable()[0].Addr
		w.Net.Stall("a:1", reported)
		time.Sleep(3 * time.Second)
		require.NotContains(w.t, w.answers(pool, 4), reported)
		w.Net.Heal("a:1", reported)
		w.Net.Heal("b:1", "c:1")
	})
}

func TestAPoolFollowsTheCluster(t *testing.T) {
	inCluster(t, func(w *world) {
		a := w.open("a:1")
		w.open("b:1")
		pool, err := Pool(a.System(), "pool", PoolConfig{Cluster: a, Kind: "dest", PerNode: 2}, router.RoundRobin{})
		require.NoError(t, err)
		require.NotEmpty(t, w.answers(pool, 1), "the first message waits for a routee")
		w.routees(pool, "a:1=2 b:1=2")
		require.Equal(t, []string{"a:1", "b:1"}, w.answers(pool, 4))
		w.open("c:1")
		d := w.open("d:1")
		w.routees(pool, "a:1=2 b:1=2 c:1=2 d:1=2")
		w.Stall(d)
		w.routees(pool, "a:1=2 b:1=2 c:1=2")
		w.Heal(d)
		w.routees(pool, "a:1=2 b:1=2 c:1=2 d:1=2")
		time.Sleep(10 * time.Second)
		require.EqualValues(t, 8, w.alive.Load(), "the former routees on d have stopped")
		pool.Tell(die{})
		w.routees(pool, "a:1=2 b:1=2 c:1=2 d:1=2")
		a.System().StopActor(pool)
		time.Sleep(10 * time.Second)
		require.Zero(t, w.alive.Load(), "no routee outlives its pool")
	})
}

func TestAPoolKeepsItsTotal(t *testing.T) {
	inCluster(t, func(w *world) {
		a := w.open("a:1")
		b := w.open("b:1", "work")
		w.open("c:1", "work")
		d := w.open("d:1", "work")
		pool, err := Pool(a.System(), "pool", PoolConfig{Cluster: a, Kind: "dest", Total: 2, Roles: []string{"work"}}, router.RoundRobin{})
		require.NoError(t, err)
		w.routees(pool, "b:1=1 c:1=1")
		require.NoError(t, b.Leave(context.Background()))
		w.routees(pool, "c:1=1 d:1=1")
		here, err := Pool(d.System(), "pool", PoolConfig{Cluster: d, Kind: "dest", PerNode: 9, Total: 3, RemoteOnly: true}, router.RoundRobin{})
		require.NoError(t, err)
		w.routees(here, "a:1=2 c:1=1")
	})
}

func TestAPoolChangesItsSize(t *testing.T) {
	inCluster(t, func(w *world) {
		a := w.open("a:1")
		w.open("b:1")
		pool, err := Pool(a.System(), "pool", PoolConfig{Cluster: a, Kind: "dest", PerNode: 3, Total: 2}, router.RoundRobin{})
		require.NoError(t, err)
		w.routees(pool, "a:1=1 b:1=1")
		for _, step := range []struct {
			change int
			want   string
		}{{3, "a:1=3 b:1=2"}, {-2, "a:1=2 b:1=1"}, {-100, "a:1=1"}, {100, "a:1=3 b:1=3"}} {
			pool.Tell(router.AdjustPoolSize{Change: step.change})
			w.routees(pool, step.want)
		}
		w.open("c:1")
		w.routees(pool, "a:1=3 b:1=3 c:1=3")
		time.Sleep(time.Second)
		require.EqualValues(t, 9, w.alive.Load(), "the others have stopped")
	})
}

// logged collects what a node logs.
type logged struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *logged) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

func (l *logged) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

// A router reports why it has no routees.
func TestARoleThatNobodyHasIsNamed(t *testing.T) {
	inCluster(t, func(w *world) {
		log := &logged{}
		w.Configure = func(c *clustertest.Config) {
			l := zerolog.New(log)
			c.System.Logger = &l
		}
		a := w.open("a:1", "web")
		_, err := Group(a.System(), "squares", GroupConfig{Cluster: a, Paths: []string{"/user/dest"}, Roles: []string{"web", "compute"}}, router.RoundRobin{})
		require.NoError(t, err)
		_, err = Pool(a.System(), "cubes", PoolConfig{Cluster: a, Kind: "dest", RemoteOnly: true}, router.RoundRobin{})
		require.NoError(t, err)
		time.Sleep(9 * time.Second)
		synctest.Wait()
		require.NotContains(t, log.String(), "has no routees")
		time.Sleep(2 * time.Second)
		synctest.Wait()
		require.Contains(t, log.String(), `"router":"squares","message":"the router has no routees, and its messages become dead letters: no member has the role \"compute\"`)
		require.Contains(t, log.String(), `"router":"cubes","message":"the router has no routees, and its messages become dead letters: RemoteOnly leaves out this node`)
	})
}

// If no node offers the routees, asks fail at once.
func TestAsksFailAtOnceIfNoNodeOffersThePool(t *testing.T) {
	inCluster(t, func(w *world) {
		a := w.open("a:1")
		pool, err := Pool(a.System(), "pool", PoolConfig{Cluster: a, Kind: "nothing"}, router.RoundRobin{})
		require.NoError(t, err)
		begin := time.Now()
		_, err = actor.Ask(context.Background(), pool, who{})
		require.ErrorIs(t, err, actor.ErrDeadLetter)
		require.Less(t, time.Since(begin), time.Second)
	})
}

func TestInvalidSettingsAreRefused(t *testing.T) {
	cl := &cluster.Cluster{}
	for says, err := range map[string]error{
		"Cluster is nil":            PoolConfig{Kind: "x"}.Validate(),
		"Kind is empty":             PoolConfig{Cluster: cl}.Validate(),
		"PerNode is negative":       PoolConfig{Cluster: cl, Kind: "x", PerNode: -1}.Validate(),
		"Total is negative":         GroupConfig{Cluster: cl, Total: -1}.Validate(),
		"Paths is empty":            GroupConfig{Cluster: cl}.Validate(),
		`Paths has "user/x"`:        GroupConfig{Cluster: cl, Paths: []string{"user/x"}}.Validate(),
		`Paths has "/user/x": want`: GroupConfig{Cluster: cl, Paths: []string{"/user/x", "/user/x"}}.Validate(),
	} {
		require.ErrorContains(t, err, says)
	}
}
