package measured

import (
	"cmp"
	"os"
)

// variable names the environment variable that makes an exceeded limit fail the test.
const variable = "TROUPE_TEST_LIMITS"

// T is the part of testing.TB that this package uses.
type T interface {
	Helper()
	Logf(format string, args ...any)
	Errorf(format string, args ...any)
}

// AtMost checks that the measurement figure, described by what, doesn't exceed limit. An excess
// fails the test if TROUPE_TEST_LIMITS is set, and is only logged otherwise.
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
