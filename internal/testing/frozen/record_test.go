package frozen

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// release returns the folder api of a repository whose newest release has these lines in p.txt.
func release(t *testing.T, lines []string) (folder string) {
	t.Helper()
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip("git isn't installed")
	}
	root := t.TempDir()
	folder = filepath.Join(root, "api")
	require.NoError(t, check(folder, "p.txt", lines, true))
	git := func(args ...string) []byte {
		out, err := exec.Command("git", append([]string{"-C", root}, args...)...).Output()
		require.NoError(t, err)
		return out
	}
	git("init")
	git("add", "api")
	require.NoError(t, os.WriteFile(filepath.Join(folder, "baseline"), git("write-tree"), 0o644))
	return folder
}

func TestUnreleasedNamesCanBeWithdrawn(t *testing.T) {
	released := []string{"func F()"}
	folder := release(t, released)
	require.NoError(t, check(folder, "p.txt", []string{"func F()", "func G()", "type New interface"}, true))

	changed := []string{"func F()", "func G(int)", "type New interface", "type New interface, A()"}
	require.ErrorContains(t, check(folder, "p.txt", changed, false), "withdraw them with make api")
	require.NoError(t, check(folder, "p.txt", changed, true))
	require.ErrorContains(t, check(folder, "p.txt", changed[1:], true), "func F()")
	require.NoError(t, check(folder, "p.txt", released, true))
	require.NoError(t, check(folder, "p.txt", released, false))

	require.NoError(t, check(folder, "operations/new.txt", []string{"flag -x"}, true))
	require.NoError(t, check(folder, "operations/new.txt", nil, true))
	require.NoFileExists(t, filepath.Join(folder, "operations", "new.txt"))
}

func TestWithoutTheHistoryEveryRecordedLineCountsAsReleased(t *testing.T) {
	folder := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(folder, "baseline"), []byte("0123456789abcdef0123456789abcdef01234567\n"), 0o644))
	require.NoError(t, check(folder, "p.txt", []string{"func F()", "func G()"}, true))
	err := check(folder, "p.txt", []string{"func F()"}, true)
	require.ErrorContains(t, err, "func G()")
	require.ErrorContains(t, err, "git fetch --unshallow")
}

func TestAReleasedRecordOnlyGrowsIfNoRemovalIsListed(t *testing.T) {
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
			folder := release(t, released)
			require.NoError(t, check(folder, "p.txt", released, false))
			require.Error(t, check(folder, "p.txt", c.lines, false), "every change is noticed")
			err := check(folder, "p.txt", c.lines, true)
			if c.refusal == "" {
				require.NoError(t, err)
				require.NoError(t, check(folder, "p.txt", c.lines, false))
				return
			}
			require.ErrorContains(t, err, c.refusal)
			require.NoError(t, check(folder, "p.txt", released, false), "a refused update leaves the record alone")
		})
	}
}

func TestARecordMayHaveWindowsLineEndings(t *testing.T) {
	folder := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(folder, "p.txt"), []byte("func F()\r\nfunc G()\r\n"), 0o644))
	require.NoError(t, check(folder, "p.txt", []string{"func G()", "func F()"}, false))
}
