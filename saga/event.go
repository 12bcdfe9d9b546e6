package saga

import (
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/base/systemevent"
	"github.com/troupe-go/troupe/persistence/reminder"
)

// event is the stored form of all that happens to a saga. Its field names and kinds never change. Older
// releases ignore events of new kinds, so a saga with such events must make them park it; see mirror.go.
type event struct {
	Kind eventKind `msgpack:"kind"`
	At   time.Time `msgpack:"at"`
	Step string    `msgpack:"step,omitempty"`
	// JSON is the new state, if the state has changed; or the value of a signal.
	JSON []byte `msgpack:"json,omitempty"`
	// Until is the deadline of the saga, the end of a wait, the time of the next attempt, or in the last event the saga's expiry.
	Until   *time.Time `msgpack:"until,omitempty"`
	Failure *failure   `msgpack:"failure,omitempty"`
	Plan    []planned  `msgpack:"plan,omitempty"`
	// Omittable has the fields of the state that JSON may leave out, so that a later release can tell them from new ones.
	Omittable []string `msgpack:"omittable,omitempty"`
	// InDoubt says that the action of the step may have had an effect.
	InDoubt bool `msgpack:"in_doubt,omitempty"`

	// Only branching sagas have the following fields.

	// Route is in the first event, and in an event with which the saga takes over the steps of a later release.
	Route *route `msgpack:"route,omitempty"`
	// Visit is the number of the visit that begins; 0 for the final action.
	Visit int `msgpack:"visit,omitempty"`
	// Signal is the value of a signal, and Token identifies the call that has sent it.
	Signal []byte `msgpack:"signal,omitempty"`
	Token  string `msgpack:"token,omitempty"`
	// Certain overrules InDoubt in a parking, where that is always set, so that release 0.5 stays at its guard.
	Certain bool `msgpack:"certain,omitempty"`
	// Mirror marks an event that is meant only for release 0.5.
	Mirror bool `msgpack:"mirror,omitempty"`
}

// String describes the event, for the reports of the simulator.
func (e event) String() string {
	if e.Mirror {
		return "mirror for release 0.5"
	}
	text := strings.TrimSpace(e.Kind.shown() + " " + e.Step)
	if e.InDoubt && !e.Certain {
		text += " (in doubt)"
	}
	if e.Failure != nil {
		text += ": " + e.Failure.Text
	}
	return strings.TrimSpace(text + " " + string(e.JSON) + string(e.Signal))
}

// Inspect returns the event without the state and the value of a signal. The management API shows
// this form if the saga's state may have something to hide.
func (e event) Inspect() any {
	e.JSON, e.Signal = nil, nil
	return e
}

type eventKind string

const (
	eventStarted      eventKind = "started"
	eventWaiting      eventKind = "waiting"      // a sleep or a wait for a signal has begun
	eventSignalled    eventKind = "signalled"    // for the current step or a later one
	eventDone         eventKind = "done"         // a step, in the forward direction
	eventFailed       eventKind = "failed"       // an attempt, which is retried
	eventAborted      eventKind = "aborted"      // the saga won't complete; an attempt may still be running
	eventReversed     eventKind = "reversed"     // no attempt is running, and the compensations begin
	eventCompensated  eventKind = "compensated"  // a step
	eventParked       eventKind = "parked"       // a compensation, the final action or a decision has failed permanently
	eventIncompatible eventKind = "incompatible" // parked, because the release can't continue the saga
	eventResumed      eventKind = "resumed"
	eventSkipped      eventKind = "skipped"
)

// The kinds that only branching sagas have. Most replace the kind with the same name.
const (
	pathPrefix eventKind = "path-"

	pathEntered     = pathPrefix + "entered"   // a visit, or the final action
	pathTimedOut    = pathPrefix + "timed-out" // a wait that has a successor for that case
	pathEnded       = pathPrefix + "ended"
	pathSignalled   = pathPrefix + eventSignalled
	pathDone        = pathPrefix + eventDone
	pathReversed    = pathPrefix + eventReversed
	pathCompensated = pathPrefix + eventCompensated
	pathSkipped     = pathPrefix + eventSkipped
)

func (k eventKind) ofPath() bool { return strings.HasPrefix(string(k), string(pathPrefix)) }

// shown returns the kind as users see it.
func (k eventKind) shown() string { return strings.TrimPrefix(string(k), string(pathPrefix)) }

// route is what a branching saga begins with. A saga is branching if a step has a condition or names a successor, or if there is a
// final action. All other sagas are linear.
type route struct {
	Steps    []planned  `msgpack:"steps"`
	Final    string     `msgpack:"final,omitempty"`
	Deadline *time.Time `msgpack:"deadline,omitempty"`
}

// planned is a step as it was when a saga began.
type planned struct {
	Name        string   `msgpack:"name"`
	Kind        stepKind `msgpack:"kind,omitempty"`
	Compensates bool     `msgpack:"compensates,omitempty"`
	Conditional bool     `msgpack:"conditional,omitempty"`
	Chooses     bool     `msgpack:"chooses,omitempty"`
	Next        string   `msgpack:"next,omitempty"`
	OnTimeout   string   `msgpack:"on_timeout,omitempty"`
}

func (s planned) branches() bool {
	return s.Conditional || s.Chooses || s.Next != "" || s.OnTimeout != ""
}

func indexOf(steps []planned, name string) int {
	return slices.IndexFunc(steps, func(s planned) bool { return s.Name == name })
}

type stepKind string

const (
	kindAction stepKind = ""
	kindSleep  stepKind = "sleep"
	kindSignal stepKind = "signal"
)

// latest is the last time that a reminder can have. Later times mean the same in practice.
func latest() time.Time { return time.Date(2261, 1, 1, 0, 0, 0, 0, time.UTC) }

// optional returns t for [event].Until.
func optional(t time.Time) *time.Time {
	if t.IsZero() {
		return nil
	}
	t = earliest(t, latest())
	return &t
}

func (e event) until() time.Time {
	if e.Until == nil {
		return time.Time{}
	}
	return *e.Until
}

// earliest returns the earlier of two times. The zero time means never.
func earliest(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}

// due reports whether t has come. The zero time never does.
func due(t, now time.Time) bool { return !t.IsZero() && !now.Before(t) }

// Register registers the messages and events of this package. [Start] calls it. A program that decodes
// all events of a journal without running sagas has to call it too.
func Register(reg *codec.Registry) error {
	return errors.Join(
		reminder.Register(reg),
		codec.Register[event](reg, systemevent.SagaProgress, codec.PermissionMember),
		codec.Register[request](reg, "troupe.saga.Request.v1", codec.PermissionMember),
		codec.Register[answer](reg, "troupe.saga.Answer.v1", codec.PermissionMember),
		codec.Register[findLocal](reg, "troupe.saga.FindLocal.v1", codec.PermissionMember),
		codec.Register[foundLocal](reg, "troupe.saga.FoundLocal.v1", codec.PermissionMember),
	)
}
