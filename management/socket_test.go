package management_test

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/testing/servertest"
	"github.com/troupe-go/troupe/internal/testing/testca"
	"github.com/troupe-go/troupe/management"
)

// through requests a path through a socket, without a token.
func through(t *testing.T, socket, method, path string) (status int, body string) {
	t.Helper()
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", socket)
	}}}
	r, err := http.NewRequest(method, "http://localhost"+path, nil)
	require.NoError(t, err)
	answer, err := client.Do(r)
	require.NoError(t, err)
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	require.NoError(t, err)
	return answer.StatusCode, string(text)
}

func TestTheUnixSocketIsOwnerOnlyNeedsNoTokenAndIsRemovedOnStop(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Config.Socket isn't supported on Windows")
	}
	path := filepath.Join(servertest.SocketDir(t), "s")
	dead, err := net.Listen("unix", path) // simulates the socket file of a killed process
	require.NoError(t, err)
	dead.(*net.UnixListener).SetUnlinkOnClose(false)
	require.NoError(t, dead.Close())

	c := start(t, management.Config{Token: token, Socket: path})
	info, err := os.Lstat(path)
	require.NoError(t, err)
	require.Equal(t, os.ModeSocket|0o600, info.Mode())
	left, err := os.ReadDir(filepath.Dir(path))
	require.NoError(t, err)
	require.Len(t, left, 1)

	status, body := through(t, path, "GET", "/cluster/members")
	require.Equal(t, 200, status, body)
	status, body = through(t, path, "PUT", "/loglevel/troupe?level=OFF")
	require.Equal(t, 403, status, "the socket allows no more than the token: %s", body)
	status, _ = c.send("GET", "/cluster/members", func(r *http.Request) { r.Header.Del("Authorization") })
	require.Equal(t, 401, status, "others still need the token")

	_, err = management.Start(c.cl, management.Config{Listen: "127.0.0.1:0", Token: token, Socket: path})
	require.ErrorContains(t, err, "another process serves "+path)
	file := filepath.Join(t.TempDir(), "file")
	require.NoError(t, os.WriteFile(file, nil, 0o600))
	_, err = management.Start(c.cl, management.Config{Listen: "127.0.0.1:0", Token: token, Socket: file})
	require.ErrorContains(t, err, "is no socket")

	require.NoError(t, c.cl.System().Stop(t.Context()))
	require.NoFileExists(t, path)
}

func TestAPortWithTLSServesHTTP2BesideASocket(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Config.Socket isn't supported on Windows")
	}
	authority := testca.New("127.0.0.1")
	client := http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: authority.Pool()}, ForceAttemptHTTP2: true, DisableKeepAlives: true}}
	node := start(t, management.Config{}).cl
	for range 10 { // the port and the socket start in either order
		server, err := management.Start(node, management.Config{
			Listen: "127.0.0.1:0", Token: token, Socket: filepath.Join(servertest.SocketDir(t), "s"),
			TLS: &tls.Config{Certificates: []tls.Certificate{*authority.Issue()}},
		})
		require.NoError(t, err)
		answer, err := client.Get("https://" + server.Addr() + "/alive")
		require.NoError(t, err)
		require.NoError(t, answer.Body.Close())
		require.Equal(t, 2, answer.ProtoMajor)
		require.NoError(t, server.Close())
	}
}
