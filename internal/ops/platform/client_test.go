package platform_test

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/ops/platform"
)

// served passes requests directly to a handler.
type served struct{ http.Handler }

func (s served) RoundTrip(r *http.Request) (*http.Response, error) {
	answer := httptest.NewRecorder()
	s.ServeHTTP(answer, r)
	if err := r.Context().Err(); err != nil {
		return nil, err
	}
	return answer.Result(), nil
}

func get(ctx context.Context, base string, transport http.RoundTripper) (map[string]int, error) {
	c, err := platform.NewClient(base, transport)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	var answer map[string]int
	_, err = c.Do(ctx, platform.Request{Method: http.MethodGet, Path: "/x"}, &answer)
	return answer, err
}

func TestAResponseIsDecodedOrBecomesAShortReadableError(t *testing.T) {
	for _, c := range []struct {
		title, kind, body string
		status            int
		want              string // the expected error; if empty, the answer {"a":1} is expected
	}{
		{"fine", "application/json", `{"a":1}`, 200, ""},
		{"created", "application/json", `{"a":1}`, 201, ""},
		{"a page of a proxy", "text/html", `<html>`, 200, "the answer can't be read: invalid character '<' looking for beginning of value"},
		{"cut off", "application/json", `{"a":`, 200, "the answer can't be read: unexpected end of JSON input"},
		{"Kubernetes", "application/json", `{"kind":"Status","message":"pods is forbidden","code":403}`, 403, "the API answers 403 Forbidden: pods is forbidden"},
		{"old gateways", "application/json", `{"error":"etcdserver: no leader"}`, 503, "the API answers 503 Service Unavailable: etcdserver: no leader"},
		{"Consul", "text/plain; charset=utf-8", "Permission denied\nat line 5", 403, "the API answers 403 Forbidden: Permission denied"},
		{"nothing new", "text/plain", "Unauthorized\n", 401, "the API answers 401 Unauthorized"},
		{"an error page", "text/html", `<html>request 48151623</html>`, 502, "the API answers 502 Bad Gateway"},
		{"a long story", "text/plain", strings.Repeat("a", 1000), 500, "the API answers 500 Internal Server Error: " + strings.Repeat("a", 300) + "…"},
		{"a redirect", "text/plain", "", 307, "the API answers 307 Temporary Redirect"},
	} {
		t.Run(c.title, func(t *testing.T) {
			got, err := get(t.Context(), "http://svc:1/", served{http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				w.Header().Set("Content-Type", c.kind)
				w.Header().Set("Location", "http://elsewhere/")
				w.WriteHeader(c.status)
				_, _ = io.WriteString(w, c.body)
			})})
			if c.want != "" {
				require.EqualError(t, err, "http://svc:1: "+c.want)
				return
			}
			require.NoError(t, err)
			require.Equal(t, map[string]int{"a": 1}, got)
		})
	}
}

// endless is a body that never ends.
type endless struct{}

func (endless) Read(p []byte) (int, error) { return len(p), nil }
func (endless) Close() error               { return nil }

type endlessly struct{}

func (endlessly) RoundTrip(*http.Request) (*http.Response, error) {
	return &http.Response{StatusCode: 200, Body: endless{}}, nil
}

func TestAnEndlessAnswerIsRefused(t *testing.T) {
	c, err := platform.NewClient("http://svc:1", endlessly{})
	require.NoError(t, err)
	c.Limit(1000)
	_, err = c.Do(t.Context(), platform.Request{Method: http.MethodGet}, new(int))
	require.EqualError(t, err, "http://svc:1: the answer has more than 1000 bytes")
}

func TestReasonStripsURLsAndSocketAddressesFromNetworkErrors(t *testing.T) {
	for want, err := range map[string]error{
		"else": errors.New("else"),
		"connection reset by peer": &url.Error{Op: "Get", URL: "http://a", Err: &net.OpError{Op: "read", Err: syscall.ECONNRESET,
			Source: &net.TCPAddr{IP: net.IPv4(10, 0, 0, 1), Port: 51234}}},
		"lookup api: no answer from the name server": &net.OpError{Op: "dial", Err: &net.DNSError{
			Name: "api", IsTimeout: true, Err: "read udp 10.1.0.4:51234->10.0.0.10:53: i/o timeout"}},
		"lookup api: no such host": &net.OpError{Op: "dial", Err: &net.DNSError{Name: "api", IsNotFound: true, Err: "no such host"}},
	} {
		require.EqualError(t, platform.Reason(err), want)
	}
}

func TestTheErrorNamesTheServerThatFailed(t *testing.T) {
	asked := make(chan struct{})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Accept") == "application/json" {
			close(asked)
			<-r.Context().Done()
		}
	}))
	ctx, cancel := context.WithCancelCause(t.Context())
	go func() {
		<-asked
		cancel(errors.New("too late"))
	}()
	_, err := get(ctx, server.URL, platform.Transport(nil))
	require.EqualError(t, err, server.URL+": too late")
	server.Close()
	_, err = get(t.Context(), "http://127.0.0.1:1", platform.Transport(nil))           // nothing listens there
	require.Regexp(t, `^http://127.0.0.1:1: connect(: connection refused$|ex: )`, err) // Windows calls it connectex

	broken := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Length", "100")
		_, _ = io.WriteString(w, `{"a":1}`)
	}))
	defer broken.Close()
	_, err = get(t.Context(), broken.URL, platform.Transport(nil))
	require.EqualError(t, err, broken.URL+": the answer breaks off: unexpected EOF")
	for _, base := range []string{"", "10.0.0.1:2379", "ftp://10.0.0.1", "http://", "http://a b"} {
		_, err = get(t.Context(), base, nil)
		require.ErrorContains(t, err, "want one like https://10.0.0.1:2379", base)
	}
}

func TestNoErrorShowsThePasswordOfAnAddress(t *testing.T) {
	refuse := served{http.NotFoundHandler()}
	for _, address := range []string{
		"https://shop:hunter2@etcd:2379", "shop:hunter2@etcd:2379", "https://shop:hunter2%zz@etcd", "https://shop:/hunter2@etcd",
		"https://shop:12#hunter2@etcd", "https://shop:x@hunter2/y@etcd", "https://shop:hunter2 x@etcd", "shop:hunter2://x@etcd",
	} {
		client, err := platform.NewClient(address, refuse)
		if err == nil {
			require.Equal(t, "https://shop:hunter2@etcd:2379", address, "a part of the password would be the host or the path")
			_, err = client.Do(t.Context(), platform.Request{Method: http.MethodGet, Path: "/"}, new(any))
		}
		require.ErrorContains(t, err, "@etcd")
		require.NotContains(t, err.Error(), "hunter2")
	}
}
