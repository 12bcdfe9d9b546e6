package frozen

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestARecordOnlyGrows(t *testing.T) {
	released := []string{
		"func F(int)",
		"type Open interface, A()",
		"type Open[M any] interface",
		"type Sealed interface, A()",
		"type Sealed interface, which only this package implements",
	}
	with := func(lines ...string) []string { return append(slices.Clone(released), lines...) }
	for name, c := range map[string]struct {
		lines   []string
		refusal string
	}{
		"a new function":               {with("func G()"), ""},
		"a new interface":              {with("type New interface", "type New interface, A()"), ""},
		"a method of a sealed type":    {with("type Sealed interface, B()"), ""},
		"a method that users lack":     {with("type Open interface, B()"), "type Open interface, B()"},
		"a removed function":           {released[1:], "func F(int)"},
		"a changed signature":          {with("func F(int, ...string)")[1:], "func F(int)"},
		"a description that is absent": {nil, "removed or changed"},
	} {
		t.Run(name, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "api", "p.txt")
			require.NoError(t, check(file, released, true))
			require.NoError(t, check(file, released, false))
			require.Error(t, check(file, c.lines, false), "every change is noticed")
			err := check(file, c.lines, true)
			if c.refusal == "" {
				require.NoError(t, err)
				require.NoError(t, check(file, c.lines, false))
				return
			}
			require.ErrorContains(t, err, c.refusal)
			require.NoError(t, check(file, released, false), "a refused update leaves the record alone")
		})
	}
}

func TestARecordMayHaveWindowsLineEndings(t *testing.T) {
	file := filepath.Join(t.TempDir(), "p.txt")
	require.NoError(t, os.WriteFile(file, []byte("func F()\r\nfunc G()\r\n"), 0o644))
	require.NoError(t, check(file, []string{"func G()", "func F()"}, false))
}
