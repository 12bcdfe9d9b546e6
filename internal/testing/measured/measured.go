package measured

import (
	"cmp"
	"os"
)

// variable turns the limits on.
const variable = "TROUPE_TEST_LIMITS"

// T is the part of testing.TB that this package uses.
type T interface {
	Helper()
	Logf(format string, args ...any)
	Errorf(format string, args ...any)
}

// AtMost logs a figure that exceeds its limit, and fails the test if the limits are on.
func AtMost[F cmp.Ordered](t T, figure, limit F, what string) {
	t.Helper()
	switch {
	case figure <= limit:
	case os.Getenv(variable) == "":
		t.Logf("%s: %v exceeds the limit of %v; set %s=1 to fail the test for that", what, figure, limit, variable)
	default:
		t.Errorf("%s: %v exceeds the limit of %v", what, figure, limit)
	}
}
