package scenarios_test

import (
	"runtime/debug"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/testkit/simtest"
)

func TestMain(m *testing.M) {
	debug.SetGCPercent(800) // worlds are small and short-lived
	debug.SetMemoryLimit(2 << 30)
	goleak.VerifyTestMain(m)
}

// sleep blocks the caller as code under test does: through the executor.
func sleep(n *simtest.Node, d time.Duration) {
	var woken actor.Latch
	n.Clock().AfterFunc(d, func() { woken.Open() })
	n.Executor().Wait(&woken)
}
