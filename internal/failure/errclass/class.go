package errclass

import (
	"context"
	"errors"
	"slices"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/base/outage"
	"github.com/troupe-go/troupe/internal/messaging/asks"
)

// Class indicates who is at fault for an error, and whether retrying the request can help.
type Class string

// The values of [Class].
const (
	// Invalid means that the sender is at fault, and the request can never succeed.
	Invalid Class = "invalid"
	// NotDone means that the failure is temporary, and the request had no effect.
	NotDone Class = "not done"
	// InDoubt means that the failure is temporary, and the request may have taken effect.
	InDoubt Class = "in doubt"
	// Permanent means that a retry of the request would fail too.
	Permanent Class = "permanent"
	// Broken means that stored data or the deployment is at fault. The request keeps failing until
	// that is repaired.
	Broken Class = "broken"
)

// Temporary reports whether the same request may succeed later without an operator.
func (c Class) Temporary() bool { return c == NotDone || c == InDoubt }

// Blameless reports whether the failure is unrelated to the request's content. Such a request must
// not be rejected as bad.
func (c Class) Blameless() bool { return c.Temporary() || c == Broken }

// An application wraps one of these errors to choose the class of its own error. An error that
// wraps both is temporary.
var (
	ErrTemporary = codec.NewError("troupe.feed.Temporary", "temporary failure")
	ErrPermanent = codec.NewError("troupe.feed.Permanent", "permanent failure")
)

// ErrCommandKey marks the error of a command whose key is too long. Keys often come from clients.
var ErrCommandKey = codec.NewError("troupe.persistence.CommandKey", "the key of the command is too long")

// ErrBadData marks the error of an effect that can't be stored because of the values in it, such as
// an empty id. Without the mark, the program's setup or its store may be at fault.
var ErrBadData = errors.New("the effect contains invalid data")

// Mark returns an error with the text of err that matches both err and mark, also on other nodes.
// Mark(nil, mark) is nil.
func Mark(err, mark error) error {
	if err == nil {
		return nil
	}
	return &markedError{err, mark}
}

type markedError struct{ cause, mark error }

func (e *markedError) Error() string   { return e.cause.Error() }
func (e *markedError) Unwrap() []error { return []error{e.cause, e.mark} }

// Rule assigns Class to every error that wraps one of Targets.
type Rule struct {
	Class   Class
	Targets []error
}

// named returns a rule that assigns c to the errors that codec.NewError has created under names,
// which omit the prefix "troupe.".
func named(c Class, names ...string) Rule {
	r := Rule{Class: c}
	for _, name := range names {
		r.Targets = append(r.Targets, codec.NewError("troupe."+name, name))
	}
	return r
}

// outcomes holds the rules for errors that describe the result of a whole operation. They take
// precedence over the causes that such errors wrap.
var outcomes = []Rule{
	{InDoubt, []error{ErrTemporary}}, // the application's own verdicts
	{Permanent, []error{ErrPermanent}},
	named(Permanent, "saga.Parked", "saga.Compensated"),
	named(Broken, "persistence.Corrupt", "replicated.Diverged"),
	named(InDoubt, "persistence.InDoubt", "stream.Interrupted", "ddata.NotEnough", "ddata.TooFewNodes", "ddata.NotStored"),
	named(Invalid, "sharding.InvalidID", "saga.NotFound", "saga.Status", "saga.TooLarge"),
}

// causes holds the rules for low-level causes of a failure. The first rule that matches wins.
var causes = []Rule{
	{InDoubt, []error{context.DeadlineExceeded, context.Canceled}},
	named(InDoubt, "client.Disconnected"),
	{NotDone, []error{actor.ErrOverloaded, actor.ErrMailboxFull, actor.ErrStashFull, actor.ErrBackpressure}},
	{NotDone, asks.Refusals},
	{InDoubt, []error{actor.ErrStopped, actor.ErrDeadLetter}},
	named(InDoubt, "persistence.Fenced", "persistence.Conflict", "persistence.Closed", "sharding.Replaced",
		"client.Closed", "delivery.Closed", "pubsub.Gap", "stream.Overflow"),
}

// lastResort holds the rules that apply only if no other rule matches.
var lastResort = []Rule{named(Broken, "persistence.Recovery")}

// Of returns the class of err. The extra rules in more apply only if no built-in rule for outcomes
// or temporary causes matches.
func Of(err error, more ...Rule) Class {
	c := ofCause(err, more)
	if c == NotDone && errors.Is(err, asks.ErrHandled) {
		return InDoubt
	}
	return c
}

// ofCause returns the class of err without considering whether a handler has received the request.
func ofCause(err error, more []Rule) Class {
	if c, ok := match(err, outcomes); ok {
		return c
	}
	if letter, dead := errors.AsType[*actor.DeadLetterError](err); dead {
		return ofDeadLetter(letter)
	}
	if errors.Is(err, asks.ErrUnsent) {
		return ofUnsent(err, more)
	}
	if c, ok := match(err, causes); ok {
		return c
	}
	if outage.Network(err) || outage.Database(err) {
		return InDoubt
	}
	if c, ok := match(err, slices.Concat(more, lastResort)); ok {
		return c
	}
	return Permanent
}

// ofUnsent returns the class of an error that wraps the timeout of a request that was never sent.
func ofUnsent(err error, more []Rule) Class {
	if slices.ContainsFunc(asks.Unmarked(err), func(other error) bool { return ofCause(other, more) == InDoubt }) {
		return InDoubt
	}
	return NotDone
}

func match(err error, rules []Rule) (Class, bool) {
	for _, r := range rules {
		if slices.ContainsFunc(r.Targets, func(target error) bool { return errors.Is(err, target) }) {
			return r.Class, true
		}
	}
	return "", false
}

func ofDeadLetter(letter *actor.DeadLetterError) Class {
	switch letter.Reason {
	case actor.DropStopped, actor.DropMailboxFull, actor.DropStashFull, actor.DropBufferFull,
		actor.DropBackpressure, actor.DropOverBudget, actor.DropOverloaded, actor.DropNoRoutee:
		if !letter.Answer {
			return NotDone
		}
	case actor.DropUnreachable, actor.DropQuarantined:
		if !letter.Answer && errors.Is(letter.Cause, asks.ErrUnsent) {
			return NotDone
		}
	case actor.DropTooLarge:
		if letter.Answer {
			return Permanent
		}
		return Invalid
	case actor.DropEncode, actor.DropDecode: // a type isn't registered, or the nodes run different releases
		return Broken
	}
	return InDoubt
}
