package frozen

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func list(t *testing.T, folder string, entries ...string) {
	t.Helper()
	require.NoError(t, os.WriteFile(filepath.Join(folder, "removed"), []byte(strings.Join(entries, "\r\n")), 0o644))
}

func TestOnlyListedLinesMayBeRemoved(t *testing.T) {
	folder := release(t, []string{"func F()", "func G()", "func H()"})
	list(t, folder, "# A reason.", "", "p.txt: func F()", "other.txt: func G()")

	err := check(folder, "p.txt", []string{"func H()"}, true)
	require.ErrorContains(t, err, "\tp.txt: func G()\n", "the refusal prints the entry to add")
	require.NotContains(t, err.Error(), "func F()")

	kept := []string{"func G()", "func H()"}
	require.ErrorContains(t, check(folder, "p.txt", kept, false), "make api")
	require.NoError(t, check(folder, "p.txt", kept, true))
	require.NoError(t, check(folder, "p.txt", kept, false))
}

func TestAWholeRecordMayBeListed(t *testing.T) {
	folder := release(t, []string{"func F()", "func G()"})
	list(t, folder, "p.txt")
	require.NoError(t, check(folder, "p.txt", []string{"func G()"}, true))
	require.ErrorContains(t, CheckRemovals(folder), "still recorded", "the entry doesn't stand for a part of the record")
	require.NoError(t, check(folder, "p.txt", nil, true))
	require.NoError(t, CheckRemovals(folder))
}

func TestAListedMethodOfAnInterfaceMayChange(t *testing.T) {
	folder := release(t, []string{"type I interface", "type I interface, A()"})
	changed := []string{"type I interface", "type I interface, A(int)"}
	require.ErrorContains(t, check(folder, "p.txt", changed, true), "p.txt: type I interface, A()")
	list(t, folder, "p.txt: type I interface, A()")
	require.NoError(t, check(folder, "p.txt", changed, true))
	require.ErrorContains(t, check(folder, "p.txt", append(changed, "type I interface, B()"), true), "were added to interfaces")
}

func TestAnEntryMustDescribeARemovalThatHasHappened(t *testing.T) {
	folder := release(t, []string{"func F()"})
	for entry, refusal := range map[string]string{
		"p.txt: func F()": "still recorded",
		"p.txt: func G()": "the newest release doesn't have",
		"q.txt":           "the newest release doesn't have",
		"func F()":        "must begin with the name of a record",
		"apidiff":         "must begin with the name of a record",
	} {
		list(t, folder, entry)
		require.ErrorContains(t, CheckRemovals(folder), refusal, entry)
	}
}
