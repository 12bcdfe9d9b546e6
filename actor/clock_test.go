package actor_test

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/testkit"
)

// With the race detector, this test crashes the Go runtime unless the clock avoids time.AfterFunc
// for calls that are already due.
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
