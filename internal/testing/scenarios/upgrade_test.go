package scenarios_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/testing/short"
	"github.com/troupe-go/troupe/testkit/simtest"
)

// peaceful fails the world if a node considers another one unreachable, or receives a
// message that it can't decode.
func peaceful(n *simtest.Node, cl *cluster.Cluster, failf func(string, ...any)) error {
	pid, err := n.System().Spawn("peaceful", func() actor.Actor {
		return actor.Func(func(ctx *actor.Context) {
			switch m := ctx.Message().(type) {
			case cluster.Change:
				for _, e := range m.Events {
					if u, ok := e.(membership.UnreachableMember); ok {
						failf("%v holds %v for unreachable", n, u.Member)
					}
				}
			case actor.DeadLetter:
				if m.Reason == actor.DropDecode || m.Reason == actor.DropEncode {
					failf("on %v, %T to %v: %v", n, m.Message, m.To, m.Reason)
				}
			}
		})
	})
	if err != nil {
		return err
	}
	cl.Subscribe(pid)
	actor.Subscribe[actor.DeadLetter](n.System(), pid)
	return nil
}

// rollout is a service whose nodes are replaced by nodes of another release.
type rollout struct {
	*service
	runs  map[*simtest.Node]string // the release that the next process of each node runs
	going *simtest.Node            // the node that is being replaced; clients avoid it
	worst time.Duration            // the longest time that an operation took
}

// stays draws a node that isn't being replaced.
func (o *rollout) stays() *simtest.Node {
	for {
		if n := o.nodes[o.r.IntN(len(o.nodes))]; n != o.going {
			return n
		}
	}
}

// serve runs one client for each id, and records how long each operation takes from its first
// attempt.
func (o *rollout) serve() {
	for k := range idCount {
		id := clerk
		if k > 0 {
			id = fmt.Sprint("e", k)
		}
		o.client.Go(func() {
			for r := o.client.Rand(id); !o.stopped; {
				began := o.w.Elapsed()
				o.put(o.client, "tally/"+id, func(c actor.Request[result]) (result, error) {
					n := o.stays()
					return o.try(n, o.refs[n].ref(id), c)
				})
				o.worst = max(o.worst, o.w.Elapsed()-began)
				sleep(o.client, time.Duration(200+r.IntN(600))*time.Millisecond)
			}
		})
	}
}

// replace stops a node gracefully and waits for the next process, of another release.
func (o *rollout) replace(n *simtest.Node, by string) {
	o.going, o.runs[n] = n, by
	before := o.refs[n]
	n.Go(func() { n.System().BeginStop("it is replaced") })
	o.w.Until("it has come back", time.Minute, simtest.That(func() bool { return o.refs[n] != before }))
	o.w.Until("all up", time.Minute, o.w.AllUp(o.nodes...))
	o.going = nil
	m := n.Cluster().State().SelfMember()
	require.Equal(o.w.T(), by, m.AppVersion)
	o.w.Run(time.Duration(o.r.IntN(12_000)) * time.Millisecond)
}

// All nodes are replaced, one at a time, by another release of the application, in
// any order, and one of them back and forth. All nodes understand each other, none is
// considered unreachable, and nothing is out of service for longer than two seconds.
func TestARollingUpgrade(t *testing.T) {
	short.Skip(t, "it is a long simulation")
	simtest.Run(t, 1, func(w *simtest.World) {
		o := &rollout{service: newService(w, 5), runs: map[*simtest.Node]string{}}
		const before, after = "1.9.0", "1.10.0"
		for _, n := range o.nodes {
			o.runs[n] = before
		}
		o.shards, o.passive = 40, time.Minute
		o.entities.Strict, o.clerks.Strict = true, true
		o.adjust = func(n *simtest.Node, cfg *cluster.Config) {
			cfg.AppVersion = o.runs[n]
		}
		o.opened = func(n *simtest.Node, cl *cluster.Cluster) error { return peaceful(n, cl, w.Failf) }
		w.Until("all up", 10*time.Second, w.AllUp(o.nodes...))
		o.all(20*time.Second, idCount)
		o.serve()
		w.Run(5 * time.Second)

		order := o.r.Perm(5)
		plan := slices.Clone(order)
		back := 1 + o.r.IntN(3)                                      // neither the first nor the last
		plan = slices.Insert(plan, back+1, order[back], order[back]) // back, and forward again
		for i, k := range plan {
			by := after
			if i == back+1 {
				by = before
			}
			o.replace(o.nodes[k], by)
			_, all := o.nodes[k].Cluster().State().NewestVersion("")
			require.Equal(w.T(), i == len(plan)-1, all, "all nodes run the new release only at the end")
		}
		require.LessOrEqual(w.T(), o.worst, 2*time.Second)
		require.Zero(w.T(), o.failed, "every command was answered at the first try")
		o.end()
	})
}
