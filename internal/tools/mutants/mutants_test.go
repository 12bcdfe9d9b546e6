package main

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestEveryMutantSaysWhatItBreaksAndWhoShouldCatchIt(t *testing.T) {
	seen := map[string]bool{}
	named := regexp.MustCompile(`^[a-z]+/[a-z0-9]+(-[a-z0-9]+)+$`)
	for _, m := range all() {
		require.False(t, seen[m.name], "two mutants are called %s", m.name)
		seen[m.name] = true
		require.Regexp(t, named, m.name)
		require.NotEmpty(t, m.breaks, m.name)
		require.False(t, strings.HasSuffix(m.breaks, "."), m.name)
		require.NotEmpty(t, m.checks, m.name)
		for _, c := range m.checks {
			require.NotEmpty(t, c.pkg(), c)
			require.Positive(t, c.limit, c)
		}
	}
}

// These constants form a small module with two guards, only one of which has a test.
const (
	guardSource = `package guard

func Least(n int) bool { return n >= 3 }

func Most(n int) bool { return n <= 5 }
`
	guardTest = `package guard

import "testing"

func TestLeast(t *testing.T) {
	if Least(2) || !Least(3) || !Most(3) {
		t.Fatal("wrong")
	}
}
`
)

func guarded(t *testing.T) *runner {
	t.Helper()
	dir := t.TempDir()
	for name, text := range map[string]string{
		"go.mod": "module guard\n\ngo 1.27\n", "go.work": "go 1.27\n\nuse .\n", "guard.go": guardSource, "guard_test.go": guardTest,
	} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	return &runner{root: dir, scratch: t.TempDir(), baselines: map[check]func() error{}}
}

func TestAMutantIsReportedAsCaughtSurvivingOrInvalid(t *testing.T) {
	l := guarded(t)
	tests := check{"./.", time.Minute}
	examine := func(old, replacement string) verdict {
		return l.examine(t.Context(), mutant{name: "guard/a-mistake", file: "guard.go", old: old, new: replacement, checks: []check{tests}})
	}
	caught := examine("n >= 3", "n > 3")
	require.NoError(t, caught.err)
	require.True(t, caught.caught)
	require.Equal(t, "TestLeast", caught.how)
	survivor := examine("n <= 5", "n < 5")
	require.NoError(t, survivor.err)
	require.False(t, survivor.caught)

	require.ErrorContains(t, examine("n <= 5", "n <= five").err, "doesn't compile")
	require.ErrorContains(t, examine("n <= 6", "n < 6").err, "occurs 0 times")
	require.ErrorContains(t, examine("return", "panic").err, "occurs 2 times")
	require.ErrorContains(t, examine("n <= 5", "n <= 5").err, "changes nothing")
	require.ErrorContains(t, examine("n <= 5", "n<=4").err, "gofmt")

	text, err := os.ReadFile(filepath.Join(l.root, "guard.go"))
	require.NoError(t, err)
	require.Equal(t, guardSource, string(text), "the tree is never touched")
}

func TestAMutantThatNoLongerFitsIsReported(t *testing.T) {
	var out bytes.Buffer
	err := checkFit(guarded(t).root, []mutant{
		{name: "guard/fits", file: "guard.go", old: "n >= 3", new: "n > 3"},
		{name: "guard/renamed", file: "guard.go", old: "count >= 3", new: "count > 3"},
		{name: "guard/moved", file: "gone.go", old: "n >= 3", new: "n > 3"},
	}, &out)
	require.Equal(t, "1 of 3 mutants fit the code\n", out.String())
	require.ErrorContains(t, err, "guard/renamed")
	require.ErrorContains(t, err, "guard/moved")
}

func TestChecksThatRunNothingAreErrors(t *testing.T) {
	l := guarded(t)
	require.ErrorContains(t, l.checkBaseline(t.Context(), check{"./. -run ^TestNothing$", time.Minute}), "runs no test")
}

func TestAFailureWithoutAMutantCatchesNothing(t *testing.T) {
	l := guarded(t)
	broken := strings.Replace(guardSource, "n >= 3", "n >= 4", 1)
	require.NoError(t, os.WriteFile(filepath.Join(l.root, "guard.go"), []byte(broken), 0o600))
	m := mutant{name: "guard/a-mistake", file: "guard.go", old: "n <= 5", new: "n < 5", checks: []check{{"./.", time.Minute}}}
	require.ErrorContains(t, l.examine(t.Context(), m).err, "fails without any mutant, in TestLeast")
}

func TestTheCauseOfATestsEndIsNamed(t *testing.T) {
	for _, c := range []struct{ title, out, test, cause string }{
		{"a test", "=== RUN\n--- FAIL: TestA (0.1s)\n    --- FAIL: TestA/b\nFAIL\n", "TestA", ""},
		{"the time limit", "panic: test timed out after 1m\n\trunning tests:\n\t\tTestB/c (1m0s)\nFAIL\n", "TestB", "no end"},
		{"memory", "fatal error: runtime: out of memory\nFAIL\n", "", "out of memory"},
		{"goroutines", "goleak: Errors on successful test run: found unexpected goroutines:\nFAIL\n", "", "goroutines left"},
		{"a panic", "panic: index out of range\nFAIL\n", "", "panic"},
		{"something else", "FAIL\n", "", ""},
	} {
		t.Run(c.title, func(t *testing.T) {
			require.Equal(t, c.test, culprit([]byte(c.out)))
			require.Equal(t, c.cause, cause([]byte(c.out)))
		})
	}
}

func TestTheReportListsVerdictsAndFailsOnErrorsOrALowCatchRate(t *testing.T) {
	tests := check{"./guard", time.Minute}
	mutants := []mutant{{name: "guard/caught", breaks: "one"}, {name: "guard/survived", breaks: "two"}}
	caught := verdict{caught: true, by: tests, how: "TestLeast", took: 2 * time.Second}
	end := func(least float64, verdicts ...verdict) (string, error) {
		var out bytes.Buffer
		r := &report{out: &out, mutants: mutants, verdicts: make([]verdict, len(mutants))}
		for i, v := range verdicts {
			r.add(i, v)
		}
		out.Reset()
		err := r.end(least)
		return out.String(), err
	}

	out, err := end(50, caught, verdict{})
	require.NoError(t, err)
	require.Contains(t, out, "TestLeast of guard")
	require.Contains(t, out, "SURVIVED  two")
	require.Contains(t, out, "2 mutants: 1 caught, 1 survived (50.0 % caught), 0 errors")

	_, err = end(95, caught, verdict{})
	require.ErrorContains(t, err, "50.0 % of the mutants were caught, want 95 %")
	_, err = end(95, caught, verdict{err: os.ErrNotExist})
	require.ErrorIs(t, err, os.ErrNotExist)
}

func TestAPatternThatMatchesNoMutantIsAnError(t *testing.T) {
	require.ErrorContains(t, run(t.Context(), []string{"-run", "gizmo"}, &bytes.Buffer{}), `no mutant matches "gizmo"`)
}
