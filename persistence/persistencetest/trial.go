package persistencetest

import (
	"cmp"
	"fmt"
	"runtime"
	"strings"
	"sync"
	"testing"
)

// trial is a testing.TB for code that is allowed to fail, such as the second opening of a store.
// While it is muted, it records the first failure or skip instead of passing it on to the test.
type trial struct {
	testing.TB

	mu      sync.Mutex
	muted   bool
	failure string
}

func (t *trial) mute(muted bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.muted = muted
}

func (t *trial) isMuted() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.muted
}

// firstFailure returns the message of the first recorded failure, or "" if there was none.
func (t *trial) firstFailure() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.failure
}

// report records message if t is muted, and otherwise passes it to forward.
func (t *trial) report(message string, forward func(format string, args ...any)) {
	t.TB.Helper()
	if !t.isMuted() {
		forward("%s", message)
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.failure = cmp.Or(t.failure, strings.TrimSpace(message), "a failure without a message")
}

// start runs f on a goroutine of its own, which Fatal and Skip may end, and reports a panic as a
// failure. The returned channel is closed when that goroutine ends.
func (t *trial) start(f func()) <-chan struct{} {
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer func() {
			if value := recover(); value != nil {
				t.Errorf("panic: %v", value)
			}
		}()
		f()
	}()
	return done
}

// Cleanup implements testing.TB. A store that has lost its database may fail to close, so the
// failures of a cleanup are muted too.
func (t *trial) Cleanup(f func()) {
	t.TB.Cleanup(func() {
		if t.isMuted() {
			<-t.start(f)
		} else {
			f()
		}
	})
}

// Logf implements testing.TB. It drops the line if t is muted, because a call that was blocked may
// continue after the test has ended, when logging would panic.
func (t *trial) Logf(format string, args ...any) {
	t.TB.Helper()
	if !t.isMuted() {
		t.TB.Logf(format, args...)
	}
}

// Errorf implements testing.TB.
func (t *trial) Errorf(format string, args ...any) {
	t.TB.Helper()
	t.report(fmt.Sprintf(format, args...), t.TB.Errorf)
}

// Fatalf implements testing.TB.
func (t *trial) Fatalf(format string, args ...any) {
	t.TB.Helper()
	t.report(fmt.Sprintf(format, args...), t.TB.Fatalf)
	runtime.Goexit()
}

// Skipf implements testing.TB.
func (t *trial) Skipf(format string, args ...any) {
	t.TB.Helper()
	t.report(fmt.Sprintf(format, args...), t.TB.Skipf)
	runtime.Goexit()
}

// The remaining methods would otherwise reach the embedded test directly.

func (t *trial) Log(args ...any)   { t.Logf("%s", fmt.Sprintln(args...)) }
func (t *trial) Error(args ...any) { t.Errorf("%s", fmt.Sprintln(args...)) }
func (t *trial) Fatal(args ...any) { t.Fatalf("%s", fmt.Sprintln(args...)) }
func (t *trial) Skip(args ...any)  { t.Skipf("%s", fmt.Sprintln(args...)) }
func (t *trial) Fail()             { t.Errorf("") }
func (t *trial) FailNow()          { t.Fatalf("") }
func (t *trial) SkipNow()          { t.Skipf("") }
