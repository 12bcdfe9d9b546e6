package resolver

import (
	"runtime/debug"
	"testing"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) {
	debug.SetGCPercent(800) // the tests allocate much and keep little
	debug.SetMemoryLimit(2 << 30)
	goleak.VerifyTestMain(m)
}
