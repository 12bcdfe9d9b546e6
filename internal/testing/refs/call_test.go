package refs_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/testing/short"
	"github.com/troupe-go/troupe/testkit/simtest"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

// This file checks, for every kind of ref, that an ask behaves like a call.

// callRecord records what the receivers observed while handling the parcels that the tests in this file send.
// Those tests run only in the simulator.
type callRecord struct {
	metadata    string
	trace       actor.Trace
	worksOn     string // address of the node that runs the background work
	readsSender bool   // if set, the handler reads the sender before it panics
	cause       error  // why the background work was cancelled
}

func (c *callRecord) receive(ctx *actor.Context, m Parcel) {
	switch m.N {
	case panicParcel:
		if c.readsSender {
			ctx.Sender()
		}
		panic("a bug")
	case carryParcel:
		c.metadata, c.trace = actor.MetadataOf(ctx).String(), ctx.Trace()
		if _, asked := ctx.Deadline(); asked {
			actor.Reply(ctx, m, true)
		}
	case workParcel:
		sys := ctx.System()
		c.worksOn = sys.Addr()
		work := func(ctx context.Context) (bool, error) { return false, sys.Wait(ctx, &actor.Latch{}) }
		actor.GoWith(ctx, actor.WorkOptions{FollowCaller: true}, work, func(_ bool, err error) { c.cause = err })
	}
}

// forEachCall runs a test in a quiet depot for each kind of ref.
func forEachCall(t *testing.T, skips func(kind refKind, client bool) bool, test func(w *simtest.World, d *depot, client bool)) {
	forEachRef(t, func(t *testing.T, kind refKind, connections int, client bool) {
		if skips(kind, client) {
			return
		}
		simtest.Run(t, 1, func(w *simtest.World) {
			w.SetSwarm(simtest.Swarm{LatencyBase: 500 * time.Microsecond})
			d := newDepot(simulated{w}, kind, connections)
			if client {
				d.useClient()
			}
			test(w, d, client)
		})
	})
}

// askLater starts an ask with a timeout of one hour. It returns a pointer through which the ask's error
// is stored when the ask finishes.
func (d *depot) askLater(ctx context.Context, number int) *error {
	result := new(error)
	d.sender.Do(func() {
		d.sender.System().Executor().Go(func() {
			_, *result = actor.Ask(actor.WithAskTimeout(ctx, time.Hour), d.to, Parcel{N: number})
		})
	})
	return result
}

func TestEveryRefCarriesMetadataCancellationAndFailure(t *testing.T) {
	forEachCall(t, func(refKind, bool) bool { return false }, func(w *simtest.World, d *depot, client bool) {
		d.carriesMetadata(client)
		if !d.silent {
			d.carriesCancellation(w)
			d.survivesPanics(w)
		}
	})
}

func (d *depot) carriesMetadata(client bool) {
	if d.silent && !client {
		return // this kind of ref reaches its topic through a Handler that the test implements
	}
	ctx, err := actor.WithMetadata(context.Background(), "tenant", "Müller, Inc.")
	require.NoError(d.T(), err)
	ctx, err = actor.WithMetadata(ctx, "role", "admin")
	require.NoError(d.T(), err)
	want := actor.MetadataOf(ctx).String()
	if client {
		want = "tenant=M%C3%BCller%2C%20Inc."
	}
	d.sender.Do(func() { d.to.PID().TellContext(ctx, actor.WithTrace(Parcel{N: carryParcel}, "trace-1")) })
	d.await("a tell has arrived", func() bool { return d.call.trace != "" })
	require.Equal(d.T(), callRecord{metadata: want, trace: "trace-1"}, d.call)
	if d.silent {
		return
	}
	for _, asking := range []struct {
		ctx  context.Context
		want string
	}{{ctx, want}, {context.Background(), ""}} {
		d.sender.Do(func() { _, err = actor.Ask(asking.ctx, d.to, Parcel{N: carryParcel}) })
		require.NoError(d.T(), err)
		require.Equal(d.T(), callRecord{metadata: asking.want}, d.call)
	}
}

func (d *depot) carriesCancellation(w *simtest.World) {
	ctx, cancel := context.WithCancel(context.Background())
	result := d.askLater(ctx, workParcel)
	d.await("the work runs", func() bool { return d.call.worksOn != "" })
	w.Run(time.Second)
	require.NoError(d.T(), d.call.cause)
	d.sender.Do(cancel)
	w.Until("the work is cancelled", time.Second, simtest.That(func() bool { return d.call.cause != nil }))
	require.ErrorIs(d.T(), d.call.cause, actor.ErrCancelled)
	require.ErrorIs(d.T(), *result, context.Canceled)
}

func (d *depot) survivesPanics(w *simtest.World) {
	for range 8 {
		result := d.askLater(context.Background(), panicParcel)
		w.Until("the ask has failed", time.Second, simtest.That(func() bool { return *result != nil }))
		require.ErrorIs(d.T(), *result, actor.ErrTimeout)
		require.ErrorContains(d.T(), *result, "perhaps done: its handler has failed: "+d.causeOfPanic())
		require.False(d.T(), troupe.NotDone(*result))
		require.Equal(d.T(), 500, troupe.Statuses{}.Of(*result))
	}
	d.sender.Do(func() {
		_, err := actor.Ask(actor.WithAskTimeout(context.Background(), 2*time.Second), d.to, d.next(0))
		require.NoError(d.T(), err, "a healthy request, after the eighth backoff of up to 1 s")
	})
}

