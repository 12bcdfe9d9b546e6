package httpapi_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/httpapi"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

// requireReconnect checks that got is a response after which a browser reconnects, and that it
// reports a temporary failure.
func requireReconnect(t *testing.T, got troupetest.Response) {
	t.Helper()
	require.Equal(t, http.StatusOK, got.Status, got.Body)
	require.Equal(t, "text/event-stream", got.Header.Get("Content-Type"))
	require.Equal(t, "no-store", got.Header.Get("Cache-Control"))
	require.Regexp(t, `^event: problem\ndata: \{.*"status":503.*"retryable":true\}$`, got.Body)
}

func TestALiveRouteSendsATemporaryFailureAsAnEvent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node, _ := start(t, func(c *charity, api *httpapi.API) {
			httpapi.Live(api, "GET /check/{id}", c.reader, httpapi.Authorize(func(*http.Request) error { return actor.ErrTimeout }))
			httpapi.Live(api, "GET /view/{id}", c.reader, httpapi.View(func(*http.Request, PublicFund) (int, error) { return 0, actor.ErrOverloaded }))
			httpapi.Live(api, "GET /private/{id}", c.reader, httpapi.Set("User", userOf))
		})
		requireReconnect(t, node.Request("GET", "/check/a", ""))
		requireReconnect(t, node.Request("GET", "/view/a", ""))
		// A browser should give up if reconnecting can't help, and a HEAD has no body for an event.
		requireProblem(t, node.Request("GET", "/private/a", ""), 401, "credentials")
		require.Equal(t, 503, node.Request("HEAD", "/check/a", "").Status)
	})
}

func TestALiveRouteAnswersBeforeAProxyTimesOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node, _ := start(t, func(c *charity, api *httpapi.API) {
			httpapi.Live(api, "GET /slow/{id}", c.reader, httpapi.View(func(*http.Request, PublicFund) (int, error) {
				time.Sleep(20 * time.Second)
				return 0, httpapi.ErrForbidden
			}))
		})
		got := node.Request("GET", "/slow/a", "")
		require.Equal(t, "text/event-stream", got.Header.Get("Content-Type"))
		require.Regexp(t, `^200 : keep-alive\n\nevent: problem\ndata: \{.*"status":403.*\}$`, got.String())
		require.Equal(t, 403, node.Request("HEAD", "/slow/a", "").Status)
	})
}

func TestAStreamThatMiddlewareCancelsIsRetryable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node, _ := start(t, nil)
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Second, cancel)
		got := troupetest.Request(ctx, node.Node, "GET", "/funds/a/live", "")
		require.Regexp(t, `event: problem\ndata: \{.*"status":503.*"retryable":true\}$`, got.Body)
	})
}

func TestAFullPortLetsABrowserReconnect(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := troupetest.Start(t, func(n *troupe.Node) error {
			n.Settings().HTTP.RequestsMax = 1
			c := new(charity)
			c.startFunds(n)
			return httpapi.Serve(n, config, c.routes)
		})
		ctx, leave := context.WithCancel(t.Context())
		defer leave()
		go troupetest.Request(ctx, node.Node, "GET", "/funds/a/live", "")
		synctest.Wait()
		requireReconnect(t, node.Request("GET", "/funds/a/live", ""))
		requireReconnect(t, node.WithHeader("Accept", "text/event-stream").Request("GET", "/funds/a/live", ""))
	})
}

var untilDissolved = httpapi.Until(func(s troupe.State[Fund]) bool { return s.Deleted || s.Value.PIN == "closed" })

