package drill

import (
	"errors"
	"testing"
	"time"
)

// Until polls the function missing until it returns nil, and returns the elapsed time. If limit
// passes first, Until fails the test with the description what and the last error.
func Until(t *testing.T, limit time.Duration, what string, missing func() error) time.Duration {
	t.Helper()
	return poll(t, 50*time.Millisecond, limit, what, missing)
}

func poll(t *testing.T, every, limit time.Duration, what string, missing func() error) time.Duration {
	t.Helper()
	for began := time.Now(); ; time.Sleep(every) {
		err := missing()
		if err == nil {
			return time.Since(began)
		}
		if time.Since(began) > limit {
			t.Fatalf("not within %v: %s: %v", limit, what, err)
		}
	}
}

// Unless returns nil if holds is true, and otherwise an error with the text state.
func Unless(holds bool, state string) error {
	if holds {
		return nil
	}
	return errors.New(state)
}

// IsClosed reports whether a channel is closed.
func IsClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
