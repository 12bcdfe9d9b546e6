package scenarios_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/actor/receptionist"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/clusterrouter"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/testing/short"
	"github.com/troupe-go/troupe/remote"
	"github.com/troupe-go/troupe/router"
	"github.com/troupe-go/troupe/testkit/simtest"
)

// renderJob is a request that a renderer answers with the name of its node.
type renderJob struct{ actor.Returns[string] }

const renderers = receptionist.ServiceKey[renderJob]("renderers")

type renderer struct{ node string }

func (r renderer) Receive(ctx *actor.Context, m renderJob) { actor.Reply(ctx, m, r.node) }

// farm is the program under test. Zone eu has three compute nodes, a web node and two bystanders.
// The web node sends jobs through each kind of cluster-aware router. Zone us has only a web node,
// whose group uses the compute nodes of eu.
type farm struct {
	w                   *simtest.World
	web, abroad         *simtest.Node
	compute, bystanders []*simtest.Node

	// excused is set while a fault may fail jobs. Any other failure fails the seed.
	excused bool
	// graceful is set while nodes only stop gracefully, which is no excuse for Workers.
	graceful bool
	// served holds, for each router, the nodes that have answered since the map was last cleared.
	served  map[string]map[string]bool
	spawned int // number of routees that the pool has started
	over    bool
}

func newFarm(w *simtest.World) *farm {
	f := &farm{w: w, excused: true, served: map[string]map[string]bool{}}
	open := func(n *simtest.Node, cl *cluster.Cluster) error {
		err := f.open(n, cl)
		if err != nil && !cl.System().Stopping() {
			w.Failf("%v can't start: %v", n, err)
		}
		return err
	}
	add := func(name, zone, role string, seeds []string, other string) *simtest.Node {
		return w.Node(name, simtest.Clustered{Seeds: seeds, Roles: []string{role}, Open: open, Adjust: func(_ *simtest.Node, cfg *cluster.Config) {
			cfg.Zone, cfg.OtherZones, cfg.Remote.Access.Spawn = zone, []string{other + ":2551"}, []remote.Class{remote.Member}
		}})
	}
	seeds := []string{"web", "c1", "c2"}
	f.web = add("web", "eu", "web", seeds, "abroad")
	for _, name := range []string{"c1", "c2", "c3"} {
		f.compute = append(f.compute, add(name, "eu", "compute", seeds, "abroad"))
	}
	for _, name := range []string{"x1", "x2"} {
		f.bystanders = append(f.bystanders, add(name, "eu", "other", seeds, "abroad"))
	}
	f.abroad = add("abroad", "us", "web", []string{"abroad"}, "web")
	w.Distance(f.eu(), w.Side(f.abroad), 40*time.Millisecond)
	w.Distance(w.Side(f.abroad), f.eu(), 40*time.Millisecond)
	return f
}

func (f *farm) eu() []*simtest.Node { return slices.Concat(f.w.Side(f.web), f.compute, f.bystanders) }

func (*farm) allBut(nodes []*simtest.Node, omitted ...*simtest.Node) []*simtest.Node {
	return slices.DeleteFunc(nodes, func(n *simtest.Node) bool { return slices.Contains(omitted, n) })
}

