package remote_test

import (
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/testkit/memnet"
)

const trace = actor.Trace("00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01")

// tracer is an actor that reports the trace of each message, and passes the message on.
func tracer(n *node, name string, next actor.PID) (*inbox, actor.PID) {
	traces := n.inbox(name + "-traces")
	pid, err := n.sys.Spawn(name, func() actor.Actor {
		return actor.Func(func(ctx *actor.Context) {
			traces.ch <- ctx.Trace()
			if !next.IsZero() {
				ctx.Forward(next)
			}
		})
	})
	require.NoError(n.t, err)
	return traces, pid
}

func TestATraceFollowsItsMessageAcrossNodes(t *testing.T) {
	pair(t, func(t *testing.T, _ *memnet.Network, a, b *node) {
		atA, end := tracer(a, "end", actor.PID{})
		atB, there := tracer(b, "there", b.sys.RefOf(end.Location()))
		ref := a.sys.RefOf(there.Location())
		send := func(msg any, want actor.Trace) {
			ref.Tell(actor.WithTrace(msg, want))
			atB.expect(want)
			atA.expect(want)
		}
		for n := range 300 { // enough to be sent first by name, and then by index
			send(ping{n}, trace)
			send(ping{n}, "")
		}
		send(urgent{1}, trace)
		send(blob{B: make([]byte, 10_000)}, trace) // compressed
		large := make([]byte, 1<<20)               // in parts
		rnd := rand.NewChaCha8([32]byte{})
		_, _ = rnd.Read(large)
		send(blob{B: large}, trace)
		send(ping{1}, "")
	})
}
