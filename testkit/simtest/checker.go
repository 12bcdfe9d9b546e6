package simtest

import (
	"errors"
	"fmt"
)

// Checker checks invariants of a world. Its Check runs after every event, so it must be
// quick if nothing has changed. An error fails the seed.
type Checker interface {
	// Name returns the name of the checked invariants, for failure messages.
	Name() string
	// Check checks the world after an event.
	Check(w *World) error
}

// EndChecker is a Checker that also checks the world when the script has returned.
type EndChecker interface {
	// CheckEnd checks the world. An error fails the seed.
	CheckEnd(w *World) error
}

// Violation is an error that a [Checker] can return to identify the entity or node involved. The
// failure report then shows the steps that concern that entity or node.
type Violation struct {
	// About lists strings, such as entity ids or node addresses, that identify the subject of the
	// violation. The report shows the events, calls and messages that contain them. Default: the
	// ids that occur in Text.
	About []string
	// Text describes which invariant is broken, and how.
	Text string
}

// Error returns the text.
func (v *Violation) Error() string { return v.Text }

func violation(about []string, format string, args ...any) error {
	return &Violation{About: about, Text: fmt.Sprintf(format, args...)}
}

// broken fails the seed with the error of a checker.
func (w *World) broken(c Checker, when string, err error) {
	w.t.Helper()
	if v, ok := errors.AsType[*Violation](err); ok {
		w.concerns(v.About...)
	}
	w.identity = c.Name() + w.template(err.Error())
	w.fail(fmt.Sprintf("invariant %s is broken%s: %v", c.Name(), when, err))
}

// concerns sets the ids or addresses on which the failure report focuses. Call it just before
// failing the seed. It has no effect if the seed has already failed.
func (w *World) concerns(words ...string) {
	if !w.t.Failed() {
		w.about = words
	}
}

// Watch adds a checker to the world.
func (w *World) Watch(c Checker) { w.checkers = append(w.checkers, c) }

func (w *World) check() {
	for _, c := range w.checkers {
		if err := c.Check(w); err != nil {
			w.broken(c, "", err)
		}
	}
}

func (w *World) checkEnd() {
	w.t.Helper()
	for _, check := range w.histories {
		check()
	}
	for _, c := range w.checkers {
		if e, ok := c.(EndChecker); ok {
			if err := e.CheckEnd(w); err != nil {
				w.broken(c, " at the end", err)
			}
		}
	}
}
