// Package aging checks that an old service costs no more than a young one. Each test measures the
// service twice, the second time with ten times the history, and fails if a cost has grown.
package aging

import (
	"flag"
	"testing"

	"github.com/stretchr/testify/assert"
)

var form = flag.String("aging", "", `"short" (about three minutes) or "full"; without it, the tests are skipped`)

// age is how many times older the service is at the second measurement than at the first.
const age = 10

// size returns the amount of history before the first measurement.
func size(t *testing.T, short, full int) int {
	switch *form {
	case "":
		t.Skip("it takes minutes; run it with -aging short")
	case "short":
		return short
	case "full":
	default:
		t.Fatalf(`-aging is %q; want "short" or "full"`, *form)
	}
	return full
}

// assertLevel checks that a cost has risen by at most slack.
func assertLevel(t *testing.T, what string, young, old, slack int) {
	t.Helper()
	t.Logf("%7d, then %7d: %s", young, old, what)
	assert.LessOrEqual(t, old, young+slack, "%s: it was %d in the young service", what, young)
}
