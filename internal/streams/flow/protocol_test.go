package flow_test

import (
	"errors"
	"flag"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/streams/flow"
)

var runs = flag.Uint64("flow.runs", 300, "random runs of the protocol")

// side is a Sender or a Receiver, with the outcome that it has reported and the frames in flight to it.
type side struct {
	core interface {
		Step(flow.Input) flow.Effects
	}
	peer           *side
	inbox          []flow.Frame
	ended, stopped bool
	err            error
}

// run connects a Sender and a Receiver. Its model is the list of produced batches, of which the
// consumer must receive a prefix.
type run struct {
	*testing.T
	sender             flow.Sender
	producer, consumer side
	window             flow.Window
	lose               func(flow.Frame) bool

	produced, delivered []flow.Frame
	consumed            int
	total, released     flow.Window
	resent              int
}

func newRun(t *testing.T, w flow.Window, producerJoins bool) *run {
	r := &run{T: t, window: w, lose: func(flow.Frame) bool { return false }}
	r.producer, r.consumer = side{core: &r.sender, peer: &r.consumer}, side{core: flow.NewReceiver(w), peer: &r.producer}
	joiner := &r.consumer
	if producerJoins {
		joiner = &r.producer
	}
	r.step(joiner, flow.Input{Kind: flow.Join})
	return r
}

func (r *run) step(s *side, in flow.Input) {
	out := s.core.Step(in)
	if s.stopped && len(out.Send)+len(out.Deliver) > 0 || s.ended && out.Ended || out.Stop && (s.stopped || !s.ended && !out.Ended) {
		r.Fatalf("%+v follows the end", out)
	}
	for _, f := range out.Send {
		if !r.lose(f) {
			s.peer.inbox = append(s.peer.inbox, f)
		}
	}
	for _, f := range out.Deliver {
		if want := r.produced[len(r.delivered)]; f.Values != want.Values || f.Last != want.Last {
			r.Fatalf("got batch %v, want %v", f.Values, want.Values)
		}
		r.delivered = append(r.delivered, f)
	}
	if out.Ended {
		s.ended, s.err = true, out.Err
	}
	s.stopped, r.resent = s.stopped || out.Stop, r.resent+out.Resent
}

// produce creates a batch of at most count elements, as far as the limit allows.
func (r *run) produce(count int, size uint64, last bool) {
	if n := len(r.produced); n > 0 && r.produced[n-1].Last {
		return
	}
	f := flow.Frame{Values: len(r.produced), Last: last}
	for ; count > 0 && !r.total.Reaches(r.sender.Limit()); count-- {
		if ahead := (flow.Window{Elements: r.total.Elements - r.released.Elements, Bytes: r.total.Bytes - r.released.Bytes}); ahead.Reaches(r.window) {
			r.Fatalf("the producer is %+v ahead, and the window is %+v", ahead, r.window)
		}
		f.Count, f.Size, r.total = f.Count+1, f.Size+size, flow.Window{Elements: r.total.Elements + 1, Bytes: r.total.Bytes + size}
	}
	if f.Count > 0 || last {
		r.produced = append(r.produced, f)
		r.step(&r.producer, flow.Input{Kind: flow.Produce, Frame: f})
	}
}

func (r *run) consume() {
	if r.consumed == len(r.delivered) {
		return
	}
	f := r.delivered[r.consumed]
	r.consumed, r.released = r.consumed+1, flow.Window{Elements: r.released.Elements + f.Count, Bytes: r.released.Bytes + f.Size}
	if f.Last {
		r.step(&r.consumer, flow.Input{Kind: flow.Leave})
	} else {
		r.step(&r.consumer, flow.Input{Kind: flow.Consume})
	}
}

func (r *run) arrive(s *side, at int) {
	f := s.inbox[at]
	s.inbox = slices.Delete(s.inbox, at, at+1)
	r.step(s, flow.Input{Kind: flow.Arrive, Frame: f})
}

// settle delivers all frames in order.
func (r *run) settle() {
	for len(r.producer.inbox)+len(r.consumer.inbox) > 0 {
		for _, s := range []*side{&r.producer, &r.consumer} {
			if len(s.inbox) > 0 {
				r.arrive(s, 0)
			}
		}
	}
}

func (r *run) tick(times int) {
	for range times {
		r.step(&r.producer, flow.Input{Kind: flow.Tick})
		r.step(&r.consumer, flow.Input{Kind: flow.Tick})
		r.settle()
	}
}

func randomRun(t *testing.T, random *rand.Rand) *run {
	return newRun(t, flow.Window{Elements: 1 + random.Uint64N(20), Bytes: 1 + random.Uint64N(200)}, random.IntN(2) == 0)
}