func (f *farm) open(n *simtest.Node, cl *cluster.Cluster) error {
	sys, compute := n.System(), []string{"compute"}
	newRenderer := func() actor.Receiver[renderJob] { return renderer{n.Name()} }
	var workers actor.Ref[renderJob]
	_, err := troupe.Attach(cl, troupe.Backend{}, troupe.Settings{}, func(node *troupe.Node) (err error) {
		if err := codec.Register[renderJob](sys.Registry(), "renderJob"); err != nil {
			return err
		}
		workers, err = troupe.Workers(node, "workers", "compute", newRenderer)
		return err
	})
	switch {
	case err != nil:
		return err
	case slices.Contains(f.compute, n):
		return errors.Join(f.startRenderer(n), cl.Remote().Offer("renderer", func(any) (func() actor.Actor, error) {
			f.spawned++
			return func() actor.Actor {
				return actor.Func(func(ctx *actor.Context) {
					if m, ok := ctx.Message().(renderJob); ok {
						actor.Reply(ctx, m, n.Name())
					}
				})
			}, nil
		}))
	case slices.Contains(f.bystanders, n):
		return nil
	}
	group, err := clusterrouter.GroupTyped[renderJob](sys, "group",
		clusterrouter.GroupConfig{Cluster: cl, Paths: []string{"/user/renderer"}, Roles: compute, OtherZones: true}, router.RoundRobin{})
	f.send(n, "group", group)
	if err != nil || n == f.abroad {
		return err
	}
	pool, poolErr := clusterrouter.PoolTyped[renderJob](sys, "pool", clusterrouter.PoolConfig{Cluster: cl, Kind: "renderer", Roles: compute}, router.RoundRobin{})
	service, err := router.GroupTyped[renderJob](sys, "service", router.Service[renderJob]{System: sys, Key: renderers}, router.RoundRobin{})
	f.send(n, "pool", pool)
	f.send(n, "service", service)
	f.send(n, "workers", workers)
	return errors.Join(poolErr, err)
}

func (f *farm) startRenderer(n *simtest.Node) error {
	ref, err := actor.SpawnTyped(n.System(), "renderer", func() actor.Receiver[renderJob] { return renderer{n.Name()} })
	if err != nil {
		return err
	}
	return renderers.Register(n.System(), ref)
}

// send sends five jobs a second through a router, for as long as n's process runs.
func (f *farm) send(n *simtest.Node, kind string, to actor.Ref[renderJob]) {
	name := kind + " of " + n.Name()
	f.served[name] = map[string]bool{}
	n.Go(func() {
		for ; !f.over; sleep(n, 200*time.Millisecond) {
			n.Go(func() {
				isExcused := func() bool { return f.excused && (kind != "workers" || !f.graceful) }
				wasExcused := isExcused()
				node, err := actor.Ask(context.Background(), to, renderJob{})
				if err == nil {
					f.served[name][node] = true
				} else if !wasExcused && !isExcused() {
					f.w.Failf("a job for the %s has failed: %v", name, err)
				}
			})
		}
	})
}

// usesAll returns the condition that each round-robin router has used every compute node since the
// call. Workers may prefer one node, because its workers are always free.
func (f *farm) usesAll() simtest.Cond {
	for _, served := range f.served {
		clear(served)
	}
	return func() string {
		for _, name := range []string{"group of web", "pool of web", "service of web", "group of abroad"} {
			if len(f.served[name]) < len(f.compute) {
				return fmt.Sprintf("the %s uses only %v", name, slices.Sorted(maps.Keys(f.served[name])))
			}
		}
		return ""
	}
}

// restore restarts the nodes that have stopped, waits until all routers work again, and withdraws
// the excuse for failures.
func (f *farm) restore() {
	for _, n := range f.eu() {
		f.w.Restart(n)
	}
	f.w.Until("zone eu is whole", 3*time.Minute, f.w.AllUp(f.eu()...))
	f.w.Run(10 * time.Second)
	f.w.Until("the routers use all nodes", time.Minute, f.usesAll())
	f.excused = false
	f.w.Run(2 * time.Second)
}

// elsewhere runs a fault that leaves the links between the web nodes and the compute nodes intact.
// The routers must keep using all compute nodes, and the pool must keep its routees. The fault ends
// before any node is downed.
func (f *farm) elsewhere(fault func(d time.Duration)) {
	spawned := f.spawned
	d := time.Duration(5000+f.w.Rand("farm").IntN(2000)) * time.Millisecond
	fault(d)
	f.w.Run(d - time.Second)
	used := f.usesAll()
	f.w.Run(time.Second)
	f.w.Heal()
	for range 5 {
		if pending := used(); pending != "" {
			f.w.Failf("%s", pending)
		}
		used = f.usesAll()
		f.w.Run(time.Second)
	}
	if f.spawned != spawned {
		f.w.Failf("the pool has replaced %d routees", f.spawned-spawned)
	}
}

