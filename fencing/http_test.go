package fencing_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/fencing"
	"github.com/troupe-go/troupe/persistence"
)

// direct calls a handler without a server.
type direct struct{ http.Handler }

func (d direct) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	d.ServeHTTP(w, r)
	resp := w.Result()
	resp.Request = r
	return resp, nil
}

// service guards one resource for each path. Each request takes d.
func service(m *fencing.Memory, d time.Duration) http.Handler {
	return m.Handler(func(r *http.Request) string { return r.URL.Path }, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		time.Sleep(d)
		w.WriteHeader(http.StatusNoContent)
	}))
}

func TestTheHandlerRefusesMissingStaleAndMalformedEpochs(t *testing.T) {
	var m fencing.Memory
	handler := service(&m, 0)
	require.NoError(t, m.Claim(context.Background(), "/a", epoch(2)))
	for _, c := range []struct {
		title, path, header string
		status              int
	}{
		{"no epoch", "/a", "", 428},
		{"an old epoch", "/a", epoch(1).String(), 412},
		{"the zero epoch", "/a", "0.0.0", 412},
		{"the newest epoch", "/a", epoch(2).String(), 204},
		{"another resource", "/b", epoch(1).String(), 204},
		{"text", "/a", "newest", 400},
		{"two numbers", "/a", "1.2", 400},
		{"four numbers", "/a", "1.2.3.4", 400},
		{"a sign", "/a", "1.2.-3", 400},
		{"too large a number", "/a", "1.2.18446744073709551616", 400},
		{"a newer epoch", "/a", epoch(3).String(), 204},
		{"the epoch before", "/a", epoch(2).String(), 412},
	} {
		t.Run(c.title, func(t *testing.T) {
			r := httptest.NewRequest("PUT", c.path, nil)
			if c.header != "" {
				r.Header.Set(fencing.Header, c.header)
			}
			w := httptest.NewRecorder()
			handler.ServeHTTP(w, r)
			require.Equal(t, c.status, w.Code, w.Body)
			require.Equal(t, c.status == 412, w.Header().Get(fencing.Header) != "")
		})
	}
	require.EqualValues(t, 3, m.Refusals())
}

func TestClientLearnsOfItsRefusal(t *testing.T) {
	var m fencing.Memory
	put := func(e actor.Epoch) error {
		r, err := http.NewRequest("PUT", "http://bank/a", nil)
		require.NoError(t, err)
		r.Header = nil // callers other than http.Client may leave it nil
		resp, err := fencing.Transport{Epoch: e, Base: direct{service(&m, 0)}}.RoundTrip(r)
		require.NoError(t, err)
		require.Nil(t, r.Header)
		defer resp.Body.Close()
		return fencing.CheckResponse(resp)
	}
	require.NoError(t, put(epoch(2)))
	err := put(epoch(1))
	require.Equal(t, fencing.Refused{Name: "http://bank/a", Epoch: epoch(1), Newest: epoch(2)}, err)
	require.ErrorIs(t, err, persistence.ErrFenced)

	other := &http.Response{StatusCode: http.StatusPreconditionFailed}
	require.NoError(t, fencing.CheckResponse(other), "another condition, such as If-Match")
	other.Header = http.Header{fencing.Header: {epoch(2).String()}}
	require.ErrorIs(t, fencing.CheckResponse(other), persistence.ErrFenced)
}

func TestRequestsWaitForOlderOnes(t *testing.T) {
	for _, c := range []struct {
		older  time.Duration // how long the older request takes
		status int
		after  time.Duration
	}{
		{5 * time.Second, 204, 5 * time.Second},
		{time.Minute, 503, 10 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			var m fencing.Memory
			send := func(e actor.Epoch, d time.Duration) int {
				client := http.Client{Transport: fencing.Transport{Epoch: e, Base: direct{service(&m, d)}}}
				resp, err := client.Get("http://bank/a")
				require.NoError(t, err)
				defer resp.Body.Close()
				require.Equal(t, resp.StatusCode == 503, resp.Header.Get("Retry-After") != "")
				return resp.StatusCode
			}
			older := make(chan int)
			go func() { older <- send(epoch(1), c.older) }()
			synctest.Wait()
			start := time.Now()
			require.Equal(t, c.status, send(epoch(2), 0))
			require.Equal(t, c.after, time.Since(start))
			require.Equal(t, 204, <-older)
		})
	}
}
