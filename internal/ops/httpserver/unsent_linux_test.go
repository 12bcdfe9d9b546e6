package httpserver

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/troupe-go/troupe/internal/ops/sockets"
)

// ownUnsentMax is the limit that the program in these tests sets on each connection.
const ownUnsentMax = 1 << 20

// limitedServer has one client, which uses a single connection with TLS. Each request stays open until
// the test ends it, and those for the path /live call LimitUnsent.
type limitedServer struct {
	*httptest.Server
	t    *testing.T
	conn chan net.Conn
	open chan openRequest
}

type openRequest struct {
	cancel func()        // ends the context that was passed to LimitUnsent
	end    chan struct{} // closing it lets the handler return
}

func startLimited(t *testing.T, http2 bool) *limitedServer {
	s := &limitedServer{t: t, conn: make(chan net.Conn, 1), open: make(chan openRequest, 1)}
	s.Server = httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithCancel(r.Context())
		defer cancel()
		if r.URL.Path == "/live" {
			defer LimitUnsent(ctx)()
		}
		request := openRequest{cancel, make(chan struct{})}
		s.open <- request
		w.(http.Flusher).Flush()
		select {
		case <-request.end:
		case <-t.Context().Done():
		}
	}))
	s.Config.ConnContext = func(ctx context.Context, conn net.Conn) context.Context {
		swapUnsentMax(conn, ownUnsentMax)
		s.conn <- sockets.WithoutTLS(conn)
		return ctx
	}
	Adopt(s.Config)
	s.EnableHTTP2 = http2
	s.StartTLS()
	t.Cleanup(s.Close)
	return s
}

// begin opens a request. end returns after the request's handler.
func (s *limitedServer) begin(path string) (cancel, end func()) {
	response, err := s.Client().Get(s.URL + path)
	require.NoError(s.t, err)
	request := <-s.open
	return request.cancel, func() {
		close(request.end)
		_, err := io.Copy(io.Discard, response.Body)
		require.NoError(s.t, err)
		require.NoError(s.t, response.Body.Close())
	}
}

// limit returns the kernel's current limit for the connection.
func (s *limitedServer) limit() (limit int) {
	conn := <-s.conn
	s.conn <- conn
	raw, err := conn.(*net.TCPConn).SyscallConn()
	require.NoError(s.t, err)
	require.NoError(s.t, raw.Control(func(fd uintptr) { limit, err = unix.GetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT) }))
	require.NoError(s.t, err)
	return limit
}

func TestTheLimitOnUnsentDataEndsWithItsRequest(t *testing.T) {
	for _, http2 := range []bool{false, true} {
		s := startLimited(t, http2)
		_, end := s.begin("/live")
		require.Equal(t, unsentMax, s.limit())
		end()
		require.Equal(t, ownUnsentMax, s.limit())
	}
}

func TestTheLimitOnUnsentDataEndsWithItsContext(t *testing.T) {
	s := startLimited(t, false)
	cancel, end := s.begin("/live")
	defer end()
	cancel()
	require.Eventually(t, func() bool { return s.limit() == ownUnsentMax }, time.Minute, time.Millisecond)
}

func TestTheLimitOnUnsentDataSparesOtherRequestsOnTheConnection(t *testing.T) {
	s := startLimited(t, true)
	_, endFirst := s.begin("/live")
	_, endSecond := s.begin("/live")
	require.Equal(t, unsentMax, s.limit())
	_, endDownload := s.begin("/download")
	require.Equal(t, ownUnsentMax, s.limit())
	endDownload()
	require.Equal(t, unsentMax, s.limit())
	endFirst()
	require.Equal(t, unsentMax, s.limit())
	endSecond()
	require.Equal(t, ownUnsentMax, s.limit())
}
