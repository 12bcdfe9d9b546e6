package service_test

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/bootstrap"
	"github.com/troupe-go/troupe/internal/testing/ports"
	"github.com/troupe-go/troupe/internal/testing/testca"
	"github.com/troupe-go/troupe/persistence"
)

func TestHTTPOverTLSServesAndEndsItsStreams(t *testing.T) {
	ca := testca.New("127.0.0.1")
	s := &troupe.Settings{HTTP: troupe.HTTPSettings{TLS: &tls.Config{Certificates: []tls.Certificate{*ca.Issue()}}, Grace: patience}}
	n, stop, ended := launch(t, troupe.Options{Args: anywhere(), Settings: s}, func(n *troupe.Node) error {
		return n.Serve(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.WriteString(w, "data: first\n\n")
			_ = http.NewResponseController(w).Flush()
			<-r.Context().Done()
		}))
	})
	var streams []*http.Response
	for _, major := range []int{1, 2} {
		transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: ca.Pool()}, ForceAttemptHTTP2: major == 2}
		defer transport.CloseIdleConnections()
		request, err := http.NewRequest(http.MethodGet, "https://"+n.HTTPAddr(), nil)
		require.NoError(t, err)
		request.Header.Set("Accept", "text/event-stream") // as a browser does; the handler isn't wrapped in Stream
		response, err := transport.RoundTrip(request)
		require.NoError(t, err)
		defer response.Body.Close()
		require.Equal(t, major, response.ProtoMajor)
		streams = append(streams, response)
	}
	body, _ := get("http://" + n.HTTPAddr())
	require.NotContains(t, body, "first", "nothing is served unencrypted")
	stop()
	require.NoError(t, <-ended)
	for _, stream := range streams {
		body, _ := io.ReadAll(stream.Body) // on a busy machine, the end of the stream may miss its deadline
		require.Equal(t, "data: first\n\n", string(body))
	}
}

func TestAStreamToAClientThatDoesNotReadDoesNotDelayTheStop(t *testing.T) {
	entered := make(chan struct{})
	o := troupe.Options{Args: anywhere(), Settings: &troupe.Settings{HTTP: troupe.HTTPSettings{Grace: patience}}}
	n, stop, ended := launch(t, o, func(n *troupe.Node) error {
		return n.Serve(n.Stream(func(w http.ResponseWriter, _ *http.Request) {
			close(entered)
			for chunk := make([]byte, 1<<16); errOf(w.Write(chunk)) == nil; {
			}
		}))
	})
	conn, err := net.Dial("tcp", n.HTTPAddr())
	require.NoError(t, err)
	defer conn.Close()
	require.NoError(t, errOf(io.WriteString(conn, "GET / HTTP/1.1\r\nHost: bank\r\n\r\n")))
	<-entered
	stop()
	require.NoError(t, <-ended)
}

// alone is a discovery that forms a cluster as soon as it starts.
type alone struct{ started *bool }

func (alone) Validate() error { return nil }

func (a alone) Bootstrap(cl *cluster.Cluster) (func() string, error) {
	*a.started = true
	return func() string { return "it forms a cluster" }, cl.Join(cl.Self().Addr)
}

func TestDiscoveryStartsOnlyAfterSetupHasSucceeded(t *testing.T) {
	var started bool
	options := func() troupe.Options {
		var s troupe.Settings
		s.Cluster.Bootstrap = alone{&started}
		return troupe.Options{Args: anywhere(), Settings: &s}
	}
	require.ErrorIs(t, troupe.Run(t.Context(), "bank", options(), func(*troupe.Node) error { return errOverdrawn }), errOverdrawn)
	require.False(t, started)

	var during error
	_, stop, ended := launch(t, options(), func(n *troupe.Node) error {
		during = n.Ready()
		return nil
	})
	stop()
	require.NoError(t, <-ended)
	require.ErrorContains(t, during, "its setup hasn't finished")
}

func TestANodeFindsItsClusterThroughTheManagementPort(t *testing.T) {
	contact := ports.ForTest(t)
	var nodes []*troupe.Node
	for _, management := range []string{contact, troupe.None} {
		transport := &http.Transport{DisableKeepAlives: true}
		var s troupe.Settings
		s.Cluster.Bootstrap = bootstrap.Config{
			Discovery: bootstrap.Static{contact}, Required: 1, Transport: transport, StableMargin: 1200 * time.Millisecond,
			LookupEvery: 200 * time.Millisecond, LookupTimeout: time.Second, ProbeEvery: 250 * time.Millisecond, ProbeTimeout: 250 * time.Millisecond,
		}
		n, stop, ended := launch(t, troupe.Options{Args: anywhere("-management", management), Settings: &s}, func(n *troupe.Node) error {
			if bootstrap.Of(n.Cluster()) != nil {
				return errors.New("the search has started")
			}
			return nil
		})
		defer func() {
			stop()
			require.NoError(t, <-ended)
		}()
		nodes = append(nodes, n)
	}
	require.Equal(t, nodes[0].Cluster().State().Created, nodes[1].Cluster().State().Created)
	require.Len(t, nodes[1].Cluster().Members(), 2)
}

func TestAStopDuringSetupIsNoFailure(t *testing.T) {
	for _, result := range []error{nil, context.Canceled} {
		ctx, stop := context.WithCancel(t.Context())
		var node *troupe.Node
		require.NoError(t, troupe.Run(ctx, "bank", troupe.Options{Args: anywhere()}, func(n *troupe.Node) error {
			node = n
			stop()
			<-n.Context().Done()
			return errors.Join(n.Serve(http.NotFoundHandler()), result)
		}))
		require.False(t, node.Cluster().Up().IsOpen())
		require.Empty(t, node.HTTPAddr())
	}
}

// unreachable is a driver whose database never answers.
type unreachable struct {
	persistence.Driver
	waiting func()
}

func (unreachable) Accepts(string) bool { return true }

func (u unreachable) OpenStore(ctx context.Context, _ persistence.Location) (persistence.DurableStore, error) {
	u.waiting()
	<-ctx.Done()
	return nil, ctx.Err()
}

func TestAStopWhileTheStoreOpensIsNoFailure(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	require.NoError(t, troupe.Run(ctx, "bank", troupe.Options{Args: anywhere(), Drivers: []persistence.Driver{unreachable{waiting: stop}}}, setup))
}

func TestAPanicInSetupIsAnErrorWithItsStack(t *testing.T) {
	err := troupe.Run(t.Context(), "bank", troupe.Options{Args: anywhere()}, func(*troupe.Node) error { panic(errOverdrawn) })
	require.ErrorIs(t, err, errOverdrawn)
	require.ErrorContains(t, err, "lifecycle_test.go")
	require.Equal(t, cluster.ExitError, troupe.ExitCode(err))
}

func TestANodeThatWasNeverUpDoesNotDrain(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	s := &troupe.Settings{HTTP: troupe.HTTPSettings{Drain: time.Hour}}
	s.Cluster.JoinLater = true
	nodes, ended := make(chan *troupe.Node, 1), make(chan error, 1)
	go func() {
		ended <- troupe.Run(ctx, "bank", troupe.Options{Args: anywhere(), Settings: s}, func(n *troupe.Node) error {
			nodes <- n
			return n.Serve(http.NotFoundHandler())
		})
	}()
	n := <-nodes
	require.Eventually(t, func() bool { return n.HTTPAddr() != "" }, patience, time.Millisecond)
	stop()
	require.NoError(t, <-ended)
}
