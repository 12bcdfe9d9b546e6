package remote_test

import (
	"bytes"
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/remote/transport"
	"github.com/troupe-go/troupe/testkit/memnet"
)

// slowReader is a transport whose accepted connections buffer all data, and pass on 100 kB a second.
type slowReader struct{ transport.Transport }

func (s slowReader) Listen(addr string, accept func(transport.Conn)) (transport.Listener, error) {
	return s.Transport.Listen(addr, func(c transport.Conn) { accept(slowConn{c}) })
}

type slowConn struct{ transport.Conn }

func (c slowConn) Start(h transport.Handler) {
	slow := slowHandler{h, make(chan []byte, 1000)}
	go func() {
		for b := range slow.buffer {
			h.Data(b)
			time.Sleep(time.Duration(len(b)) * 10 * time.Microsecond)
		}
		h.Closed(nil)
	}()
	c.Conn.Start(slow)
}

type slowHandler struct {
	transport.Handler
	buffer chan []byte
}

func (h slowHandler) Data(b []byte) {
	for piece := range slices.Chunk(bytes.Clone(b), 2000) {
		h.buffer <- piece
	}
}

func (h slowHandler) Closed(error) { close(h.buffer) }

func TestFlushWaitsWhileThePeerReadsWhatTheNetworkHasBuffered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net := memnet.New()
		fast, slow := memConfig(net, "a:1"), memConfig(net, "b:1")
		fast.CompressFrom, slow.Transport = -1, slowReader{slow.Transport}
		a, b := start(t, fast), start(t, slow)
		handled, _ := b.counted("there")
		for range 3 {
			a.sys.RefAt("b:1", "/user/there").Tell(blob{B: make([]byte, 200_000)})
		}
		require.NoError(t, a.rem.Flush(context.Background()))
		synctest.Wait()
		require.EqualValues(t, 3, handled.Load())
		a.stop()
		b.stop()
		time.Sleep(time.Minute) // until the readers have ended
	})
}
