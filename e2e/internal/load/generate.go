package load

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Clients describes concurrent clients that each send one request at a time.
type Clients struct {
	Count int
	// Interval is the period at which each client starts its requests. With 0, it never pauses.
	Interval time.Duration
	// Staggered spreads the clients evenly over the interval.
	Staggered bool
	// Request sends a client's n-th request. Both numbers count from 0. An error stops that client
	// and fails the test.
	Request func(client, n int) error
}

// During runs the clients while it calls faults, and then waits for their last requests.
func (c Clients) During(t *testing.T, faults func()) {
	ctx, stop := context.WithCancel(t.Context())
	errs := make([]error, c.Count)
	var running sync.WaitGroup
	for client := range c.Count {
		running.Go(func() { errs[client] = c.run(ctx, client) })
	}
	defer func() { // also if faults calls t.Fatal
		stop()
		running.Wait()
		require.NoError(t, errors.Join(errs...))
	}()
	faults()
}

func (c Clients) run(ctx context.Context, client int) (err error) {
	if c.Staggered {
		time.Sleep(c.Interval * time.Duration(client) / time.Duration(c.Count))
	}
	ticks := time.Tick(c.Interval)
	for n := 0; err == nil && ctx.Err() == nil; n++ {
		err = c.Request(client, n)
		if c.Interval > 0 {
			<-ticks
		}
	}
	return err
}

// Poisson starts requests at random times until perSecond returns 0, and then waits for them. Both
// functions receive the time since the start at which a request is due. next prepares the request
// on the caller's goroutine, so it may use random. Its result runs on a new goroutine.
func Poisson(random *rand.Rand, perSecond func(at time.Duration) float64, next func(at time.Duration) (send func())) {
	var requests sync.WaitGroup
	began, at := time.Now(), time.Duration(0)
	for rate := perSecond(at); rate > 0; rate = perSecond(at) {
		time.Sleep(time.Until(began.Add(at)))
		requests.Go(next(at))
		at += time.Duration(random.ExpFloat64() / rate * float64(time.Second))
	}
	requests.Wait()
}
