package simtest

import (
	"fmt"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// trial stands in for a test that may fail, and records the failure.
type trial struct {
	testing.TB
	mu     sync.Mutex
	failed bool
	text   strings.Builder
}

func (v *trial) Helper() {}

func (v *trial) Failed() bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.failed
}

func (v *trial) Logf(format string, args ...any) {
	v.mu.Lock()
	defer v.mu.Unlock()
	fmt.Fprintf(&v.text, format+"\n", args...)
}

func (v *trial) Errorf(format string, args ...any) {
	v.Logf(format, args...)
	v.mu.Lock()
	defer v.mu.Unlock()
	v.failed = true
}

func (v *trial) FailNow()                          { runtime.Goexit() }
func (v *trial) Fatalf(format string, args ...any) { v.Errorf(format, args...); v.FailNow() }

// onTrial returns a scenario whose failure doesn't fail t.
func onTrial(t *testing.T, script func(w *World)) (*scenario, *trial) {
	v := &trial{TB: t}
	return &scenario{t: v, where: "example.org/pkg", script: script, budget: time.Hour, limits: defaultHangLimits(time.Hour)}, v
}

// reportOf runs seeds of which one must fail, and returns the report.
func reportOf(t *testing.T, s *scenario, seeds ...uint64) string {
	t.Helper()
	apart(func() { s.all(seeds, 1) })
	v := s.t.(*trial)
	require.True(t, v.failed, "the script had to fail; it said: %s", v.text.String())
	return v.text.String()
}

// failing runs a script that must fail and returns what it reports.
func failing(t *testing.T, script func(w *World)) string {
	t.Helper()
	s, _ := onTrial(t, script)
	return reportOf(t, s, 7)
}

// FirstFailure runs the seeds from first on, up to 100 of them, and returns the report of the first that fails. It
// also checks that the command in the report replays the failure.
func FirstFailure(t *testing.T, first uint64, script func(w *World)) string {
	t.Helper()
	var seeds []uint64
	for i := range uint64(100) {
		seeds = append(seeds, first+i)
	}
	s, _ := onTrial(t, script)
	s.pages = *flagPages
	text := reportOf(t, s, seeds...)
	require.LessOrEqual(t, strings.Count(text, "\n"), reportLines, text)

	flags := map[string]string{}
	for word := range strings.FieldsSeq(strings.Split(text, "\n")[1]) {
		name, value, _ := strings.Cut(word, "=")
		flags[name] = value
	}
	var seed uint64
	_, err := fmt.Sscan(flags["-sim.seed"], &seed)
	require.NoError(t, err)
	s, _ = onTrial(t, script)
	s.budget, s.pages = 0, *flagPages
	s.plan, err = parsePlan(flags["-sim.off"], flags["-sim.keep"])
	require.NoError(t, err)
	_, want, _ := strings.Cut(text, "broken:")
	_, got, _ := strings.Cut(reportOf(t, s, seed), "broken:")
	require.Equal(t, want, got, "the replay of\n%s", text)
	return text
}
