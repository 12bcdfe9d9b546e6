package stream_test

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/stream"
	"github.com/troupe-go/troupe/testkit/simtest"
)

type (
	// laneStep is element N of a lane. Each lane has an entity, which answers with a laneEcho.
	laneStep struct {
		actor.Returns[laneEcho]
		Lane string
		N    int
	}
	laneEcho struct {
		Lane string
		N    int
	}
	laneEntity struct{}
)

func (laneEntity) Receive(ctx *actor.Context, m laneStep) { actor.Reply(ctx, m, laneEcho{m.Lane, m.N}) }

// pipelines is a program whose nodes run all operators in a chain, again and again.
type pipelines struct {
	w       *simtest.World
	stopped bool
	running map[*actor.System]bool
	ends    map[string]int
}

func (p *pipelines) start(n *simtest.Node, cl *cluster.Cluster) error {
	sys := n.System()
	if err := errors.Join(codec.Register[laneStep](sys.Registry(), "laneStep"), codec.Register[laneEcho](sys.Registry(), "laneEcho")); err != nil {
		return err
	}
	lanes, err := sharding.Start(cl, sharding.Config[laneStep]{Name: "lane", Shards: 4, New: func(*sharding.Entity) actor.Receiver[laneStep] { return laneEntity{} }})
	if err != nil {
		return err
	}
	p.running[sys] = true
	random := n.Rand("pipeline")
	n.Go(func() {
		defer delete(p.running, sys)
		for !p.stopped && !sys.Stopping() {
			p.ends[p.run(sys, random, lanes)]++
			var rested actor.Latch
			sys.Clock().AfterFunc(time.Second, func() { rested.Open() })
			sys.Executor().Wait(&rested)
		}
	})
	return nil
}

// run returns how the run has ended.
func (p *pipelines) run(sys *actor.System, random *rand.Rand, lanes *sharding.Sharding[laneStep]) string {
	t := p.w.T()
	const length = 8
	open := 0
	inputs := make([]stream.Flow[laneStep], 3)
	for i := range inputs {
		inputs[i] = func(context.Context) iter.Seq2[laneStep, error] {
			return func(yield func(laneStep, error) bool) {
				open++
				for k := 0; k < length && yield(laneStep{Lane: fmt.Sprint("lane-", i), N: k}, nil); k++ {
				}
				open--
			}
		}
	}
	steps := stream.Throttle(sys, stream.Merge(sys, inputs...), stream.ThrottleConfig{Elements: 20, Burst: 1 + random.IntN(10)})
	cfg := stream.ParallelConfig{Parallelism: 1 + random.IntN(5), Timeout: time.Duration(random.IntN(3)) * time.Second}
	entity := func(m laneStep) actor.Ref[laneStep] { return lanes.Ref(m.Lane) }
	echoes := stream.AskEach(sys, steps, cfg, entity)
	if random.IntN(2) == 0 {
		echoes = stream.AskEachByKey(sys, steps, cfg, func(m laneStep) string { return m.Lane }, entity)
	}
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	limit := math.MaxInt
	switch random.IntN(4) {
	case 0:
		defer sys.Clock().AfterFunc(time.Duration(random.IntN(1000))*time.Millisecond, cancel).Stop()
	case 1:
		limit = random.IntN(2 * length)
	}

	end, total, next := "completion", 0, map[string]int{}
	for batch, err := range stream.Batch(sys, echoes, stream.BatchConfig[laneEcho]{Size: 4})(ctx) {
		for _, echo := range batch {
			require.Equal(t, next[echo.Lane], echo.N, echo.Lane)
			next[echo.Lane]++
		}
		total += len(batch)
		if errors.Is(err, context.Canceled) {
			end = "cancellation"
		} else if err != nil {
			end = "failure"
		} else if total > limit {
			end = "break"
			break
		}
	}
	require.Zero(t, open, "inputs that outlive the loop")
	if end == "completion" {
		require.Equal(t, len(inputs)*length, total, "a run has ended silently")
	}
	return end
}

func TestOperatorsSurviveChaos(t *testing.T) {
	simtest.Run(t, 2, func(w *simtest.World) {
		p := &pipelines{w: w, running: map[*actor.System]bool{}, ends: map[string]int{}}
		nodes := w.Fleet(3, simtest.Clustered{Then: p.start})
		w.Until("all up", time.Minute, w.AllUp(nodes...))
		w.SetSwarm(simtest.DrawSwarm(w.Rand("swarm")))
		w.Chaos(40*time.Second, nodes...)
		w.Until("all in one cluster", 3*time.Minute, w.AllUp(nodes...))
		before := p.ends["completion"]
		w.Until("runs complete again", 2*time.Minute, simtest.That(func() bool { return p.ends["completion"] > before }))
		p.stopped = true
		w.Until("all runs have ended", time.Minute, simtest.That(func() bool { return len(p.running) == 0 }))
		for _, end := range []string{"cancellation", "failure", "break"} {
			w.Sometimes("a run ends by "+end, p.ends[end])
		}
	})
}