func TestAnAskEndsWhenTheNodeWithItsRequestIsRemoved(t *testing.T) {
	// The cluster of the other zone has two members, and can't lose its first one.
	skips := func(kind refKind, client bool) bool {
		return kind.silent || kind.local || kind.zoned || client && !kind.moves
	}
	forEachCall(t, skips, func(w *simtest.World, d *depot, _ bool) {
		result := d.askLater(context.Background(), workParcel)
		d.await("the work runs", func() bool { return d.call.worksOn != "" })
		w.Crash(d.nodes[d.call.worksOn].(*simtest.Node))
		d.await("the ask has failed", func() bool { return *result != nil })
		require.ErrorIs(d.T(), *result, actor.ErrTimeout)
		require.ErrorContains(d.T(), *result, "perhaps done: node "+d.call.worksOn)
		require.Equal(d.T(), 503, troupe.Statuses{}.Of(*result))
	})
}

// forwarder passes requests on.
type forwarder struct{ to actor.PID }

func (f forwarder) Receive(ctx *actor.Context) { ctx.Forward(f.to) }

func TestAnAskFollowsItsRequestToTheNextNode(t *testing.T) {
	simtest.Run(t, 2, func(w *simtest.World) {
		w.SetSwarm(simtest.Swarm{LatencyBase: 500 * time.Microsecond})
		d := newDepot(simulated{w}, namedKind("remote actor"), 4)
		d.node("c", "host")
		d.node("e", "host")
		d.nodes["b:2551"].Do(func() {
			sys := d.nodes["b:2551"].System()
			_, err := sys.Spawn("forwarder", func() actor.Actor { return forwarder{sys.RefAt("a:2551", "/user/receiver")} })
			require.NoError(t, err)
		})
		d.to = actor.Narrow[Parcel](d.front.System().RefAt("b:2551", "/user/forwarder"))
		result := d.askLater(context.Background(), workParcel)
		d.await("the work runs", func() bool { return d.call.worksOn != "" })
		w.Run(time.Second)

		w.Crash(d.nodes["b:2551"].(*simtest.Node))
		w.Run(time.Minute)
		require.NoError(t, *result, "the request was passed on")
		w.Crash(d.host.(*simtest.Node))
		d.await("the ask has failed", func() bool { return *result != nil })
		require.ErrorContains(t, *result, "node a:2551")
	})
}

func TestAForwarderAnswersAfterAPanicOnAnotherNode(t *testing.T) {
	simtest.Run(t, 1, func(w *simtest.World) {
		w.SetSwarm(simtest.Swarm{LatencyBase: 500 * time.Microsecond})
		d := newDepot(simulated{w}, namedKind("remote actor"), 4)
		for _, addr := range []string{d.front.System().Addr(), "b:2551"} {
			var mayAnswer actor.Latch
			d.nodes[addr].Do(func() {
				sys := d.nodes[addr].System()
				_, err := sys.Spawn("mirror", func() actor.Actor {
					return actor.Func(func(ctx *actor.Context) {
						ctx.Forward(sys.RefAt("a:2551", "/user/receiver"))
						sys.Executor().Wait(&mayAnswer)
						ctx.Reply(true)
					})
				})
				require.NoError(t, err)
			})
			d.to = actor.Narrow[Parcel](d.front.System().RefAt(addr, "/user/mirror"))
			result := d.askLater(context.Background(), panicParcel)
			*result = context.Canceled // overwritten when the ask finishes
			w.Run(2 * time.Second)
			d.nodes[addr].Do(func() { mayAnswer.Open() })
			w.Run(time.Second)
			require.NoError(t, *result, addr)
		}
	})
}

func TestASingletonThatPanicsAroundItsHandOverLosesNoMessage(t *testing.T) {
	for _, panicEvery := range []int{1, 3, 20} {
		simtest.Run(t, short.Count(3), func(w *simtest.World) {
			w.SetSwarm(simtest.Swarm{LatencyBase: 2 * time.Millisecond})
			var handled, sent []int
			var to actor.Ref[Parcel] // of the youngest node
			nodes := troupetest.Simulate(w, func(n *troupe.Node) (err error) {
				registered := codec.Register[Parcel](n.System().Registry(), "test.Parcel")
				to, err = troupe.Singleton(n, "fragile", func() actor.Receiver[Parcel] { return fragile{&handled} })
				return errors.Join(registered, err)
			})
			var last *simtest.Node
			first := nodes.Add("a")
			for _, name := range []string{"b", "c"} {
				w.Run(10 * time.Second)
				last = nodes.Add(name)
			}
			w.Run(10 * time.Second)
			for i := range 300 {
				if i == 20 {
					w.Stop(first)
				}
				last.Do(func() {
					if i%panicEvery == 0 {
						_ = to.TellFrom(Parcel{N: panicParcel}, last.System().Promise(time.Minute, func(any, error) {}).PID())
					}
					_ = to.TellFrom(Parcel{N: i}, last.System().Promise(time.Minute, func(any, error) {}).PID())
				})
				sent = append(sent, i)
				w.Run(5 * time.Millisecond)
			}
			w.Run(time.Minute)
			require.Equal(w.T(), sent, handled)
		})
	}
}

// fragile is a receiver that panics on some parcels, and records the numbers of the others.
type fragile struct{ handled *[]int }

func (f fragile) Receive(ctx *actor.Context, m Parcel) {
	if m.N == panicParcel {
		panic("a bug")
	}
	*f.handled = append(*f.handled, m.N)
	actor.Reply(ctx, m, true)
}
