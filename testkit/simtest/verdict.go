package simtest

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"
	"unicode"
)

// verdict is the testing.TB that [World.T] returns. It collects the failures of one run instead of
// passing them to the real test, so that the seed can be shrunk before it is reported.
type verdict struct {
	testing.TB
	w            *World
	quiet        atomic.Bool // suppresses logging, in reruns and after a hang
	failedBefore bool        // the test had failed before the run began

	failed, skipped bool
	outer           bool // the enclosing test was failed directly, not via World.T
	// exited is set if the simulation's test function was aborted by a runtime.Goexit that didn't
	// come from World.T, such as a call of Fatal on the enclosing test.
	exited   bool
	text     []string
	cleanups []func()
	// at is the virtual time of the run's first failure.
	at   time.Duration
	site string // file and line of the first failure in the user's code
	// identity is a fingerprint of the first failure. Shrinking compares it to decide whether two
	// runs fail in the same way.
	identity string
}

func (v *verdict) Helper()       {}
func (v *verdict) Failed() bool  { return v.failed || !v.failedBefore && v.TB.Failed() }
func (v *verdict) Skipped() bool { return v.skipped }

// Cleanup registers f to run when this world has closed. It doesn't defer f to the end of the test,
// because one test may run thousands of worlds.
func (v *verdict) Cleanup(f func()) { v.cleanups = append(v.cleanups, f) }

// clean runs the functions registered with Cleanup, in reverse order. It continues even if one of
// them calls runtime.Goexit.
func (v *verdict) clean() {
	if last := len(v.cleanups) - 1; last >= 0 {
		f := v.cleanups[last]
		v.cleanups = v.cleanups[:last]
		defer v.clean()
		f()
	}
}

func (v *verdict) add(text string) {
	text = withoutLabels(text)
	v.text = append(v.text, text)
	if v.failed {
		return
	}
	v.failed, v.at, v.identity = true, v.w.Elapsed(), v.w.identity
	if v.identity != "" {
		return
	}
	// Include two frames in the fingerprint, because different checks may share one assertion in a
	// helper function.
	frames := callers()
	if len(frames) > 0 {
		v.site = frames[0].place()
	}
	first, _, _ := strings.Cut(text, "\n")
	v.identity = listFrames(frames, 2) + v.w.template(first)
}

func (v *verdict) Fail() {
	if !v.failed {
		v.add("the test was marked as failed, without a message")
	}
}

func (v *verdict) FailNow() {
	v.Fail()
	if v.w.searching {
		panic(modelFailed{})
	}
	runtime.Goexit()
}

func (v *verdict) Error(args ...any)                 { v.add(fmt.Sprintln(args...)) }
func (v *verdict) Errorf(format string, args ...any) { v.add(fmt.Sprintf(format, args...)) }

func (v *verdict) Fatal(args ...any) {
	v.Error(args...)
	v.FailNow()
}

func (v *verdict) Fatalf(format string, args ...any) {
	v.Errorf(format, args...)
	v.FailNow()
}

func (v *verdict) Log(args ...any) { v.Logf("%s", strings.TrimSuffix(fmt.Sprintln(args...), "\n")) }

func (v *verdict) Logf(format string, args ...any) {
	if !v.quiet.Load() {
		v.TB.Logf(format, args...)
	}
}

func (v *verdict) Skip(args ...any) { v.Skipf("%s", fmt.Sprint(args...)) }
func (v *verdict) SkipNow()         { v.Skipf("") }

func (v *verdict) Skipf(format string, args ...any) {
	v.skipped, v.w.failed = true, true // makes a coroutine propagate the Goexit to the script
	v.text = append(v.text, fmt.Sprintf(format, args...))
	runtime.Goexit()
}

// withoutLabels strips the labels and the stack trace from a testify failure message. It returns
// the user's own message, followed by the error.
func withoutLabels(text string) string {
	if !strings.Contains(text, "\tError Trace:") {
		return strings.TrimSpace(text)
	}
	parts, label := map[string][]string{}, ""
	for line := range strings.Lines(text) {
		head, rest, _ := strings.Cut(strings.TrimPrefix(line, "\t"), "\t")
		head = strings.TrimSpace(head)
		if head != "" {
			label = head
		}
		rest = strings.TrimRight(rest, " \t\n")
		if rest != "" {
			parts[label] = append(parts[label], rest)
		}
	}
	return strings.Join(append(parts["Messages:"], parts["Error:"]...), "\n")
}

// templateWords is the number of leading words of a failure message that are compared to decide
// whether two runs fail in the same way.
const templateWords = 8

// template returns a fingerprint of a failure message: its first words, without the ids, node names
// and numbers that shrinking may change. It preserves whether a number is zero, negative or
// positive, so "2 charges" differs from "0 charges".
func (w *World) template(text string) string {
	var words []string
	for _, word := range strings.FieldsFunc(text, func(r rune) bool { return unicode.IsSpace(r) || strings.ContainsRune(`,;:()[]{}"`, r) }) {
		switch {
		case word == "0":
		case len(word) > 1 && word[0] == '-' && unicode.IsDigit(rune(word[1])):
			word = "-"
		case strings.ContainsFunc(word, unicode.IsDigit), slices.ContainsFunc(w.nodes, func(n *Node) bool { return n.name == word }):
			continue
		}
		words = append(words, word)
		if len(words) == templateWords {
			break
		}
	}
	return strings.Join(words, " ")
}
