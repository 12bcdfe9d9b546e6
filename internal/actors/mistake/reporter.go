package mistake

import (
	"fmt"
	"reflect"
	"sync/atomic"

	"github.com/troupe-go/troupe/internal/base/concurrent"
)

// Kind is a kind of mistake. Its value is the field "mistake" of the log line.
type Kind string

// The kinds of mistakes, which docs/guides/common-mistakes.md describes.
const (
	WrongHook       Kind = "hook"
	ForeignTimer    Kind = "timer"
	KeptRequest     Kind = "kept-request"
	KeptContext     Kind = "kept-context"
	NoAnswer        Kind = "no-answer"
	CommandID       Kind = "command-id"
	Unfenced        Kind = "unfenced"
	ChangedState    Kind = "changed-state"
	UnsharedAppends Kind = "unshared-appends"
	LongHistory     Kind = "long-history"
	LossySnapshot   Kind = "lossy-snapshot"
)

// Reporter reports each kind of mistake once per type, so its memory is bounded by the program's
// types. It is safe for concurrent use.
type Reporter struct {
	// Warn writes a report to the system's log.
	Warn func(kind Kind, typ reflect.Type, text string)

	// failTest is the function that was passed to SetTest. It is nil in production.
	failTest atomic.Pointer[func(format string, args ...any)]

	seen    concurrent.Map // set of the (kind of mistake, Go type) pairs already checked or reported
	ignored atomic.Value   // the []reflect.Type that was passed to IgnoreFieldsOf
}

type key struct {
	kind Kind
	typ  reflect.Type
}

// Seen reports whether the mistake was already reported for the type.
func (r *Reporter) Seen(kind Kind, typ reflect.Type) bool {
	_, seen := r.seen.Load(key{kind, typ})
	return seen
}

// first records the mistake, and reports whether it is new.
func (r *Reporter) first(kind Kind, typ reflect.Type) bool {
	if r.Seen(kind, typ) {
		return false
	}
	_, seen := r.seen.LoadOrStore(key{kind, typ}, struct{}{})
	return !seen
}

// Report logs a mistake, unless it was already reported for the type.
func (r *Reporter) Report(kind Kind, typ reflect.Type, format string, args ...any) {
	if r.first(kind, typ) {
		r.Warn(kind, typ, fmt.Sprintf(format, args...))
	}
}

// SetTest enables the checks that are too expensive for production. They report a mistake by calling
// fail, such as the method Errorf of a test. Only the test kits call SetTest.
func (r *Reporter) SetTest(fail func(format string, args ...any)) { r.failTest.Store(&fail) }

// InTest reports whether [Reporter.SetTest] was called.
func (r *Reporter) InTest() bool { return r.failTest.Load() != nil }

// Fail fails the test, unless the mistake was already reported for the type. Outside tests, it does
// nothing.
func (r *Reporter) Fail(kind Kind, typ reflect.Type, format string, args ...any) {
	if fail := r.failTest.Load(); fail != nil && r.first(kind, typ) {
		(*fail)(format, args...)
	}
}
