package scenarios_test

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/streams/flow"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/stream"
	"github.com/troupe-go/troupe/testkit/simtest"
)

type (
	// playTape asks for a stream of the numbers below Length.
	playTape struct {
		stream.Yields[int]
		Length int
	}
	// recordTape asks for a Sink that takes the numbers below Length.
	recordTape struct {
		actor.Returns[stream.Sink[int]]
		Length int
	}
)

// studio is the program under test: each node reads streams from entities, and writes streams to them.
type studio struct {
	w                    *simtest.World
	nodes                []*simtest.Node
	stopped              bool
	complete, interrupts int
}

func (s *studio) open(n *simtest.Node, cl *cluster.Cluster) error {
	err := codec.RegisterAll(n.System().Registry(),
		codec.Named[playTape]("simtest.playTape.v1"), codec.Named[recordTape]("simtest.recordTape.v1"), codec.Named[stream.Sink[int]]("simtest.sink.v1"))
	if err != nil {
		return err
	}
	tapes, err := sharding.Start(cl, sharding.Config[any]{
		Name: "tape", Shards: 5, PassivateAfter: 10 * time.Second,
		New: func(*sharding.Entity) actor.Receiver[any] { return tape{s, n} },
	})
	if err != nil {
		return err
	}
	for i := range 2 {
		random := n.Rand(fmt.Sprint("listener", i))
		n.Go(func() {
			for !s.stopped && !n.System().Stopping() {
				s.use(n, tapes.Ref(fmt.Sprint(random.IntN(8))), random)
				sleep(n, 500*time.Millisecond)
			}
		})
	}
	return nil
}

// use reads or writes one stream.
func (s *studio) use(n *simtest.Node, ref actor.PID, random *rand.Rand) {
	ctx, length := context.Background(), random.IntN(60)
	var err error
	elements := stream.Ask(ctx, ref, playTape{Length: length}, stream.Window{Elements: 1 + random.IntN(12)})
	switch random.IntN(4) {
	case 0:
		for range elements {
			break
		}
		return
	case 1:
		var sink stream.Sink[int]
		if sink, err = actor.Ask(ctx, ref, recordTape{Length: length}); err == nil {
			err = sink.Send(ctx, counting(n, length))
		}
	default:
		err = s.listen(n, elements, length)
	}
	switch {
	case err == nil:
		s.complete++
	case errors.Is(err, stream.ErrInterrupted):
		s.interrupts++
	case errors.Is(err, codec.ErrMalformed), errors.Is(err, stream.ErrUsed), errors.Is(err, stream.ErrCanceled):
		s.w.Failf("a stream has ended with %v", err)
	}
}

// listen checks that a stream has no gap, and no silent end.
func (s *studio) listen(n *simtest.Node, elements iter.Seq2[int, error], length int) error {
	next := 0
	for v, err := range elements {
		if err != nil {
			return err
		}
		require.Equal(s.w.T(), next, v)
		next++
		if next%7 == 0 {
			sleep(n, 200*time.Millisecond)
		}
	}
	require.Equal(s.w.T(), length, next, "a silent end")
	return nil
}

func counting(n *simtest.Node, length int) stream.Producer[int] {
	return stream.Values(func(yield func(int) bool) {
		for i := 0; i < length && yield(i); i++ {
			if i%5 == 0 {
				sleep(n, 150*time.Millisecond)
			}
		}
	})
}

type tape struct {
	*studio
	n *simtest.Node
}

func (t tape) Receive(ctx *actor.Context, msg any) {
	switch m := msg.(type) {
	case playTape:
		if m.Length%4 != 0 {
			stream.Reply(ctx, m, counting(t.n, m.Length))
			return
		}
		e := stream.NewEmitter(ctx, m, stream.EmitterConfig{})
		for i := range m.Length {
			_ = e.Emit(i) // the consumer gets the error too
		}
		e.Close(nil)
	case recordTape:
		sink, err := stream.NewSink(ctx, ctx.System(), func(ctx context.Context, elements stream.Flow[int]) error {
			return t.listen(t.n, elements(ctx), m.Length)
		}, stream.Window{Elements: 6})
		if err != nil {
			ctx.Reply(actor.Failure{Err: err})
			return
		}
		actor.Reply(ctx, m, sink)
	}
}

// drained is the condition that no producer or consumer of a stream is left.
func (s *studio) drained() string {
	for _, n := range s.nodes {
		stats, err := flow.StatsOf(n.System())
		require.NoError(s.w.T(), err)
		if open := stats.Producers.Open.Load() + stats.Consumers.Open.Load(); open > 0 {
			return fmt.Sprintf("%v has %d open ends", n, open)
		}
		for info := range n.System().Tree() {
			if strings.HasPrefix(info.Path, "/system/stream-") {
				return fmt.Sprintf("%v has %s", n, info.Path)
			}
		}
	}
	return ""
}

// Nodes crash, pause and are cut off, connections break, and entities move. Each stream is complete, or is
// a prefix that ends with an error.
func TestStreamsHaveNoGapAndNeverHang(t *testing.T) {
	simtest.Run(t, 2, func(w *simtest.World) {
		w.SetSwarm(simtest.DrawSwarm(w.Rand("swarm")))
		s := &studio{w: w}
		s.nodes = fleet(w, 3, simtest.Clustered{Then: s.open})
		w.Chaos(60*time.Second, s.nodes...)
		w.Until("all in one cluster", 3*time.Minute, w.AllUp(s.nodes...))
		before := s.complete
		w.Until("streams complete again", time.Minute, simtest.That(func() bool { return s.complete > before+10 }))
		s.stopped = true
		w.Run(45 * time.Second)
		w.Until("no stream is left", 45*time.Second, s.drained)
		w.Sometimes("a stream was interrupted", s.interrupts)
		for _, n := range s.nodes {
			stats, _ := flow.StatsOf(n.System()) // drained has checked the error
			w.Sometimes("a batch was sent again", int(stats.Resent.Load()))
		}
	})
}
