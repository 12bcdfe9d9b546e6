package saga

import (
	"errors"
	"strings"
	"time"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/base/systemevent"
	"github.com/troupe-go/troupe/persistence/reminder"
)

// event is the stored form of all that happens to a saga. Its field names and kinds never change. An
// event of a new kind needs a new registered name, so that older releases refuse it.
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
}

// String describes the event, for the reports of the simulator.
func (e event) String() string {
	text := strings.TrimSpace(string(e.Kind) + " " + e.Step)
	if e.InDoubt {
		text += " (in doubt)"
	}
	if e.Failure != nil {
		text += ": " + e.Failure.Text
	}
	return strings.TrimSpace(text + " " + string(e.JSON))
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
	eventParked       eventKind = "parked"       // a compensation has failed permanently
	eventIncompatible eventKind = "incompatible" // parked, because the release can't continue the saga
	eventResumed      eventKind = "resumed"
	eventSkipped      eventKind = "skipped"
)

// planned is a step as it was when a saga began.
type planned struct {
	Name        string   `msgpack:"name"`
	Kind        stepKind `msgpack:"kind,omitempty"`
	Compensates bool     `msgpack:"compensates,omitempty"`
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
