package httpapi_test

import (
	"bufio"
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/httpapi"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

// smallAmounts is a view that shows only the amount, and only while it is small.
var smallAmounts = httpapi.View(func(_ *http.Request, f PublicFund) (int, error) {
	if f.Cents > 100 {
		return 0, httpapi.ErrForbidden
	}
	return f.Cents, nil
})

func TestAStateRouteShowsOnlyWhatInspectReturns(t *testing.T) {
	node, _ := start(t, func(c *charity, api *httpapi.API) {
		httpapi.State(api, "GET /amounts/{rest...}", c.reader, smallAmounts, httpapi.ShowInitial())
	})
	requireProblem(t, node.Request("GET", "/funds/a", ""), 404, "not found")
	requireProblem(t, node.Request("GET", "/funds/%00/live", ""), 400, "id is invalid")
	require.Equal(t, "200 0", node.Request("GET", "/amounts/a", "").String())
	require.Equal(t, "200 true", node.Request("PUT", "/funds/a/pin", `{"pin":"1234"}`).String())
	node.Request("POST", "/funds/a", `{"cents":5}`)
	require.Equal(t, `200 {"cents":5,"donor":""}`, node.Request("GET", "/funds/a", "").String())
	require.Equal(t, "200 5", node.Request("GET", "/amounts/a", "").String())
	require.NotContains(t, node.Request("GET", "/openapi.json", "").Body, "\"PIN\"")
	require.Equal(t, "204", node.Request("DELETE", "/funds/a", "").String())
	requireProblem(t, node.Request("GET", "/funds/a", ""), 404, "not found")
}

func TestALiveRouteSendsVisibleChangesUntilItsViewFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node, _ := start(t, func(c *charity, api *httpapi.API) { httpapi.Live(api, "GET /amounts/{id}", c.reader, smallAmounts) })
		events := make(chan string)
		go func() { events <- node.Request("GET", "/amounts/a", "").Body }()
		for _, step := range [][3]string{{"POST", "", `{"cents":5}`}, {"PUT", "/pin", `{"pin":"1"}`}, {"POST", "", `{"cents":500}`}} {
			time.Sleep(6 * time.Second)
			require.Equal(t, 200, node.Request(step[0], "/funds/a"+step[1], step[2]).Status)
		}
		require.Regexp(t, `^id: 0\ndata: 0\n\nid: 1\ndata: 5\n\n: keep-alive\n\nevent: problem\ndata: \{.*"status":403.*\}$`, <-events)
		requireProblem(t, node.Request("GET", "/amounts/a", ""), 403, "allowed")
		require.Equal(t, "200", node.Request("HEAD", "/funds/a/live", "").String())
	})
}

func TestAStoppingNodeEndsItsStreams(t *testing.T) {
	node, _ := start(t, nil)
	server := httptest.NewServer(node.Handler())
	defer server.Close() // waits for the handlers, including that of the client that leaves
	open := func() (*bufio.Reader, io.Closer) {
		response, err := server.Client().Get(server.URL + "/funds/a/live")
		require.NoError(t, err)
		require.Equal(t, "text/event-stream", response.Header.Get("Content-Type"))
		return bufio.NewReader(response.Body), response.Body
	}
	_, leaving := open()
	require.NoError(t, leaving.Close())
	events, body := open()
	defer body.Close()
	require.NoError(t, node.Stop(context.Background()))
	all, err := io.ReadAll(events)
	require.NoError(t, err)
	require.Regexp(t, `(?s)^id: 0\ndata: \{"cents":0,"donor":""\}\n\n.*event: problem\n.*"status":503.*"retryable":true`, string(all))
}

func TestALiveRouteFailsBehindMiddlewareThatCannotFlush(t *testing.T) {
	node, _ := start(t, nil)
	w := httptest.NewRecorder()
	node.Handler().ServeHTTP(struct{ http.ResponseWriter }{w}, httptest.NewRequest("GET", "/funds/a/live", nil))
	require.Equal(t, http.StatusInternalServerError, w.Code)
}

// lazyFunds is a behaviour whose state S, a pointer or an interface, is nil before the first event.
type lazyFunds[S any] struct{ persistence.Effects[S, Fund] }

func (b lazyFunds[S]) Decide(_ S, c FundCommand) persistence.Effect[S, Fund] {
	return persistence.Reply(b.Persist(Fund{Cents: 5, PIN: "1234"}), c.(Dissolve), true)
}

func (lazyFunds[S]) Evolve(_ S, f Fund) S { return any(&f).(S) }

func TestInspectAppliesToPointerAndInterfaceStates(t *testing.T) {
	t.Run("pointer", testLazyState[*Fund])
	t.Run("interface", testLazyState[any])
}

func testLazyState[S any](t *testing.T) {
	node := troupetest.Start(t, func(n *troupe.Node) error {
		new(charity).startFunds(n) // registers the types
		funds := troupe.Must(troupe.EventSourced(n, "lazy", lazyFunds[S]{}))
		return httpapi.Serve(n, config, func(api *httpapi.API) {
			httpapi.Command[Dissolve](api, "POST /{id}", funds)
			httpapi.State(api, "GET /{id}", troupe.Must(troupe.NewReader[S, Fund](n, funds)), smallAmounts, httpapi.ShowInitial())
		})
	})
	require.Equal(t, "200 0", node.Request("GET", "/a", "").String())
	require.Equal(t, "200 true", node.Request("POST", "/a", "").String())
	require.Equal(t, "200 5", node.Request("GET", "/a", "").String())
}
