package simtest

import (
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"
)

// Measure runs script once with the given seed, outside of a Go test. It is meant for programs that
// take measurements in virtual time. It blocks until the script returns, and returns an error in
// the cases in which a test would fail.
func Measure(seed uint64, script func(w *World)) error {
	t := &outside{}
	s := &scenario{t: t, where: ".", script: script, limits: defaultHangLimits(24 * time.Hour)}
	apart(func() { s.conclude([]*outcome{s.play(take{seed: seed, first: true})}) })
	if t.failed {
		return errors.New(strings.Join(t.said, "\n"))
	}
	return nil
}

// outside is the minimal testing.TB that [Measure] uses in place of a real test.
type outside struct {
	testing.TB // always nil; embedded only to satisfy the interface
	failed     bool
	said       []string
}

func (o *outside) Helper()       {}
func (o *outside) Name() string  { return "measure" }
func (o *outside) Failed() bool  { return o.failed }
func (o *outside) Skipped() bool { return false }
func (o *outside) Skip(...any)   { runtime.Goexit() }
func (o *outside) Fail()         { o.failed = true }

func (o *outside) FailNow() {
	o.failed = true
	runtime.Goexit()
}

func (o *outside) Logf(format string, args ...any) {
	o.said = append(o.said, fmt.Sprintf(format, args...))
}

func (o *outside) Errorf(format string, args ...any) {
	o.Logf(format, args...)
	o.Fail()
}

func (o *outside) Fatalf(format string, args ...any) {
	o.Logf(format, args...)
	o.FailNow()
}
