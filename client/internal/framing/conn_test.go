package framing_test

import (
	"bytes"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/client/internal/framing"
	"github.com/troupe-go/troupe/remote/transport"
	"github.com/troupe-go/troupe/testkit/memnet"
)

// end records the frames and the close that a connection reports.
type end struct {
	frames chan []byte
	closed chan error
}

var errNonsense = errors.New("nonsense")

func newEnd() *end { return &end{frames: make(chan []byte, 1000), closed: make(chan error, 2)} }

func (e *end) Frame(b []byte) error {
	e.frames <- bytes.Clone(b)
	if string(b) == "nonsense" {
		return errNonsense
	}
	return nil
}

func (e *end) Closed(cause error) { e.closed <- cause }

// connected runs f with both ends of a connection.
func connected(t *testing.T, f func(t *testing.T, net *memnet.Network, a, b *framing.Conn, atA, atB *end)) {
	synctest.Test(t, func(t *testing.T) {
		net, atA, atB := memnet.New(), newEnd(), newEnd()
		a, b := framing.New(1<<20, atA), framing.New(1000, atB)
		c, err := net.Node("b:1").Listen("b:1", b.Attach)
		require.NoError(t, err)
		defer c.Close()
		a.Send([]byte("early")) // waits for the connection
		a.Dial(net.Node("a:1"), "b:1")
		require.Equal(t, "early", string(<-atB.frames))
		f(t, net, a, b, atA, atB)
		a.Close(errors.New("over"))
		b.Close(errors.New("over"))
		require.Error(t, <-atA.closed)
		require.Error(t, <-atB.closed)
		synctest.Wait()
		require.Empty(t, atA.closed, "it ends once")
		require.Empty(t, atB.closed)
	})
}

func TestFramesArriveWholeAndInOrder(t *testing.T) {
	connected(t, func(t *testing.T, _ *memnet.Network, a, b *framing.Conn, atA, atB *end) {
		for n := 1; n <= 1000; n++ {
			a.Send(bytes.Repeat([]byte{byte(n)}, n))
		}
		for n := 1; n <= 1000; n++ {
			require.Equal(t, bytes.Repeat([]byte{byte(n)}, n), <-atB.frames)
		}
		large := bytes.Repeat([]byte("x"), 1<<20)
		b.Send(large)
		require.Equal(t, large, <-atA.frames)
		require.Positive(t, b.Progress())
	})
}

func TestFramesHaveALimit(t *testing.T) {
	for _, size := range []int{0, 1001} {
		connected(t, func(t *testing.T, _ *memnet.Network, a, _ *framing.Conn, _, atB *end) {
			a.Send(make([]byte, size))
			a.Send([]byte("after it"))
			err := <-atB.closed
			require.ErrorContains(t, err, "from 1 to 1000 are allowed")
			require.Empty(t, atB.frames)
			atB.closed <- err // put it back for the test's cleanup
		})
	}
}

func TestAnErrorOfTheHandlerClosesTheLine(t *testing.T) {
	connected(t, func(t *testing.T, _ *memnet.Network, a, _ *framing.Conn, _, atB *end) {
		a.Send([]byte("nonsense"))
		a.Send([]byte("sense"))
		err := <-atB.closed
		require.ErrorIs(t, err, errNonsense)
		require.Len(t, atB.frames, 1)
		atB.closed <- err
	})
}

func TestCloseAfterFlushDeliversQueuedFramesAndDropsLaterOnes(t *testing.T) {
	connected(t, func(t *testing.T, net *memnet.Network, a, _ *framing.Conn, atA, atB *end) {
		net.Stall("a:1", "b:1")
		a.Send([]byte("last words"))
		a.CloseAfterFlush()
		a.Send([]byte("too late"))
		time.Sleep(time.Second)
		require.Positive(t, a.Waiting())
		require.Empty(t, atA.closed)
		net.Heal("a:1", "b:1")
		require.Equal(t, "last words", string(<-atB.frames))
		err := <-atA.closed
		require.Empty(t, atB.frames)
		atA.closed <- err
	})
}

// never is a network in which every attempt hangs until it is cancelled.
type never struct{ transport.Transport }

func (never) Dial(_ string, done func(transport.Conn, error)) func() {
	return func() { done(nil, errors.New("cancelled")) }
}

func TestAConnectionThatNeverOpensReportsWhy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		at := newEnd()
		framing.New(1000, at).Dial(memnet.New().Node("a:1"), "nobody:1")
		require.ErrorContains(t, <-at.closed, "nobody:1")

		at = newEnd()
		c, enough := framing.New(1000, at), errors.New("enough")
		c.Dial(never{}, "b:1")
		c.Close(enough)
		require.Equal(t, enough, <-at.closed)
	})
}
