package forward_test

import (
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/messaging/forward"
)

type timeClock struct{}

func (timeClock) Now() time.Time                                  { return time.Now() }
func (timeClock) AfterFunc(d time.Duration, f func()) actor.Timer { return time.AfterFunc(d, f) }

func TestSendersWaitWhileTheQueueMovesAndAgainAfterItHasRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var mu sync.Mutex
		var w forward.Waiters
		var moved atomic.Uint64
		timeout := forward.AfterIdle(timeClock{}, time.Second, moved.Load)
		wait := func(timeout forward.StallTimer) *actor.Latch {
			mu.Lock()
			defer mu.Unlock()
			return w.Wait(&mu, timeout)
		}
		require.Nil(t, wait(nil))
		gate := wait(timeout)
		for range 10 {
			time.Sleep(700 * time.Millisecond)
			moved.Add(1)
		}
		require.False(t, gate.IsOpen())
		time.Sleep(3 * time.Second)
		require.True(t, gate.IsOpen())
		require.Nil(t, wait(timeout), "the queue has stalled")
		require.Nil(t, w.Release())
		gate = wait(timeout)
		require.NotNil(t, gate)
		require.Same(t, gate, w.Release())
	})
}
