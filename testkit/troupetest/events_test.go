package troupetest_test

import (
	"fmt"
	"io"
	"net/http"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

func serving(t testing.TB, handler http.HandlerFunc) *troupetest.Node {
	return troupetest.Start(t, func(n *troupe.Node) error { return n.Serve(handler) })
}

// sendEvents writes and flushes a piece of a stream.
func sendEvents(w http.ResponseWriter, text string) {
	w.Header().Set("Content-Type", "text/event-stream; charset=utf-8")
	_, _ = io.WriteString(w, text)
	_ = http.NewResponseController(w).Flush()
}

func TestEventsAreReadAsABrowserReadsThem(t *testing.T) {
	const text = ": a comment\n\nretry: 10\n\ndata: one\n\n" +
		"event: named\nid: 7\ndata:two\ndata:  lines: 2\nunknown: field\n\n" +
		"event: dropped\n\ndata\n\ndata: never finished\n"
	want := []troupetest.Event{{Type: "message", ID: "6", Data: "one"}, {Type: "named", ID: "7", Data: "two\n lines: 2"}, {Type: "message", ID: "7"}}
	synctest.Test(t, func(t *testing.T) {
		node := serving(t, func(w http.ResponseWriter, r *http.Request) {
			for _, character := range strings.ReplaceAll(text, "\n", r.FormValue("newline")) {
				sendEvents(w, string(character))
			}
		})
		for _, newline := range []string{"%0A", "%0D", "%0D%0A"} {
			stream := node.WithHeader("Last-Event-ID", "6").Events("/?newline=" + newline)
			require.Equal(t, "200", stream.String())
			require.Equal(t, want[0], stream.Next())
			require.Equal(t, want[1:], stream.Rest())
			require.Empty(t, stream.Rest())
		}
	})
}

func TestEventsArriveWhileTheHandlerRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		running := 0
		t.Cleanup(func() { require.Zero(t, running, "the end of the test closes the stream") })
		node := serving(t, func(w http.ResponseWriter, r *http.Request) {
			running++
			defer func() { running-- }()
			w.Header().Set("Greeting", "hello "+r.Header.Get("User"))
			sendEvents(w, "data: first\n\n")
			<-r.Context().Done()
			sendEvents(w, "data: last\n\n")
		})
		ada := node.WithHeader("User", "ada")

		stream := ada.Events("/")
		require.Equal(t, "hello ada", stream.Header.Get("Greeting"))
		require.Equal(t, "first", stream.Next().Data)
		stream.Close()
		require.Zero(t, running)
		require.Empty(t, stream.Rest(), "nothing reaches a client that has disconnected")

		stream = ada.Events("/")
		node.Restart()
		require.Equal(t, []troupetest.Event{{Type: "message", Data: "first"}, {Type: "message", Data: "last"}}, stream.Rest())

		require.Equal(t, "first", ada.Events("/").Next().Data)
	})
}

func TestAResponseWithoutEventsHasItsBody(t *testing.T) {
	node := serving(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/ended" {
			w.WriteHeader(http.StatusNoContent)
			return
		}
		w.WriteHeader(http.StatusForbidden)
		sendEvents(w, "data: not ")
		sendEvents(w, "for you\n\n")
	})
	require.Equal(t, "204", node.Events("/ended").String())
	refused := node.Events("/secret")
	require.Equal(t, "403 data: not for you", refused.String())
	require.Empty(t, refused.Rest())
}

// failureRecorder is a test that records its failures instead of failing.
type failureRecorder struct {
	testing.TB
	failures []string
}

func (r *failureRecorder) Errorf(format string, args ...any) {
	r.failures = append(r.failures, fmt.Sprintf(format, args...))
}

func (r *failureRecorder) Fatalf(format string, args ...any) {
	r.Errorf(format, args...)
	runtime.Goexit()
}

func TestAStreamThatDoesNotBehaveFailsTheTest(t *testing.T) {
	handler := func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/missing":
			http.NotFound(w, r)
			return
		case "/panic":
			panic("out of ink")
		case "/unflushed":
			sendEvents(w, "")
			_, _ = io.WriteString(w, "data: 1\n\n")
		case "/comments":
			for ; r.Context().Err() == nil; time.Sleep(time.Second) {
				sendEvents(w, ": keep-alive\n\n")
			}
		case "/deaf":
			sendEvents(w, "")
			time.Sleep(15 * time.Second)
		}
		<-r.Context().Done()
	}
	next, rest := func(s *troupetest.EventStream) { s.Next() }, func(s *troupetest.EventStream) { s.Rest() }
	for _, c := range []struct {
		path string
		use  func(*troupetest.EventStream)
		want string
	}{
		{"/silent", next, "after 10s, the status hasn't arrived"},
		{"/missing", next, "ended without a further event: 404"},
		{"/panic", rest, "has panicked: out of ink"},
		{"/unflushed", next, "after 10s, no event has arrived"},
		{"/comments", next, "after 10s, no event has arrived"},
		{"/comments", rest, "after 10s, the stream hasn't ended"},
		{"/deaf", (*troupetest.EventStream).Close, "after 10s, the handler hasn't returned"},
	} {
		synctest.Test(t, func(t *testing.T) {
			recorder, done := &failureRecorder{TB: t}, make(chan struct{})
			node := serving(recorder, handler)
			go func() {
				defer close(done)
				c.use(node.Events(c.path))
			}()
			<-done
			require.Len(t, recorder.failures, 1, c.path)
			require.Contains(t, recorder.failures[0], c.want)
		})
	}
}
