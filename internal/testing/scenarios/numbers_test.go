package scenarios_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/testing/short"
	"github.com/troupe-go/troupe/singleton"
	"github.com/troupe-go/troupe/testkit/simtest"
)

// next asks for a number.
type next struct{ actor.Returns[number] }

// number is a unique number: a count combined with the epoch of its generator.
type number struct {
	Epoch actor.Epoch
	Count uint64
}

func (n number) compare(m number) int {
	return cmp.Or(n.Epoch.Compare(m.Epoch), cmp.Compare(n.Count, m.Count))
}

// generator gives out numbers. It stores nothing.
type generator struct{ last number }

func (g *generator) Receive(ctx *actor.Context, m next) {
	g.last.Count++
	actor.Reply(ctx, m, g.last)
}

// given is a number with the period in which it was given out.
type given struct {
	number
	from, to time.Duration
}

// numbers is a fixture with nodes that run a generator, and the numbers that clients received from it.
type numbers struct {
	w     *simtest.World
	nodes []*simtest.Node
	refs  map[*cluster.Cluster]actor.Ref[next]
	given []given
	over  bool
}

func newNumbers(w *simtest.World) *numbers {
	g := &numbers{w: w, refs: map[*cluster.Cluster]actor.Ref[next]{}}
	g.nodes = fleet(w, 5, simtest.Clustered{Then: func(n *simtest.Node, cl *cluster.Cluster) error {
		reg := n.System().Registry()
		err := errors.Join(codec.Register[next](reg, "simtest.next.v1"), codec.Register[number](reg, "simtest.number.v1"))
		if err != nil {
			return err
		}
		g.refs[cl], err = singleton.Start(cl, singleton.Config[next]{Name: "numbers", NewWithEpoch: func(epoch actor.Epoch) actor.Receiver[next] {
			return &generator{number{Epoch: epoch}}
		}})
		return err
	}})
	return g
}

// run starts clients that ask for numbers through any node.
func (g *numbers) run(clients int) {
	outside := g.w.Node("client")
	for i := range clients {
		outside.Go(func() {
			r := outside.Rand(fmt.Sprint("client ", i))
			for !g.over {
				if n := g.nodes[r.IntN(len(g.nodes))]; n.Alive() && !n.Paused() && n.Cluster() != nil && n.Cluster().Up().IsOpen() {
					n.Go(func() { g.ask(n) })
				}
				sleep(outside, time.Duration(r.IntN(500))*time.Millisecond)
			}
		})
	}
}

func (g *numbers) ask(n *simtest.Node) {
	from := g.w.Elapsed()
	if got, err := actor.Ask(context.Background(), g.refs[n.Cluster()], next{}); err == nil {
		g.given = append(g.given, given{got, from, g.w.Elapsed()})
	}
}

// check checks that no number was given out twice, and that a request which began after another had
// completed received a larger number.
func (g *numbers) check() {
	slices.SortFunc(g.given, func(a, b given) int { return a.compare(b.number) })
	var latest given // of the numbers so far, the one that was requested last
	for i, x := range g.given {
		switch {
		case i > 0 && x.number == g.given[i-1].number:
			g.w.Failf("%v was given out twice", x.number)
		case x.to < latest.from:
			g.w.Failf("%v came at %v, and %v was asked for later, at %v", x.number, x.to, latest.number, latest.from)
		}
		if x.from > latest.from {
			latest = x
		}
	}
}

// a singleton gives out numbers. They are unique and increase, across crashes, leaves and
// clean partitions.
func TestNumbersOfASingletonOnlyIncrease(t *testing.T) {
	short.Skip(t, "it is a campaign with random faults")
	simtest.Run(t, 1, func(w *simtest.World) {
		swarm := simtest.DrawSwarm(w.Rand("swarm")).OnlyCrashes()
		swarm.Partition = 30 * time.Second
		w.SetSwarm(swarm)
		g := newNumbers(w)
		g.run(8)
		w.Chaos(2*time.Minute, g.nodes...)
		w.Until("all in one cluster", 3*time.Minute, w.AllUp(g.nodes...))
		before := len(g.given)
		w.Until("there are new numbers", 20*time.Second, simtest.That(func() bool { return len(g.given) > before+10 }))
		g.over = true
		w.Run(10 * time.Second)
		g.check()
		moved := 0
		for i := range g.given[1:] {
			if g.given[i].Epoch != g.given[i+1].Epoch {
				moved++
			}
		}
		w.Sometimes("another instance went on", moved)
	})
}
