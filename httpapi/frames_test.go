package httpapi_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/httpapi"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

// donateCents donates to the fund "a".
func donateCents(t *testing.T, node *troupetest.Node, cents int) {
	t.Helper()
	require.Equal(t, 200, node.Request("POST", "/funds/a", fmt.Sprintf(`{"cents":%d}`, cents)).Status)
}

// openStreams opens count streams, and checks their first events.
func openStreams(t *testing.T, node *troupetest.Node, target string, count int, first string) (streams []*troupetest.EventStream) {
	t.Helper()
	for range count {
		streams = append(streams, node.Events(target))
	}
	requireNextData(t, streams, first)
	return streams
}

func requireNextData(t *testing.T, streams []*troupetest.EventStream, data string) {
	t.Helper()
	for _, s := range streams {
		require.Equal(t, data, s.Next().Data)
	}
}

// centsAfter returns a SharedView that calls before, and then shows the amount.
func centsAfter(before func(cents int)) httpapi.Option {
	return httpapi.SharedView(func(f PublicFund) (int, error) {
		before(f.Cents)
		return f.Cents, nil
	})
}

func TestTheViewersOfARouteAndEntityShareEachRendering(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var views, untils atomic.Int64
		counted := httpapi.Until(func(s troupe.State[Fund]) bool { return untils.Add(1) > 0 && s.Deleted && s.ID == "a" })
		node, _ := start(t, func(c *charity, api *httpapi.API) {
			httpapi.Live(api, "GET /shared/{id}", c.reader, centsAfter(func(int) { views.Add(1) }))
			httpapi.Live(api, "GET /plain/{id}", c.reader, counted)
		})
		shared, plain := openStreams(t, node, "/shared/a", 20, "0"), openStreams(t, node, "/plain/a", 20, `{"cents":0,"donor":""}`)
		untils.Store(0) // the plain route has rendered the first state again for each new viewer
		donateCents(t, node, 5)
		requireNextData(t, shared, "5")
		requireNextData(t, plain, `{"cents":5,"donor":""}`)
		openStreams(t, node, "/shared/a", 1, "5")
		require.Equal(t, []int64{2, 1}, []int64{views.Load(), untils.Load()})
		openStreams(t, node, "/shared/b", 1, "0")

		node.Request("DELETE", "/funds/a", "")
		for _, s := range plain {
			rest := s.Rest()
			require.Len(t, rest, 2)
			require.Equal(t, []string{`{"cents":0,"donor":""}`, "end"}, []string{rest[0].Data, rest[1].Type})
		}
	})
}

func TestEachViewerOfASharedViewIsAuthorizedAndBeginsWithACurrentRendering(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		node, _ := start(t, func(c *charity, api *httpapi.API) {
			httpapi.Live(api, "GET /shared/{id}", c.reader, httpapi.Set("User", userOf), httpapi.SharedView(func(f PublicFund) ([]int, error) {
				return []int{f.Cents, int(time.Since(began).Hours())}, nil
			}))
		})
		ada := node.WithHeader("User", "ada")
		require.Equal(t, "[0,0]", ada.Events("/shared/a").Next().Data)
		requireProblem(t, node.Request("GET", "/shared/a", ""), 401, "credentials")
		donateCents(t, node, 5)
		require.Equal(t, "[5,0]", ada.Events("/shared/a").Next().Data, "the search for changes hasn't run yet")
		time.Sleep(time.Hour)
		require.Equal(t, "[5,1]", ada.Events("/shared/a").Next().Data)
	})
}

func TestARouteWithoutAViewRendersTheStateAgainForNewViewers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var untils atomic.Int64
		closesAt := time.Now().Add(time.Hour)
		node, _ := start(t, func(c *charity, api *httpapi.API) {
			httpapi.Live(api, "GET /plain/{id}", c.reader, httpapi.Until(func(troupe.State[Fund]) bool {
				untils.Add(1)
				defer time.Sleep(10 * time.Millisecond)
				return time.Now().After(closesAt)
			}))
		})
		time.Sleep(time.Until(closesAt) - 100*time.Millisecond)
		node.Events("/plain/a").Next()
		time.Sleep(200 * time.Millisecond)

		var viewers sync.WaitGroup
		for range 100 {
			viewers.Go(func() {
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				response := httptest.NewRecorder()
				node.Handler().ServeHTTP(response, httptest.NewRequestWithContext(ctx, "GET", "/plain/a", nil))
				assert.Contains(t, response.Body.String(), "event: end")
			})
		}
		viewers.Wait()
		require.LessOrEqual(t, untils.Load(), int64(3), "viewers that arrive together share a rendering")
	})
}

