package dashboardtest

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"regexp"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/testkit"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

// retryable is how the page logs a problem event after which the browser must reconnect.
const retryable = "problem 503, retryable true"

// seesTheEnd waits until a plain EventSource has received the final state, and has stopped
// reconnecting because the node has told it to.
func (b *browser) seesTheEnd() {
	b.t.Helper()
	b.sees(patience, "at home.\nend of the stream\nreconnecting\nclosed for good")
	testkit.Eventually(b.t, soon, func() error {
		b.mu.Lock()
		defer b.mu.Unlock()
		if b.lastStatus != http.StatusNoContent {
			return fmt.Errorf("the last response has the status %d", b.lastStatus)
		}
		return nil
	})
}

func TestABrowserFollowsALiveRouteThroughARollingUpdate(t *testing.T) {
	t.Parallel()
	// The drain is longer than the three seconds after which Chromium reconnects.
	o := newPostOffice(t, troupe.HTTPSettings{Drain: 4 * time.Second})
	old := []*postNode{o.start(), o.start()}
	o.route(old[0])
	old[0].move("the depot")
	b := o.watch()
	b.sees(soon, "at the depot.")

	// The balancer notices the first stop late, so the browser reaches the draining node again, and
	// then its closed port.
	first := o.start()
	old[0].stop()
	b.sees(soon, retryable)
	first.move("the airport")
	o.route(old[1])
	b.sees(patience, "at the airport.")

	// The balancer notices the second stop at once.
	second := o.start()
	o.route(second)
	old[1].stop()
	first.move("the van")
	b.sees(patience, "at the van.")

	first.move("home")
	b.seesTheEnd()
}

func TestABrowserFollowsALiveRouteThroughADatabaseOutage(t *testing.T) {
	t.Parallel()
	o := newPostOffice(t, troupe.HTTPSettings{})
	n := o.start()
	o.route(n)
	n.move("the depot")
	reconnecting := o.watch()
	reconnecting.sees(soon, "at the depot.")
	// This window bypasses the balancer, so that it is connected when the outage begins.
	connected := open(t, o.site)
	connected.run(chromedp.Evaluate[chromedp.Void](fmt.Sprintf("watch(%q)", "http://"+n.HTTPAddr()+"/parcels/p1/live")))
	connected.sees(soon, "at the depot.")

	require.NoError(t, o.database.Kill())
	o.balancer.Reset()
	late := o.watch()
	late.sees(patience, retryable) // a reader waits a minute for the store before it fails
	reconnecting.sees(patience, retryable)
	require.NoError(t, o.database.Run())

	windows := []*browser{connected, reconnecting, late}
	for _, place := range []string{"the airport", "the van"} {
		n.move(place)
		for _, b := range windows {
			b.sees(patience, "at "+place+".")
		}
	}
	n.move("home")
	for _, b := range windows {
		b.seesTheEnd()
	}
}

// fill occupies all of the port's slots for requests, until the returned function is called.
func (n *postNode) fill() (release func()) {
	o := n.office
	ctx, cancel := context.WithCancel(o.t.Context())
	var requests sync.WaitGroup
	for slot := range o.settings.RequestsMax {
		requests.Go(func() { troupetest.Request(ctx, n.Node, "GET", fmt.Sprint("/hold/", slot), "") })
		select {
		case <-o.held:
		case <-time.After(soon):
			o.t.Fatal("the port has refused a request before it was full")
		}
	}
	return func() {
		cancel()
		requests.Wait()
	}
}

func TestAPageOfAnotherOriginReadsTheAnswersOfAFullPort(t *testing.T) {
	t.Parallel()
	o := newPostOffice(t, troupe.HTTPSettings{RequestsMax: 4})
	n := o.start()
	o.route(n)
	n.move("the depot")

	release := n.fill()
	b := o.watch()
	b.sees(soon, retryable)
	post := func() fetched { // its content type needs a preflight
		return b.fetch("POST", o.api+"/parcels/p1", `{"place":"the van"}`, map[string]string{"Content-Type": "application/json"})
	}
	refused := post()
	require.Equal(t, http.StatusServiceUnavailable, refused.Status, refused.Body)
	require.Contains(t, refused.Body, `"retryable":true`)
	require.Equal(t, "not-done", refused.Headers["troupe-outcome"])
	require.NotEmpty(t, refused.Headers["retry-after"])

	release()
	b.sees(soon, "at the depot.")
	require.Equal(t, http.StatusOK, post().Status)
	b.sees(soon, "at the van.")
}

func TestAPageReopensAStreamThatAProxyHasRefused(t *testing.T) {
	t.Parallel()
	o := newPostOffice(t, troupe.HTTPSettings{})
	n := o.start()
	n.move("the depot")
	var healthy atomic.Bool
	var refusals atomic.Int32
	forward := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: n.HTTPAddr()})
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if healthy.Load() {
			forward.ServeHTTP(w, r)
			return
		}
		w.WriteHeader(http.StatusBadGateway)
		refusals.Add(1)
	}))
	t.Cleanup(proxy.Close)
	o.api = proxy.URL

	o.watch().sees(soon, "closed for good") // the reason why a page needs the function follow

	b, before := open(t, o.site), refusals.Load()
	b.run(chromedp.Evaluate[chromedp.Void](fmt.Sprintf("follow(%q)", o.api+"/parcels/p1/live")))
	require.Eventually(t, func() bool { return refusals.Load() > before }, soon, 10*time.Millisecond)
	healthy.Store(true)
	b.sees(soon, "at the depot.")
	n.move("home")
	b.sees(soon, "at home.")
}

func TestAPageReopensAStreamThatEndsWithAServerError(t *testing.T) {
	t.Parallel()
	o := newPostOffice(t, troupe.HTTPSettings{})
	n := o.start()
	n.move("the depot")
	var failed atomic.Bool
	forward := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: n.HTTPAddr()})
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if failed.Swap(true) {
			forward.ServeHTTP(w, r)
			return
		}
		// The first stream ends like that of a node that can't read the entity's newest event.
		w.Header().Set("Access-Control-Allow-Origin", r.Header.Get("Origin"))
		w.Header().Set("Access-Control-Allow-Credentials", "true")
		w.Header().Set("Content-Type", "text/event-stream")
		fmt.Fprint(w, "data: {\"place\":\"the sender\"}\n\nevent: problem\ndata: {\"status\":500,\"retryable\":false}\n\n")
	}))
	t.Cleanup(proxy.Close)

	b := open(t, o.site)
	b.run(chromedp.Evaluate[chromedp.Void](fmt.Sprintf("follow(%q)", proxy.URL+"/parcels/p1/live")))
	b.sees(soon, "at the sender.\nat the depot.")
	n.move("home")
	b.sees(soon, "at home.")
}

func TestTheManualShowsTheScriptThatIsTested(t *testing.T) {
	manual, err := os.ReadFile("../../../docs/guides/browsers.md")
	require.NoError(t, err)
	page, err := os.ReadFile("testdata/parcels.html")
	require.NoError(t, err)
	script := regexp.MustCompile("(?s)```js\n(.+?)```").FindSubmatch(manual)
	require.NotNil(t, script)
	require.Contains(t, string(page), string(script[1]))
}
