package saga_test

import (
	"context"
	"fmt"
	"strconv"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/benchmarks/internal/compare"
	"github.com/troupe-go/troupe/benchmarks/internal/nodes"
	"github.com/troupe-go/troupe/saga"
)

// TestLimitRate measures how many attempts a second a limit serves if commits take 3 ms and the steps
// take no time. It is a test, because a benchmark function can't run in virtual time.
func TestLimitRate(t *testing.T) {
	if testing.Short() {
		t.Skip("it runs thousands of sagas")
	}
	for _, cfg := range []saga.LimitConfig{{Total: 10}, {Total: 100}, {Total: 100, Starts: 1_000_000}} {
		t.Run(fmt.Sprintf("total=%d,starts=%d", cfg.Total, cfg.Starts), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				rate := limitRate(t, cfg, 30*cfg.Total)
				t.Logf("%.0f attempts a second", rate)
				// Each attempt has a request and a release, so separate appends allow half of this.
				require.Greater(t, rate, 0.6/nodes.CommitTime.Seconds())
			})
		})
	}
}

// limitRate begins count sagas, and returns the attempts a second from the first Begin to the last
// attempt.
func limitRate(t *testing.T, cfg saga.LimitConfig, count int) float64 {
	var attempts atomic.Int64
	finished := make(chan struct{})
	call := func(context.Context, saga.Call, *order) error {
		if attempts.Add(1) == int64(count) {
			close(finished)
		}
		return nil
	}
	var sagas *saga.Sagas[order]
	var limit *saga.Limit
	nodes.StartVirtual(t, func(n *troupe.Node) (err error) {
		if limit, err = troupe.Limit(n, "provider", cfg); err != nil {
			return err
		}
		sagas, err = troupe.Saga(n, "job", []saga.Step[order]{{Name: "call", Do: call, Limit: limit}})
		return err
	})
	time.Sleep(10 * time.Second) // lets the couriers start, in virtual time
	began := time.Now()
	_, err := compare.Each(count, 256, func(i int) error { return sagas.Begin(t.Context(), strconv.Itoa(i), order{}) })
	require.NoError(t, err)
	select {
	case <-finished:
	case <-time.After(time.Minute):
		t.Fatalf("only %d of %d attempts have run", attempts.Load(), count)
	}
	return float64(count) / time.Since(began).Seconds()
}
