package testkit

import (
	"testing"
	"time"

	"go.uber.org/goleak"
)

const pollEvery = 10 * time.Millisecond

// Eventually calls check repeatedly until it returns nil. If that takes longer than timeout, the
// test fails with the last error. If a message or event signals the condition, wait for it with a
// [Probe] instead, which doesn't need to poll.
func Eventually(t testing.TB, timeout time.Duration, check func() error) {
	t.Helper()
	for end := time.Now().Add(timeout); ; time.Sleep(pollEvery) {
		err := check()
		if err == nil {
			return
		}
		if !time.Now().Before(end) {
			t.Fatalf("not within %v: %v", timeout, err)
		}
	}
}

// Consistently calls check repeatedly until period has passed, and fails the test as soon as check
// returns an error.
func Consistently(t testing.TB, period time.Duration, check func() error) {
	t.Helper()
	for began := time.Now(); ; time.Sleep(pollEvery) {
		if err := check(); err != nil {
			t.Fatalf("after %v of %v: %v", time.Since(began), period, err)
		}
		if time.Since(began) >= period {
			return
		}
	}
}

// NoLeaks fails the test if goroutines that were started after the call are still
// running when the test ends. Call it first, so that it runs after all other clean-up.
// It also counts the goroutines of tests that run in parallel.
func NoLeaks(t testing.TB) {
	t.Helper()
	known := goleak.IgnoreCurrent()
	t.Cleanup(func() {
		if err := goleak.Find(known); err != nil {
			t.Errorf("goroutines are left: %v", err)
		}
	})
}
