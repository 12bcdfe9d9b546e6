package persistencetest

import (
	"testing"
	"time"

	"github.com/troupe-go/troupe/internal/base/doubling"
)

const (
	// visibleWithin is how long a store may take to notify a listener, or to show the writes of
	// another store. Only a faulty store makes a check wait that long.
	visibleWithin = 10 * time.Second
	// answeredWithin is how long a store may take to answer a submitted append. It is longer,
	// because hundreds of appends may be committed together.
	answeredWithin = 30 * time.Second
	// retryPauseMax is the longest time between two attempts of retry.
	retryPauseMax = 100 * time.Millisecond
)

// receive waits at most limit for a value from c, or for c to be closed. ok is false after a timeout.
func receive[T any](c <-chan T, limit time.Duration) (value T, ok bool) {
	timer := time.NewTimer(limit)
	defer timer.Stop()
	select {
	case value = <-c:
		return value, true
	case <-timer.C:
		return value, false
	}
}

// retry calls attempt until it returns true, and reports whether that has happened. The last attempt
// begins after visibleWithin has passed, so a store isn't blamed for one slow call.
func retry(attempt func() bool) bool {
	deadline := time.Now().Add(visibleWithin)
	for failures := 0; ; failures++ {
		last := time.Now().After(deadline)
		if done := attempt(); done || last {
			return done
		}
		time.Sleep(doubling.Pause(time.Millisecond, retryPauseMax, failures))
	}
}

// eventually fails the test unless get comes to return want. what names the value for the message.
func eventually[T comparable](t testing.TB, what string, want T, get func() (T, error)) {
	t.Helper()
	var got T
	var err error
	if !retry(func() bool { got, err = get(); return err == nil && got == want }) {
		t.Fatalf("after %v, %s is %v (error: %v), want %v", visibleWithin, what, got, err, want)
	}
}
