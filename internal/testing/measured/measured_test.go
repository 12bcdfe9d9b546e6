package measured

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

type counting struct{ logs, errors int }

func (*counting) Helper()                 {}
func (c *counting) Logf(string, ...any)   { c.logs++ }
func (c *counting) Errorf(string, ...any) { c.errors++ }

func TestALimitFailsATestOnlyOnRequest(t *testing.T) {
	for value, want := range map[string]counting{"": {logs: 1}, "1": {errors: 1}} {
		t.Setenv(variable, value)
		var got counting
		AtMost(&got, time.Second, time.Second, "at the limit")
		AtMost(&got, 2*time.Second, time.Second, "beyond the limit")
		require.Equal(t, want, got)
	}
}
