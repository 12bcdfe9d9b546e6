package actor

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestAsksSpreadOverAllStripes(t *testing.T) {
	const stripes, asks = 32, 3200
	begin := time.Unix(1_700_000_000, 0)
	for name, scopeAt := range map[string]func(elapsed time.Duration) *askScope{
		"the same timeout": func(elapsed time.Duration) *askScope {
			return &askScope{scope: scope{deadline: begin.Add(elapsed + time.Second)}, timeLimit: time.Second}
		},
		"the same deadline": func(elapsed time.Duration) *askScope {
			return &askScope{scope: scope{deadline: begin.Add(time.Hour)}, timeLimit: time.Hour - elapsed}
		},
	} {
		for _, tick := range []time.Duration{1, 100, 1024, time.Microsecond} {
			counts := make([]int, stripes)
			for i := range asks {
				counts[scopeAt(time.Duration(i)*tick).stripe(stripes)]++
			}
			for _, n := range counts {
				require.InDelta(t, asks/stripes, n, asks/stripes/2, "%s, a clock that ticks every %v", name, tick)
			}
		}
	}
}

func TestARepeatableSystemHasOneStripe(t *testing.T) {
	require.Equal(t, 1, stripesFor(Config{Seed: 1}))
	require.Equal(t, 1, stripesFor(Config{Executor: &workers{}}))
	require.Greater(t, stripesFor(Config{}), 1)
}

func TestAsksOfEveryStripeAreFoundByName(t *testing.T) {
	temps := newTemps(8, 0)
	asks := make([]*reply, 200)
	for i := range asks {
		r := &reply{}
		r.begin(nil, nil, termFrom(time.Unix(0, int64(i)), time.Second))
		temps.name(&r.process, &r.temp)
		asks[i] = r
	}
	for i := range temps.stripes {
		require.Positive(t, temps.stripes[i].count)
	}
	require.Len(t, temps.named(), len(asks))
	for _, r := range asks {
		require.Same(t, &r.process, temps.get(r.temp.Load()))
		temps.remove(r)
		require.Nil(t, temps.get(r.temp.Load()))
	}
	require.Empty(t, temps.named())
}

func TestTheEndOfASystemEndsTheAsksOfEveryStripe(t *testing.T) {
	sys, err := NewSystem("test", Config{})
	require.NoError(t, err)
	const asks = 1000
	var failed atomic.Int32
	var all Latch
	for i := range asks {
		sys.Promise(time.Hour+time.Duration(i), func(_ any, err error) {
			if err == errSystemEnded && failed.Add(1) == asks {
				all.Open()
			}
		})
	}
	require.NoError(t, sys.Stop(context.Background()))
	<-all.Done()
}
