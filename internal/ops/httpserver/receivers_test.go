package httpserver

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/load/overload"
)

// askThrough starts n requests with different paths, which wait for a receiver until the test ends. It returns how many requests wait.
func askThrough(t *testing.T, p *Port, n int, gap time.Duration, receiver string) int {
	return askUnder(t, p, "/orders/", n, gap, receiver)
}

func askUnder(t *testing.T, p *Port, prefix string, n int, gap time.Duration, receiver string) int {
	before := p.Stats().Requests
	handler := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		caller := r.Context().Value(overload.CallerKey{}).(overload.Caller)
		caller.BeginAsk(r) // a parallel ask, which outlives the request
		if caller.BeginAsk(receiver) {
			defer caller.EndAsk(receiver)
			assert.True(t, caller.BeginAsk(receiver), "a request counts once for a receiver")
			caller.EndAsk(receiver)
			<-t.Context().Done()
		}
	})
	for i := range n {
		go p.Serve(httptest.NewRecorder(), httptest.NewRequest("POST", fmt.Sprint(prefix, receiver, i), nil), handler)
		synctest.Wait()
		time.Sleep(gap)
	}
	return p.Stats().Requests - before
}

func TestOneReceiverLeavesRoomForRequestsOfTheSameKind(t *testing.T) {
	for title, c := range map[string]struct {
		connections int
		live        int64
		gap         time.Duration
		want        int
	}{
		"all is free":                  {Unlimited, 40, time.Second, 400},
		"places are low":               {Unlimited, 40, 0, 132},
		"connections are low":          {240, 40, time.Second, 170},
		"half of the memory is in use": {Unlimited, 60, time.Second, 150},
		"memory is low":                {Unlimited, 70, time.Second, 50},
	} {
		t.Run(title, func(t *testing.T) {
			p := newPort(Limits{Connections: c.connections, Requests: 150})
			p.cfg.Now, p.cfg.Memory, p.cfg.Callers = time.Now, &memory{limit: 100, live: c.live}, &overload.Callers{}
			synctest.Test(t, func(t *testing.T) {
				require.InDelta(t, c.want, askThrough(t, p, 400, c.gap, "hot"), 2)
				require.Equal(t, 15, askThrough(t, p, 15, 0, "other"))
				require.Equal(t, 1, askUnder(t, p, "/publish/", 1, 0, "hot"), "a request of another kind")
				require.True(t, p.cfg.Callers.Many.Load())
			})
			require.Zero(t, p.Stats().Refused)
			require.Empty(t, p.byReceiver)
			require.False(t, p.cfg.Callers.Many.Load())
		})
	}
}

func TestSeveralHotReceiversLeaveRoomTogether(t *testing.T) {
	p := newPort(Limits{Connections: 480, Requests: 240})
	p.cfg.Now = time.Now
	synctest.Test(t, func(t *testing.T) {
		for i := range 600 {
			askThrough(t, p, 1, time.Second, fmt.Sprint("hot", i%5))
		}
		require.Equal(t, 10, askThrough(t, p, 10, 0, "other"))
	})
	require.Zero(t, p.Stats().Refused)
}