func TestTheErrorOfAStopNamesTheRouteWhoseFunctionBlocks(t *testing.T) {
	for name, option := range map[string]func(block func()) httpapi.Option{
		"SharedView": func(block func()) httpapi.Option { return centsAfter(func(int) { block() }) },
		"Until": func(block func()) httpapi.Option {
			return httpapi.Until(func(troupe.State[Fund]) bool { block(); return false })
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				release := make(chan struct{})
				defer close(release)
				node, _ := start(t, func(c *charity, api *httpapi.API) {
					httpapi.Live(api, "GET /blocked/{id}", c.reader, option(func() { <-release }))
					httpapi.Live(api, "GET /healthy/{id}", c.reader, option(func() {}))
				})
				node.Events("/healthy/a").Next()
				go node.Handler().ServeHTTP(httptest.NewRecorder(), httptest.NewRequest("GET", "/blocked/a", nil))
				synctest.Wait()
				err := node.Stop(t.Context())
				require.ErrorIs(t, err, actor.ErrTimeout)
				require.Regexp(t, name+".* in the route GET /blocked/{id}", err.Error())
				require.NotRegexp(t, "healthy|actor.Go", err.Error())
			})
		})
	}
}

func TestASharedViewWorksOnRoutesWithoutAStream(t *testing.T) {
	node, _ := start(t, func(c *charity, api *httpapi.API) {
		httpapi.State(api, "GET /cents/{id}", c.reader, centsAfter(func(int) {}))
		httpapi.Command[Donate](api, "POST /text/{id}", c.funds, httpapi.SharedView(func(cents int) (string, error) { return fmt.Sprint(cents, " ct"), nil }))
	})
	require.Equal(t, `200 "5 ct"`, node.Request("POST", "/text/a", `{"cents":5}`).String())
	require.Equal(t, "200 5", node.Request("GET", "/cents/a", "").String())
	document := node.Request("GET", "/openapi.json", "").Body
	require.Equal(t, `"integer"`, lookUp(t, document, "paths", "/cents/{id}", "get", "responses", "200", "content", "application/json", "schema", "type"))

	for mistake, option := range map[string]httpapi.Option{
		"the function of SharedView is nil":         httpapi.SharedView[Fund, int](nil),
		"the SharedView takes a httpapi_test.Fund,": httpapi.SharedView(func(f Fund) (string, error) { return f.PIN, nil }),
	} {
		_, err := httpapi.Describe(config, func(api *httpapi.API) { httpapi.Live(api, "GET /{id}", new(charity).reader, option) })()
		require.ErrorContains(t, err, mistake)
	}
}

func TestAFailureOfASharedViewEndsItsStreamsButIsNotKept(t *testing.T) {
	for name, c := range map[string]struct {
		fail   func() error
		status string
	}{
		"error":  {func() error { return httpapi.ErrForbidden }, `"status":403`},
		"panic":  {func() error { panic("broken") }, `"status":500`},
		"Goexit": {func() error { runtime.Goexit(); return nil }, `"status":500`},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var calls atomic.Int64
				node, _ := start(t, func(charity *charity, api *httpapi.API) {
					httpapi.Live(api, "GET /shared/{id}", charity.reader, httpapi.SharedView(func(f PublicFund) (_ int, err error) {
						if calls.Add(1) == 2 {
							err = c.fail()
						}
						return f.Cents, err
					}))
				})
				go node.Handler().ServeHTTP(stuckClient{httptest.NewRecorder(), t}, httptest.NewRequestWithContext(t.Context(), "GET", "/shared/a", nil))
				synctest.Wait()
				streams := openStreams(t, node, "/shared/a", 3, "0")
				donateCents(t, node, 5)
				for _, s := range streams {
					require.Contains(t, s.Next().Data, c.status)
				}
				openStreams(t, node, "/shared/a", 1, "5")
			})
		})
	}
}

// stuckClient is a client that never reads.
type stuckClient struct {
	*httptest.ResponseRecorder
	t *testing.T
}

func (c stuckClient) Write([]byte) (int, error) {
	<-c.t.Context().Done()
	return 0, c.t.Context().Err()
}

