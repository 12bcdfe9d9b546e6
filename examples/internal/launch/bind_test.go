package launch

import (
	"context"
	"net"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/testing/ports"
)

func TestCheckingAPortAcceptsNoClient(t *testing.T) {
	addr := ports.ForTest(t)
	var client sync.WaitGroup
	defer client.Wait()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	client.Go(func() {
		for ctx.Err() == nil {
			conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
			if !assert.Error(t, err, "the check has accepted a client") {
				_ = conn.Close()
				return
			}
		}
	})
	for range 5000 {
		require.NoError(t, CheckListen(addr, "-http"))
	}
}

func TestATakenPortIsFoundHoweverItIsWritten(t *testing.T) {
	for _, host := range []string{"", "0.0.0.0", "localhost", "::1"} {
		t.Run(host, func(t *testing.T) {
			_, port, err := net.SplitHostPort(ports.ForTest(t))
			require.NoError(t, err)
			addr := net.JoinHostPort(host, port)
			whileFree := CheckListen(addr, "-http")
			l, err := net.Listen("tcp", addr)
			if err != nil {
				require.Error(t, whileFree)
				t.Skip("this machine lacks the address: ", err)
			}
			defer l.Close()
			require.NoError(t, whileFree)
			require.ErrorContains(t, CheckListen(addr, "-http"), "port taken")
		})
	}
}
