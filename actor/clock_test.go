package actor_test

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/testkit"
)

// The clock passes calls that are already due to time.AfterFunc. With the race detector, this test shows
// that the Go runtime can run several of them at once in a synctest bubble.
func TestManyGoroutinesCanScheduleDueCallsInVirtualTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		clock := testkit.New(t).Clock()
		began := clock.Now()
		var callers sync.WaitGroup
		for late := range time.Duration(4) {
			callers.Go(func() {
				for range 10_000 {
					called := make(chan struct{})
					timer := clock.AfterFunc(-late, func() { close(called) })
					<-called
					if timer.Stop() {
						t.Error("Stop claims to have prevented a call that has run")
					}
				}
			})
		}
		callers.Wait()
		require.Equal(t, began, clock.Now(), "a call that is due must not wait")
	})
}
