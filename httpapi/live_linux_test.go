package httpapi_test

import (
	"bufio"
	"context"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/httpapi"
)

type connKey struct{}

// unsentMaxOf is a view that shows how much unsent data the kernel accepts for the request's connection.
// 0 stands for the default, which is no limit.
func unsentMaxOf(r *http.Request, _ PublicFund) (limit int, _ error) {
	const tcpNotSentLowAt = 25
	raw, err := r.Context().Value(connKey{}).(*net.TCPConn).SyscallConn()
	if err != nil {
		return 0, err
	}
	controlErr := raw.Control(func(fd uintptr) { limit, err = syscall.GetsockoptInt(int(fd), syscall.IPPROTO_TCP, tcpNotSentLowAt) })
	return limit, errors.Join(controlErr, err)
}

func TestOnlyALiveRouteLimitsWhatTheKernelQueuesForItsClient(t *testing.T) {
	node, _ := start(t, func(c *charity, api *httpapi.API) {
		httpapi.Live(api, "GET /stream/{id}", c.reader, httpapi.View(unsentMaxOf))
		httpapi.State(api, "GET /once/{id}", c.reader, httpapi.View(unsentMaxOf), httpapi.ShowInitial())
	})
	var config net.ListenConfig
	config.SetMultipathTCP(false) // older kernels lack the option for Multipath TCP
	listener, err := config.Listen(t.Context(), "tcp", "127.0.0.1:0")
	require.NoError(t, err)
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: node.Handler()}}
	server.Config.ConnContext = func(ctx context.Context, conn net.Conn) context.Context {
		return context.WithValue(ctx, connKey{}, conn)
	}
	require.NoError(t, node.Adopt(server.Config))
	server.Start()
	defer server.Close()

	firstValue := func(path string) string {
		response, err := server.Client().Get(server.URL + path)
		require.NoError(t, err)
		defer response.Body.Close()
		lines := bufio.NewScanner(response.Body)
		for lines.Scan() && strings.HasPrefix(lines.Text(), "id:") {
		}
		return strings.TrimPrefix(lines.Text(), "data: ")
	}
	require.Equal(t, "32768", firstValue("/stream/a"))
	require.Equal(t, "0", firstValue("/once/a"))
}