func TestWithoutLossAStreamNeedsNoTick(t *testing.T) {
	for seed := range *runs {
		random := rand.New(rand.NewPCG(seed, 1))
		r := randomRun(t, random)
		for round := range 50 {
			r.settle()
			before := len(r.produced)
			for range 1 + random.IntN(10) {
				r.produce(1+random.IntN(5), random.Uint64N(60), false)
			}
			require.Greater(t, len(r.produced), before, "seed %d stalls in round %d", seed, round)
			for r.settle(); r.consumed < len(r.delivered); {
				r.consume()
			}
		}
		require.Zero(t, r.resent)
	}
}

// Frames are lost, repeated and reordered, and ticks occur at any time. Afterwards the network heals.
func TestLossLeadsToRetransmissionOrToAnError(t *testing.T) {
	completed, resent := uint64(0), 0
	for seed := range *runs {
		random := rand.New(rand.NewPCG(seed, 2))
		r, loss := randomRun(t, random), random.Float64()*0.7
		r.lose = func(flow.Frame) bool { return random.Float64() < loss }
		for range 1500 {
			s := []*side{&r.producer, &r.consumer}[random.IntN(2)]
			switch n := random.IntN(20); {
			case n < 4:
				r.produce(1+random.IntN(5), random.Uint64N(60), len(r.produced) >= 40)
			case n < 8:
				r.consume()
			case n < 9:
				r.step(s, flow.Input{Kind: flow.Tick})
			case len(s.inbox) == 0:
			case n < 10:
				s.inbox = append(s.inbox, s.inbox[0])
			case n < 12:
				r.arrive(s, random.IntN(len(s.inbox)))
			default:
				r.arrive(s, 0)
			}
		}
		failed := r.producer.err != nil || r.consumer.err != nil
		r.lose = func(flow.Frame) bool { return false }
		for ticks := 0; !r.producer.stopped || !r.consumer.stopped; ticks++ {
			if ticks == 200 {
				require.True(t, failed && len(r.delivered) == 0, "seed %d hangs", seed) // a side whose peer never connected waits until it expires
				break
			}
			r.produce(1, 1, len(r.produced) >= 40)
			r.tick(1)
			r.consume()
		}
		if err := errors.Join(r.producer.err, r.consumer.err); err != nil {
			require.ErrorIs(t, err, flow.ErrInterrupted, "seed %d", seed)
			require.NotErrorIs(t, err, codec.ErrMalformed, "seed %d", seed)
			require.Greater(t, loss, 0.1, "seed %d: %v", seed, err)
		} else {
			require.Equal(t, len(r.produced), r.consumed, "seed %d", seed)
			completed++
		}
		resent += r.resent
	}
	require.Greater(t, completed, *runs/2)
	require.Positive(t, resent)
}

var wide = flow.Window{Elements: 100, Bytes: 1 << 20}

func TestEachKindOfFrameMayBeLostOnce(t *testing.T) {
	for _, kind := range []flow.Kind{flow.Credit, flow.Batch, flow.Probe, flow.Close, flow.Closed} {
		r, lost := newRun(t, flow.Window{Elements: 1, Bytes: 10}, true), false
		r.lose = func(f flow.Frame) bool {
			first := f.Kind == kind && !lost
			lost = lost || first
			return first
		}
		for range 20 {
			r.produce(1, 1, len(r.produced) == 3)
			r.tick(1)
			r.consume()
		}
		require.True(t, lost && r.producer.stopped && r.consumer.stopped, "kind %d", kind)
		require.NoError(t, errors.Join(r.producer.err, r.consumer.err))
		require.Equal(t, 4, r.consumed)
	}
}

func TestAnIdleStreamLivesUntilItsPeerIsSilent(t *testing.T) {
	r, frames := newRun(t, wide, false), 0
	r.settle()
	r.lose = func(flow.Frame) bool { frames++; return false }
	r.tick(100)
	require.False(t, r.producer.ended || r.consumer.ended)
	require.Equal(t, 40, frames, "a probe and its answer every 5 ticks")

	r.lose = func(flow.Frame) bool { return true }
	r.tick(flow.SilenceTicks)
	require.ErrorContains(t, r.producer.err, "unreachable for 30s")
	require.ErrorContains(t, r.consumer.err, "unreachable for 30s")
	r.tick(6)
	require.True(t, r.producer.stopped && r.consumer.stopped)
}

