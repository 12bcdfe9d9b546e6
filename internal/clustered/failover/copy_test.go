package failover_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
)

func TestASenderMayReuseTheSliceOfAHeldMessage(t *testing.T) {
	withBothRefs(t, nil, func(t *testing.T, w *world, ref actor.Ref[request], host *node) {
		w.fail(host, freeze)
		reused := make([]int, 1)
		for n := 1; n <= 10; n++ {
			reused[0] = n
			ref.Tell(request{More: reused})
			synctest.Wait() // a singleton's proxy is an actor
		}
		w.Heal(host.Cluster)
		require.NoError(t, (<-ask(ref, request{}, time.Second)).err)
		require.Equal(t, numbers(1, 10), w.handledAt(host.Self().Addr))
	})
}

func TestTheRefsInAHeldMessageStayValid(t *testing.T) {
	withBothRefs(t, nil, func(t *testing.T, w *world, ref actor.Ref[request], host *node) {
		w.fail(host, freeze)
		answer := make(chan any, 1)
		promise := w.sender.System().Promise(5*time.Second, func(value any, _ error) { answer <- value })
		ref.Tell(request{N: 1, Notify: []actor.PID{ref.PID(), promise.PID()}})
		synctest.Wait()
		w.Heal(host.Cluster)
		require.Equal(t, request{N: 2}, <-answer)
		require.Equal(t, []int{1, 2}, w.handledAt(host.Self().Addr))
	})
}

func TestAMessageThatCannotBeEncodedIsRefusedInsteadOfHeld(t *testing.T) {
	withBothRefs(t, nil, func(t *testing.T, w *world, ref actor.Ref[request], host *node) {
		w.fail(host, freeze)
		huge := <-ask(ref, request{Padding: make([]byte, 8<<20)}, time.Second)
		w.Heal(host.Cluster)
		require.ErrorIs(t, huge.err, codec.ErrTooLarge)
	})
}
