package service_test

import (
	"context"
	"errors"
	"io"
	"log"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/internal/testing/logbuffer"
)

// embedded is a service with its own logger and server.
type embedded struct {
	*troupe.Node
	locators *troupe.Entities[Where]
	log      logbuffer.Buffer
	url      string
	served   chan error
}

func embed(t *testing.T, h troupe.HTTPSettings) *embedded {
	e, s := &embedded{served: make(chan error, 1)}, &troupe.Settings{HTTP: h}
	s.System.Logger = slog.New(slog.NewTextHandler(&e.log, nil))
	s.System.Shutdown = map[actor.Phase]actor.PhaseConfig{actor.PhaseServiceStop: {Timeout: patience}}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel() // doesn't stop a node that has started
	var err error
	e.Node, err = troupe.Start(ctx, "bank", troupe.Options{Settings: s, Args: anywhere("-log", "warn")}, func(n *troupe.Node) (err error) {
		if err := n.Register(namedWhere()); err != nil {
			return err
		}
		e.locators, err = troupe.Sharded(n, "locator", func(*troupe.Entity) actor.Receiver[Where] { return locator{} })
		return err
	})
	require.NoError(t, err)
	t.Cleanup(func() { _ = e.Stop(context.Background()) }) // the tests check the result
	return e
}

// serve starts the service's server, and waits until the node is ready.
func (e *embedded) serve(t *testing.T, handler http.Handler) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	server := &http.Server{Handler: handler}
	require.NoError(t, e.Adopt(server))
	e.url = "http://" + listener.Addr().String()
	go func() { e.served <- server.Serve(listener) }()
	require.Eventually(t, func() bool { return e.Ready() == nil }, patience, time.Millisecond)
}

func TestAnAdoptedServerEndsBeforeShardsMove(t *testing.T) {
	for cause, stop := range map[string]func(n *troupe.Node){
		"the program":     func(n *troupe.Node) { _ = n.Stop(context.Background()) }, // a later call of Stop returns the same result
		"the node itself": func(n *troupe.Node) { n.System().BeginStop("a reason of its own") },
	} {
		t.Run(cause, func(t *testing.T) {
			e, entered := embed(t, troupe.HTTPSettings{Grace: patience}), make(chan struct{})
			mux := http.NewServeMux()
			mux.HandleFunc("/stream", e.Stream(func(w http.ResponseWriter, r *http.Request) {
				entered <- struct{}{}
				<-r.Context().Done()
			}))
			mux.HandleFunc("/slow", func(w http.ResponseWriter, r *http.Request) {
				entered <- struct{}{}
				if err := <-e.served; !errors.Is(err, http.ErrServerClosed) || !errors.Is(e.Ready(), cluster.ErrNotReady) {
					t.Errorf("the server has ended with %v, and the node's readiness is %v", err, e.Ready())
				}
				where, err := actor.Ask(r.Context(), e.locators.Ref("x"), Where{})
				troupe.Statuses{}.Respond(w, r, where, err)
			})
			e.serve(t, mux)
			bodies := make(chan string, 2)
			for _, path := range []string{"/stream", "/slow"} {
				go func() {
					body, _ := get(e.url + path)
					bodies <- body
				}()
				<-entered
			}
			stop(e.Node)
			<-e.Context().Done()
			require.NoError(t, e.Stop(t.Context()))
			require.ElementsMatch(t, []string{"", `"` + e.Cluster().Self().Addr + "\"\n"}, []string{<-bodies, <-bodies})
			require.ErrorIs(t, e.Adopt(&http.Server{}), cluster.ErrNotReady)
		})
	}
}