func TestABatchThatNeverArrivesIsAnError(t *testing.T) {
	for size, resent := range map[uint64]int{10: 29, 1 << 19: 5} { // a large batch is resent less often, because it may just be slow
		r := newRun(t, wide, false)
		r.settle()
		r.lose = func(f flow.Frame) bool { return f.Kind == flow.Batch }
		r.produce(1, size, false)
		r.tick(30)
		require.ErrorContains(t, r.consumer.err, "doesn't arrive")
		require.Equal(t, resent, r.resent)
	}
}

func TestProbesThatQueueUpCauseOneRetransmission(t *testing.T) {
	r := newRun(t, wide, false)
	r.settle()
	r.produce(1, 1, false)
	r.consumer.inbox = nil
	for range 5 {
		r.step(&r.producer, flow.Input{Kind: flow.Tick})
	}
	for len(r.consumer.inbox) > 0 {
		r.arrive(&r.consumer, 0)
	}
	r.settle()
	require.Len(t, r.delivered, 1)
	require.Equal(t, 1, r.resent)
}

func TestAPeerThatBreaksTheProtocolEndsItsStream(t *testing.T) {
	w := flow.Window{Elements: 4, Bytes: 100}
	batch := func(seq, count, size uint64) flow.Frame {
		return flow.Frame{Kind: flow.Batch, Seq: seq, Count: count, Size: size, Body: make([]byte, size)}
	}
	for name, frames := range map[string][]flow.Frame{
		"too many elements": {batch(1, 3, 3), batch(2, 2, 2)},
		"too many bytes":    {batch(1, 1, 90), batch(2, 1, 90), batch(3, 1, 90)},
		"understated bytes": {batch(1, 1, 900), {Kind: flow.Batch, Seq: 2, Count: 1, Body: make([]byte, 7000)}},
		"far ahead":         {batch(5, 1, 1)},
		"empty":             {batch(1, 0, 0)},
		"two consumers":     {{Kind: flow.Credit, Window: w}},
	} {
		r := newRun(t, w, false)
		r.consumer.inbox = frames
		r.settle()
		require.ErrorIs(t, r.consumer.err, codec.ErrMalformed, name)
	}
	for name, f := range map[string]flow.Frame{
		"never sent":    {Kind: flow.Credit, Window: w, Received: 1},
		"not received":  {Kind: flow.Credit, Window: w, Consumed: 1},
		"never probed":  {Kind: flow.Credit, Window: w, Probe: 1, Sent: 1},
		"no window":     {Kind: flow.Credit},
		"two producers": {Kind: flow.Probe},
	} {
		r := newRun(t, w, true)
		r.producer.inbox = []flow.Frame{f}
		r.settle()
		require.ErrorIs(t, r.producer.err, codec.ErrMalformed, name)
	}
}

func TestAClaimedSizeDoesNotWidenTheWindow(t *testing.T) {
	receiver := flow.NewReceiver(flow.Window{Elements: 100, Bytes: 100})
	receiver.Step(flow.Input{Kind: flow.Arrive, Frame: flow.Frame{Kind: flow.Batch, Count: 1, Size: 1 << 30, Body: []byte{0}}})
	receiver.Step(flow.Input{Kind: flow.Consume})
	var err error
	for seq := uint64(1); seq <= 3; seq++ {
		err = receiver.Step(flow.Input{Kind: flow.Arrive, Frame: flow.Frame{Kind: flow.Batch, Seq: seq, Count: 1, Size: 90, Body: make([]byte, 90)}}).Err
	}
	require.ErrorIs(t, err, codec.ErrMalformed)
}

func TestASilentStreamSendsNothingOnlyIfBothSidesAreSupervised(t *testing.T) {
	for _, supervised := range [][2]bool{{true, true}, {true, false}, {false, true}} {
		r := newRun(t, flow.Window{Elements: 8, Bytes: 100}, false)
		for i, s := range []*side{&r.producer, &r.consumer} {
			if supervised[i] {
				r.step(s, flow.Input{Kind: flow.Supervise})
			}
		}
		r.settle()
		r.produce(1, 1, false)
		r.settle()
		r.consume()
		r.tick(2)
		frames := 0
		r.lose = func(flow.Frame) bool { frames++; return false }
		r.tick(2 * flow.SilenceTicks)
		require.False(t, r.producer.ended || r.consumer.ended)
		require.Equal(t, supervised == [2]bool{true, true}, frames == 0)

		r.lose = func(flow.Frame) bool { return true }
		r.produce(1, 1, false)
		r.lose = func(flow.Frame) bool { return false }
		r.tick(2)
		require.Len(t, r.delivered, 2, "a batch that is lost after the silence is sent again")
	}
}
