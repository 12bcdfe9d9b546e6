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

// verdict stands between a world and its test: it collects the reasons why the seed fails
// until the whole report can be written.
type verdict struct {
	testing.TB
	w            *World
	quiet        atomic.Bool // nothing is logged
	failedBefore bool        // the test had failed before the run began

	failed, skipped bool
	outer           bool // the failure bypassed the verdict
	exited          bool // and cut the script short
	text            []string
	cleanups        []func()
	// The rest describes the first failure.
	at       time.Duration
	site     string // in the user's code
	identity string // the same for runs that fail in the same way
}

func (v *verdict) Helper()       {}
func (v *verdict) Failed() bool  { return v.failed || !v.failedBefore && v.TB.Failed() }
func (v *verdict) Skipped() bool { return v.skipped }

// Cleanup runs f when the world has closed. A test may run thousands of worlds, so f can't wait for its end.
func (v *verdict) Cleanup(f func()) { v.cleanups = append(v.cleanups, f) }

// clean runs the functions of Cleanup, the last first, even if one of them ends the goroutine.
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
	// The callers of an assertion count too, because a helper may hold the assertion for all of them.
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
	v.skipped, v.w.failed = true, true // a strand must pass the Goexit on
	v.text = append(v.text, fmt.Sprintf(format, args...))
	runtime.Goexit()
}

// withoutLabels reduces a message of testify to its statement: first the user's own message, then the error.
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

// templateWords is how many words of a message identify a failure.
const templateWords = 8

// template returns the beginning of a message without what shrinking may change: ids, names of nodes and
// numbers. Only the sign of a number stays, so "2 charges" differs from "0 charges".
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