func TestAnAdoptedServerLogsLimitsAndReportsLikeTheNodesOwn(t *testing.T) {
	e, entered := embed(t, troupe.HTTPSettings{RequestsMax: 1, Grace: time.Millisecond}), make(chan struct{})
	mux := http.NewServeMux()
	mux.HandleFunc("/health", func(w http.ResponseWriter, r *http.Request) { troupe.Statuses{}.Respond(w, r, nil, errOverdrawn) })
	mux.HandleFunc("/alive", func(http.ResponseWriter, *http.Request) { panic("a bug in a handler") })
	mux.HandleFunc("/stuck", func(_ http.ResponseWriter, r *http.Request) {
		close(entered)
		<-r.Context().Done()
	})
	e.serve(t, mux)
	failed := make(chan error)
	go func() { failed <- errOf(get(e.url + "/stuck")) }()
	<-entered

	body, err := get(e.url + "/other")
	require.NoError(t, err)
	require.Contains(t, body, "overloaded")
	require.NoError(t, errOf(get(e.url+"/health")))
	require.Contains(t, e.log.String(), "error=overdrawn")
	require.Error(t, errOf(get(e.url+"/alive")))
	require.Contains(t, e.log.String(), "a bug in a handler")

	require.ErrorContains(t, e.Stop(t.Context()), "were cut off")
	require.Error(t, <-failed)
}

func TestARouteToTheNodesHandlerCountsARequestOnce(t *testing.T) {
	s := &troupe.Settings{HTTP: troupe.HTTPSettings{RequestsMax: 1}}
	n, err := troupe.Start(t.Context(), "bank", troupe.Options{Settings: s, Args: anywhere("-http", "none")}, func(n *troupe.Node) error {
		return n.Serve(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "served") }))
	})
	require.NoError(t, err)
	server, response := &http.Server{Handler: n.Handler()}, httptest.NewRecorder()
	require.NoError(t, n.Adopt(server))
	server.Handler.ServeHTTP(response, httptest.NewRequest(http.MethodGet, "/", nil))
	require.NoError(t, n.Stop(t.Context()))
	require.Equal(t, "served", response.Body.String())
}

func TestAFailedRequestWithoutANodeIsLoggedToTheDefaultLogger(t *testing.T) {
	var lines logbuffer.Buffer
	defer log.SetOutput(log.Writer())
	log.SetOutput(&lines) // slog's default logger writes there
	for _, err := range []error{errOverdrawn, actor.ErrOverloaded} {
		troupe.Statuses{}.Respond(httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "/", nil), nil, err)
	}
	require.Contains(t, lines.String(), "error=overdrawn")
	require.NotContains(t, lines.String(), "status=503")
}

func TestStartSaysWhyNoNodeRuns(t *testing.T) {
	o := troupe.Options{Args: anywhere()}
	require.ErrorIs(t, errOf(troupe.Start(t.Context(), "bank", o, func(*troupe.Node) error { return errOverdrawn })), errOverdrawn)
	require.ErrorContains(t, errOf(troupe.Start(t.Context(), "bank", o, nil)), "needs a setup function")
	require.ErrorContains(t, errOf(troupe.Start(t.Context(), "bank", troupe.Options{Args: anywhere("-backup", t.TempDir())}, setup)), "to Run")

	ctx, cancel := context.WithCancelCause(t.Context())
	var node *troupe.Node
	_, err := troupe.Start(ctx, "bank", o, func(n *troupe.Node) error {
		node = n
		cancel(errOverdrawn)
		<-n.Context().Done()
		return nil
	})
	require.ErrorIs(t, err, errOverdrawn)
	require.True(t, node.System().Stopped().IsOpen())
}

func TestStopSaysWhyANodeHasEndedByItself(t *testing.T) {
	fail := make(chan struct{})
	n, err := troupe.Start(t.Context(), "bank", troupe.Options{Args: anywhere("-log", "fatal")}, func(n *troupe.Node) error {
		return n.OnUp(func(context.Context) error { <-fail; return errOverdrawn })
	})
	require.NoError(t, err)
	close(fail)
	<-n.Context().Done()
	require.ErrorIs(t, n.Stop(t.Context()), errOverdrawn)
}

func TestTheEndOfItsContextEndsOnlyTheCallOfStop(t *testing.T) {
	e, release := embed(t, troupe.HTTPSettings{}), make(chan struct{})
	require.NoError(t, e.System().OnStop(actor.PhaseServiceStop, "wait", func(context.Context) error { <-release; return nil }))
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	require.ErrorContains(t, e.Stop(ctx), "is still stopping")
	close(release)
	require.NoError(t, e.Stop(t.Context()))
}
