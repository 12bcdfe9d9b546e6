package management_test

import (
	"context"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/management"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/testkit/simtest"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

type (
	// click counts a click, and answers with the total.
	click   struct{ actor.Returns[int] }
	clicked struct{}
	clicks  struct {
		persistence.Effects[int, clicked]
	}
)

func (c clicks) Decide(total int, m click) persistence.Effect[int, clicked] {
	return persistence.Reply(c.Persist(clicked{}), m, total+1)
}

func (clicks) Evolve(total int, _ clicked) int { return total + 1 }

// simulated starts a service with management routes on the nodes a and b. The returned function sends
// a request to a. ready is a readiness check, and may be nil.
func simulated(w *simtest.World, ready func(context.Context, *actor.System) error) func(method, target string) troupetest.Response {
	service := troupetest.Simulate(w, func(n *troupe.Node) error {
		require.NoError(w.T(), n.Register(troupe.Named[click]("test.Click"), troupe.Named[clicked]("test.Clicked")))
		_, err := troupe.EventSourced(n, "clicks", clicks{})
		require.NoError(w.T(), err)
		cfg := management.Config{Token: token, Writes: true, Journal: n.Backend().Store, Metrics: func() []management.Metric { return nil }}
		if ready != nil {
			cfg.Ready = []management.Check{{Name: "own", Run: func(ctx context.Context) error { return ready(ctx, n.System()) }}}
		}
		handler, err := management.Handler(n.Cluster(), cfg)
		require.NoError(w.T(), err)
		return n.Serve(handler)
	})
	a := service.Add("a")
	w.Until("the nodes are up", time.Minute, w.AllUp(a, service.Add("b")))
	w.Run(5 * time.Minute) // a real deadline only fails once the virtual clock is ahead of the real one
	operator := service.WithHeader("Authorization", "Bearer "+token)
	return func(method, target string) troupetest.Response {
		return operator.Request(a, method, "http://127.0.0.1"+target, "")
	}
}

func TestRoutesAnswerInTheSimulator(t *testing.T) {
	simtest.Run(t, 2, func(w *simtest.World) {
		request := simulated(w, nil)
		for _, c := range []struct{ method, target, want string }{
			{"GET", "/alive", "OK"},
			{"GET", "/ready", "OK"},
			{"GET", "/metrics", "troupe_"},
			{"PUT", "/api/v1/entities/clicks/ada?type=test.Click", `"answer":1`},
			{"GET", "/api/v1/entities/clicks/ada?include=host,state,history", "test.Clicked"},
			{"GET", "/api/v1/persistence/clicks%2Fada", "test.Clicked"},
			{"GET", "/api/v1/shards/clicks", `"active":true`},
			{"GET", "/api/v1/projections", `"unasked":[]`},
			{"GET", "/api/v1/busiest?node=b:2551", "b:2551"},
			{"GET", "/api/v1/actors/user", `"path":"/user"`},
			{"PUT", "/api/v1/shards/clicks?operation=Drain", "Drained"},
		} {
			got := request(c.method, c.target)
			require.Equal(w.T(), http.StatusOK, got.Status, "%s: %v", c.target, got)
			require.Contains(w.T(), got.Body, c.want, c.target)
		}
	})
}

// Some of these routes pass measurements of the real process between the nodes, so the seed runs only
// once instead of being checked for repeatability.
func TestNoRouteHangsASimulation(t *testing.T) {
	require.NoError(t, simtest.Measure(1, func(w *simtest.World) {
		request := simulated(w, nil)
		for _, r := range management.Routes() {
			if strings.HasSuffix(r.Path, "/") {
				r.Path += "clicks"
			}
			for _, query := range []string{"", "?node=b:2551"} {
				got := request(r.Method, r.Path+query)
				if r.Path == "/cluster/domain-events" || r.Path == "/api/v1/log/live" || strings.Contains(r.Path, "/profiles/") {
					require.Equal(w.T(), http.StatusNotImplemented, got.Status, "%v: %v", r, got)
				} else {
					require.NotContains(w.T(), []int{0, 500, 502, 503, 504}, got.Status, "%v: %v", r, got)
				}
			}
		}
	}))
}

func TestAHealthCheckTimesOutOnTheSimulatedClock(t *testing.T) {
	simtest.Run(t, 2, func(w *simtest.World) {
		request := simulated(w, func(ctx context.Context, sys *actor.System) error { return sys.Wait(ctx, &actor.Latch{}) })
		began := w.Elapsed()
		got := request("GET", "/ready")
		require.Equal(w.T(), http.StatusInternalServerError, got.Status)
		require.Contains(w.T(), got.Body, "own")
		require.GreaterOrEqual(w.T(), w.Elapsed()-began, time.Second)
	})
}
