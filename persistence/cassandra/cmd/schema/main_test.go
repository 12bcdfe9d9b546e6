package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestRunPrintsTheSchemaOrRejectsInvalidArguments(t *testing.T) {
	for _, c := range []struct {
		args           string
		status         int
		stdout, stderr string
	}{
		{"Shop", 0, `CREATE TABLE IF NOT EXISTS "shop".troupe_history`, ""},
		{"", 2, "", "usage"},
		{"-h", 2, "", "usage"},
		{"my-shop", 1, "", "letters, digits and underscores"},
	} {
		var stdout, stderr strings.Builder
		require.Equal(t, c.status, run(strings.Fields(c.args), &stdout, &stderr), c.args)
		require.Contains(t, stdout.String(), c.stdout)
		require.Contains(t, stderr.String(), c.stderr)
	}
}
