package service_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

// unavailableWarning is a line of the log about requests that have failed with the status 503.
type unavailableWarning struct {
	Route, Error string
	Count        int
}

// serveWithWarnings starts a node with one handler. The function that it returns lists the node's
// warnings about the status 503.
func serveWithWarnings(t *testing.T, handler http.Handler) (*troupetest.Node, func() []unavailableWarning) {
	var log logLines
	var cfg troupetest.Config
	cfg.Settings.System.Logger = new(zerolog.New(&log).Level(zerolog.WarnLevel))
	cfg.Settings.HTTP.RequestsMax = 2
	node := troupetest.Start(t, func(n *troupe.Node) error { return n.Serve(handler) }, cfg)
	return node, func() (all []unavailableWarning) {
		synctest.Wait()
		for line := range strings.Lines(log.String()) {
			if strings.Contains(line, "status 503") {
				var warning unavailableWarning
				require.NoError(t, json.Unmarshal([]byte(line), &warning))
				all = append(all, warning)
			}
		}
		return all
	}
}

func failWith(err error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) { troupe.Statuses{}.Respond(w, r, nil, err) }
}

func TestEachUnavailableResponseIsCountedInOneWarning(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mux := http.NewServeMux()
		mux.Handle("GET /carts/{id}", failWith(actor.ErrTimeout))
		mux.HandleFunc("POST /carts/{id}", func(w http.ResponseWriter, r *http.Request) {
			failWith(map[string]error{"a": actor.ErrTimeout, "b": persistence.ErrUnavailable}[r.PathValue("id")])(w, r)
		})
		node, warnings := serveWithWarnings(t, mux)
		for i := range 100 {
			node.Request("GET", fmt.Sprint("/carts/", i), "")
		}
		node.Request("POST", "/carts/a", "")
		node.Request("POST", "/carts/b", "")
		timeout := actor.ErrTimeout.Error()
		want := []unavailableWarning{{"GET /carts/{id}", timeout, 1}, {"POST /carts/{id}", timeout, 1}, {"POST /carts/{id}", persistence.ErrUnavailable.Error(), 1}}
		require.Equal(t, want, warnings())

		time.Sleep(30 * time.Second)
		want = append(want, unavailableWarning{"GET /carts/{id}", timeout, 99})
		require.Equal(t, want, warnings(), "the count appears although no further request fails")

		for range 5 {
			node.Request("GET", "/carts/1", "")
		}
		require.NoError(t, node.Stop(t.Context()))
		require.Equal(t, append(want, unavailableWarning{"GET /carts/{id}", timeout, 5}), warnings(), "a stop loses no count")
	})
}

func TestAFullPortIsLoggedWithTheRoute(t *testing.T) {
	wait := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
	mux := http.NewServeMux()
	mux.Handle("GET /polls/{id}", wait)
	for route, handler := range map[string]http.Handler{"GET /polls/{id}": mux, "GET /polls/...": wait} {
		synctest.Test(t, func(t *testing.T) {
			node, warnings := serveWithWarnings(t, handler)
			ctx, leave := context.WithCancel(t.Context())
			defer leave()
			go troupetest.Request(ctx, node.Node, "GET", "/polls/1", "")
			synctest.Wait()
			require.Equal(t, http.StatusServiceUnavailable, node.Request("GET", "/polls/1", "").Status)
			require.Equal(t, []unavailableWarning{{route, "the HTTP port is at its limit for requests", 1}}, warnings())
		})
	}
}

func TestClientsCannotFloodTheLogWithRoutes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node, warnings := serveWithWarnings(t, failWith(actor.ErrOverloaded))
		for i := range 1000 {
			node.Request("GET", fmt.Sprint("/", i), "")
		}
		time.Sleep(30 * time.Second)
		require.Len(t, warnings(), 102)
		require.Equal(t, unavailableWarning{"other routes", actor.ErrOverloaded.Error(), 899}, warnings()[101])
	})
}

func TestProbesAndTheStreamsOfAStoppingNodeCauseNoWarning(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mux := http.NewServeMux()
		mux.Handle("GET /ready", failWith(persistence.ErrUnavailable))
		mux.HandleFunc("GET /events", func(w http.ResponseWriter, r *http.Request) {
			<-r.Context().Done()
			failWith(r.Context().Err())(w, r)
		})
		node, warnings := serveWithWarnings(t, mux)
		require.Equal(t, http.StatusServiceUnavailable, node.Request("GET", "/ready", "").Status)
		status := make(chan int, 1)
		go func() { status <- node.WithHeader("Accept", "text/event-stream").Request("GET", "/events", "").Status }()
		synctest.Wait()
		require.NoError(t, node.Stop(t.Context()))
		require.Equal(t, http.StatusServiceUnavailable, <-status)
		require.Empty(t, warnings())
	})
}
