package bootstrap_test

import (
	"context"
	"errors"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster/bootstrap"
	"github.com/troupe-go/troupe/internal/ops/platform"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
)

func TestParseStaticSplitsAtCommasAndIgnoresWhitespace(t *testing.T) {
	require.Equal(t, bootstrap.Static{"a:1", "b:2", "[::1]:3"}, bootstrap.ParseStatic(" a:1,b:2,\n\t[::1]:3 , "))
	require.Empty(t, bootstrap.ParseStatic(""))
}

func TestFirstOfReturnsTheFirstNonEmptyResultOrAllErrors(t *testing.T) {
	fails := func(why string) bootstrap.Discovery {
		return bootstrap.DiscoveryFunc(func(context.Context) ([]string, error) { return nil, errors.New(why) })
	}
	none, a, b := bootstrap.Static{}, bootstrap.Static{"a:1"}, bootstrap.Static{"b:1"}
	found, err := bootstrap.FirstOf(fails("no network"), none, a, b).ContactPoints(context.Background())
	require.NoError(t, err)
	require.Equal(t, []string{"a:1"}, found)
	_, err = bootstrap.FirstOf(fails("no network"), none, fails("no rights")).ContactPoints(context.Background())
	require.EqualError(t, err, "no network\nno rights")
	found, err = bootstrap.FirstOf(none).ContactPoints(context.Background())
	require.NoError(t, err)
	require.Empty(t, found)
}

func TestADiscoveryThatDoesNotAnswerLeavesTimeForTheNext(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		hangs := bootstrap.DiscoveryFunc(func(ctx context.Context) ([]string, error) {
			<-ctx.Done()
			return nil, context.Cause(ctx)
		})
		ctx, cancel := bootstrap.Within(t.Context(), w.Open("a:1").System().Clock(), 3*time.Second)
		defer cancel()
		found, err := bootstrap.FirstOf(hangs, bootstrap.Static{"h:1"}).ContactPoints(ctx)
		require.NoError(t, err)
		require.Equal(t, []string{"h:1"}, found)
	})
}

func TestTheNextLookupWaitsForRetryAfter(t *testing.T) {
	inTown(t, func(w *town) {
		var lookups atomic.Int32
		w.start(bootstrap.Config{Required: 1, Discovery: bootstrap.DiscoveryFunc(func(context.Context) ([]string, error) {
			if lookups.Add(1) == 1 {
				return nil, &platform.Refusal{Status: http.StatusTooManyRequests, RetryAfter: 8 * time.Second}
			}
			return w.web.points(), nil
		})})
		time.Sleep(7 * time.Second)
		require.EqualValues(t, 1, lookups.Load())
		w.within(15*time.Second, "a cluster forms", w.together)
	})
}