// avoids runs a fault that disables a compute node or its renderer. No job may fail after the given
// time.
func (f *farm) avoids(within time.Duration, fault func()) {
	f.excused = true
	fault()
	f.w.Run(within)
	f.excused = false
	f.w.Run(6 * time.Second) // longer than the timeout of a job
}

func (f *farm) episodes() []func(victim, other *simtest.Node) {
	w := f.w
	return []func(victim, other *simtest.Node){
		func(victim, other *simtest.Node) {
			f.elsewhere(func(time.Duration) { w.Partition(w.Side(victim), w.Side(other)) })
		},
		func(_, _ *simtest.Node) {
			cutOff := f.bystanders[w.Rand("farm").IntN(2):]
			f.elsewhere(func(time.Duration) { w.Partition(cutOff, f.allBut(f.eu(), cutOff...)) })
		},
		func(_, _ *simtest.Node) { f.elsewhere(func(d time.Duration) { w.Pause(f.bystanders[0], d) }) },
		func(victim, _ *simtest.Node) {
			f.avoids(time.Second, func() { victim.System().RefAt("", "/user/renderer").Tell(actor.PoisonPill{}) })
			victim.Do(func() {
				if err := f.startRenderer(victim); err != nil {
					w.Failf("%v", err)
				}
			})
			w.Until("the new renderer is used", 4*time.Second, f.usesAll())
		},
		func(victim, _ *simtest.Node) {
			f.avoids(8*time.Second, func() { w.Pause(victim, 0) })
			f.excused = true
			w.Resume(victim)
			w.Run(10 * time.Second) // it learns that it was downed
		},
		func(victim, _ *simtest.Node) { f.avoids(8*time.Second, func() { w.PowerOff(victim) }) },
		func(victim, _ *simtest.Node) {
			f.avoids(8*time.Second, func() { w.Partition(w.Side(victim), f.allBut(w.Nodes(), victim)) })
			w.Run(10 * time.Second) // it is downed
			w.Heal()
		},
		func(_, _ *simtest.Node) {
			f.excused = true
			w.Partition(w.Side(f.abroad), f.eu())
			w.Run(time.Duration(1+w.Rand("farm").IntN(40)) * time.Second)
			w.Heal()
		},
		func(_, _ *simtest.Node) { // a rolling update
			f.graceful = true
			defer func() { f.graceful = false }()
			for _, n := range f.compute {
				f.avoids(2*time.Second, func() { w.Until("it has left", time.Minute, w.Stop(n)) })
				w.Restart(n)
				w.Until("it is back", time.Minute, w.AllUp(f.eu()...))
			}
		},
		func(_, _ *simtest.Node) { // a restart of the zone
			f.excused = true
			for _, n := range f.eu() {
				w.Crash(n)
			}
			w.Run(time.Duration(w.Rand("farm").IntN(20)) * time.Second)
		},
	}
}

// Groups, pools, workers and routers on a service key send jobs while nodes are paused, cut off,
// replaced and restarted. A fault elsewhere fails no job and costs no routee. A routee that has
// stopped, or whose node is silent, soon gets no more jobs, and its successor gets its share.
func TestRoutersUseTheRouteesThatTheyReach(t *testing.T) {
	short.Skip(t, "it is a campaign with random faults")
	simtest.Run(t, 2, func(w *simtest.World) {
		f, r := newFarm(w), w.Rand("episodes")
		f.restore()
		episodes := f.episodes()
		for _, i := range r.Perm(len(episodes))[:4] {
			order := r.Perm(len(f.compute))
			episodes[i](f.compute[order[0]], f.compute[order[1]])
			f.restore()
		}
		f.over = true
	})
}