func TestALiveRouteEndsAfterAFinalState(t *testing.T) {
	const end = "event: end\nid: end\ndata: {}"
	synctest.Test(t, func(t *testing.T) {
		node, _ := start(t, func(c *charity, api *httpapi.API) {
			httpapi.Live(api, "GET /amounts/{id}", c.reader, smallAmounts, untilDissolved, httpapi.Set("User", userOf))
		})
		ada := node.WithHeader("User", "ada")
		events := make(chan string)
		go func() { events <- ada.Request("GET", "/amounts/a", "").Body }()
		// The second change is invisible to the client, but still ends the stream.
		for _, step := range [][3]string{{"POST", "", `{"cents":5}`}, {"PUT", "/pin", `{"pin":"closed"}`}} {
			time.Sleep(3 * time.Second)
			require.Equal(t, 200, node.Request(step[0], "/funds/a"+step[1], step[2]).Status)
		}
		require.Equal(t, "id: 0\ndata: 0\n\nid: 1\ndata: 5\n\n"+end, <-events)

		// A client that has missed the end receives the final state first.
		require.Equal(t, "200 id: 2\ndata: 5\n\n"+end, ada.WithHeader("Last-Event-ID", "2").Request("GET", "/amounts/a", "").String())
		require.Equal(t, "204", ada.WithHeader("Last-Event-ID", "end").Request("GET", "/amounts/a", "").String())
		requireProblem(t, node.WithHeader("Last-Event-ID", "end").Request("GET", "/amounts/a", ""), 401, "credentials")

		require.Equal(t, "204", node.Request("DELETE", "/funds/a", "").String())
		require.Contains(t, ada.Request("GET", "/amounts/a", "").Body, "data: 0\n\n"+end)
		require.NotEmpty(t, lookUp(t, node.Request("GET", "/openapi.json", "").Body, "paths", "/amounts/{id}", "get", "responses", "204"))
	})
}

func TestAFullPortIsLoggedWithTheRouteButAStopIsNot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		warnings := warningsOf(t, func(n *troupe.Node) error {
			n.Settings().HTTP.RequestsMax = 1
			c, mux := new(charity), http.NewServeMux()
			c.startFunds(n)
			troupe.MustSucceed(httpapi.Mount(n, mux, config, c.routes))
			return n.Serve(http.NewCrossOriginProtection().Handler(mux))
		}, func(node *troupetest.Node) {
			go node.Request("GET", "/funds/a/live", "") // remains open until the node stops
			synctest.Wait()
			requireReconnect(t, node.WithHeader("Accept", "text/event-stream").Request("GET", "/funds/b/live", ""))
		})
		require.Equal(t, 1, strings.Count(warnings, "\n"), warnings)
		require.Contains(t, warnings, `"route":"GET /funds/{id}/live","count":1,"error":"the HTTP port is at its limit for streams"`)
	})
}

// deadlineRecorder is a client that records how much is written under each write deadline.
type deadlineRecorder struct {
	*httptest.ResponseRecorder
	beforeWrite func()

	mu      sync.Mutex
	written []int // bytes written after each call of SetWriteDeadline
}

func (c *deadlineRecorder) SetWriteDeadline(time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.written = append(c.written, 0)
	return nil
}

func (c *deadlineRecorder) Write(data []byte) (int, error) {
	c.beforeWrite()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.written[len(c.written)-1] += len(data)
	return len(data), nil
}

// A slow client must receive a large state however long that takes, but must not delay a stop.
func TestALargeStateGetsMoreTimeWithEachPartUnlessTheNodeStops(t *testing.T) {
	const bytes, part = 1 << 20, 64 << 10
	mostUnderOneDeadline := func(beforeWrite func(*troupetest.Node)) (most int) {
		synctest.Test(t, func(t *testing.T) {
			node, _ := start(t, func(c *charity, api *httpapi.API) {
				large := httpapi.SharedView(func(PublicFund) (string, error) { return strings.Repeat("x", bytes), nil })
				httpapi.Live(api, "GET /large/{id}", c.reader, large, httpapi.Until(func(troupe.State[Fund]) bool { return true }))
			})
			client := &deadlineRecorder{ResponseRecorder: httptest.NewRecorder(), beforeWrite: sync.OnceFunc(func() { beforeWrite(node) })}
			node.Handler().ServeHTTP(client, httptest.NewRequest("GET", "/large/a", nil))
			most = slices.Max(client.written)
		})
		return most
	}
	require.Equal(t, part, mostUnderOneDeadline(func(*troupetest.Node) {}))
	require.Greater(t, mostUnderOneDeadline(func(node *troupetest.Node) {
		node.System().BeginStop("test")
		synctest.Wait()
	}), bytes-part)
}