func TestASharedViewAbortsTheResponseOnTheGoroutineOfTheRequest(t *testing.T) {
	node, _ := start(t, func(c *charity, api *httpapi.API) {
		httpapi.Live(api, "GET /shared/{id}", c.reader, centsAfter(func(int) { panic(http.ErrAbortHandler) }))
	})
	require.PanicsWithValue(t, http.ErrAbortHandler, func() {
		node.Handler().ServeHTTP(httptest.NewRecorder(), httptest.NewRequest("GET", "/shared/a", nil))
	})
}

func TestABlockedViewDelaysOnlyItsOwnViewers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		release := make(chan struct{})
		var calls atomic.Int64
		block := func(cents int) {
			if cents == 1 {
				<-release
			}
		}
		node, _ := start(t, func(c *charity, api *httpapi.API) {
			httpapi.Live(api, "GET /shared/{id}", c.reader, centsAfter(func(cents int) { calls.Add(1); block(cents) }))
			httpapi.Live(api, "GET /own/{id}", c.reader, httpapi.View(func(r *http.Request, f PublicFund) (int, error) {
				if r.URL.Query().Has("blocked") {
					block(f.Cents)
				}
				return f.Cents, nil
			}))
		})
		shared, blocked := openStreams(t, node, "/shared/a", 3, "0"), openStreams(t, node, "/own/a?blocked", 100, "0")
		free := openStreams(t, node, "/own/a", 1, "0")
		began := time.Now()
		for cents := 1; cents <= 3; cents++ {
			donateCents(t, node, 1)
			requireNextData(t, free, fmt.Sprint(cents))
		}
		require.Less(t, time.Since(began), 50*time.Millisecond)
		shared[0].Close() // the first viewer needn't wait for the function, and the others don't need that viewer
		close(release)
		for _, s := range append(blocked, shared[1:]...) {
			if data := s.Next().Data; data != "3" {
				require.Equal(t, []string{"1", "3"}, []string{data, s.Next().Data})
			}
		}
		require.EqualValues(t, 3, calls.Load(), "the state between is skipped")
	})
}

func TestASlowRenderingOfALargeStateIsFollowedByAPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var calls atomic.Int64
		node, _ := start(t, func(c *charity, api *httpapi.API) {
			signedBy := httpapi.Set("Donor", func(*http.Request) (string, error) { return strings.Repeat("x", 20<<10), nil })
			httpapi.Command[Donate](api, "POST /large/{id}", c.funds, signedBy)
			httpapi.Live(api, "GET /shared/{id}", c.reader, centsAfter(func(int) { calls.Add(1); time.Sleep(20 * time.Millisecond) }))
		})
		stream := node.Events("/shared/a")
		for range 60 {
			require.Equal(t, 200, node.Request("POST", "/large/a", `{"cents":1}`).Status)
			time.Sleep(10 * time.Millisecond)
		}
		for stream.Next().Data != "60" {
		}
		require.InDelta(t, 7, calls.Load(), 2, "each rendering and its pause take 120 ms")
	})
}

// A View gets no further state, because it would run with a cancelled request.
func TestAStoppingNodeSendsTheLastSharedStateFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node, _ := start(t, func(c *charity, api *httpapi.API) {
			httpapi.Live(api, "GET /shared/{id}", c.reader, centsAfter(func(int) { time.Sleep(50 * time.Millisecond) }))
			// The stop reads the last state and cancels the requests concurrently. This View stays busy
			// with an earlier state until its request is cancelled, which fixes the order.
			httpapi.Live(api, "GET /own/{id}", c.reader, httpapi.View(func(r *http.Request, f PublicFund) (int, error) {
				if f.Cents > 0 {
					<-r.Context().Done()
				}
				return f.Cents, nil
			}))
		})
		shared, own := openStreams(t, node, "/shared/a", 5, "0"), openStreams(t, node, "/own/a", 5, "0")
		donateCents(t, node, 2)
		requireNextData(t, shared, "2")
		time.Sleep(time.Second) // each View receives that state

		donateCents(t, node, 3)
		node.System().BeginStop("test")
		requireNextData(t, shared, "5")
		requireNextData(t, own, "2")
		for _, s := range append(shared, own...) {
			require.Regexp(t, `"status":503.*"retryable":true`, s.Next().Data)
		}
	})
}
