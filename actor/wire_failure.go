package actor

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/actors/handle"
	"github.com/troupe-go/troupe/internal/base/outage"
	"github.com/troupe-go/troupe/internal/messaging/asks"
	"github.com/troupe-go/troupe/internal/wire"
)

// sentinels are the errors that keep their identity when sent to another node. The index
// is the code on the wire, so the order must not change and new errors go at the end.
var sentinels = []error{
	nil, ErrStopped, ErrNameTaken, ErrBadName, ErrMailboxFull, ErrTimeout, ErrDeadLetter, ErrNoRecipient,
	ErrStashFull, handle.ErrAttached, ErrBackpressure, ErrKilled, ErrCallCycle,
	ErrStashed, context.DeadlineExceeded, context.Canceled,
	codec.ErrUnregistered, codec.ErrMalformed, codec.ErrTooLarge, codec.ErrTooDeep, codec.ErrDenied,
	ErrOverloaded, ErrCancelled, ErrMoved,
}

// RemoteError is an error from another node. It has the original text, and errors.Is and
// errors.As still recognise the errors of this package and of [context],
// [*DeadLetterError], [*PanicError], and errors of [codec.NewError] and
// [codec.RegisterError]. A PanicError arrives with a text as its value, and without its
// stack.
type RemoteError struct {
	Text   string
	causes []error

	abandoned bool // whether the other node failed the ask early because its handler failed
}

// Error returns the text of the original error.
func (e *RemoteError) Error() string { return e.Text }

// Unwrap returns the errors that errors.Is and errors.As recognise.
func (e *RemoteError) Unwrap() []error { return e.causes }

// AppendWire appends the wire form of the failure: the code of the first sentinel error that Err
// matches, the error text, and tagged fields (facts) from which the receiver restores the other
// matches for errors.Is and errors.As.
func (f Failure) AppendWire(s codec.Scope, b []byte) ([]byte, error) {
	f.Err = f.cause()
	var codes []uint64
	for i, sentinel := range sentinels[1:] {
		if sentinel == context.DeadlineExceeded && errors.Is(f.Err, ErrTimeout) && !wraps(f.Err, sentinel) {
			continue // implied by the code of ErrTimeout
		}
		if errors.Is(f.Err, sentinel) {
			codes = append(codes, uint64(i+1))
		}
	}
	first := uint64(0)
	if len(codes) > 0 {
		first, codes = codes[0], codes[1:]
	}
	text := wire.BoundedErrorText(f.Err.Error())
	b = wire.AppendFailure(b, first, text)
	b = appendOutcome(b, f.Err, text)
	for _, code := range codes {
		b = wire.AppendFact(b, wire.FactSentinel, wire.AppendUvarint(nil, code))
	}
	if letter, ok := errors.AsType[*DeadLetterError](f.Err); ok {
		b = wire.AppendFact(b, wire.FactDropped, letter.fact())
	}
	if _, ok := errors.AsType[*PanicError](f.Err); ok {
		b = wire.AppendFact(b, wire.FactPanic, nil)
	}
	if reworded, ok := f.Err.(asks.Reworded); ok {
		f.Err = reworded.Err
	}
	if _, ok := f.Err.(*abandonedError); ok {
		b = wire.AppendFact(b, wire.FactAbandoned, nil)
	}
	if s.Registry != nil {
		for _, name := range s.Registry.ErrorNames(f.Err) {
			b = wire.AppendFact(b, wire.FactNamed, []byte(name))
		}
	}
	// Driver errors lose their type on the wire, so classify them here.
	if outage.Database(f.Err) && !errors.Is(f.Err, outage.ErrDatabase) {
		b = wire.AppendFact(b, wire.FactNamed, []byte(outage.DatabaseName))
	}
	return b, nil
}

// appendOutcome adds a field to the encoded failure b that tells the asker whether a handler has
// received the request. text is the message of err.
//
// The field is added only if err looks like a refusal, because such an error is ambiguous. The
// request itself may have been refused. Or its handler may have run, made a nested ask that was
// refused, and replied with that error. A dead letter that the runtime reports directly needs no
// field; see [isBareDeadLetter].
func appendOutcome(b []byte, err error, text string) []byte {
	switch {
	case !looksRefused(err):
		return b
	case errors.Is(err, asks.ErrHandled):
		return wire.AppendHandled(b)
	case isBareDeadLetter(err, text):
		return b
	}
	return wire.AppendFact(b, wire.FactRefused, nil)
}

// isBareDeadLetter reports whether err, whose message is text, is a dead letter reported directly
// by the runtime, rather than one that a handler passed on from a nested ask. In all releases an
// ask prefixes its errors, so only a direct report begins with deadLetterPrefix.
func isBareDeadLetter(err error, text string) bool {
	_, dead := errors.AsType[*DeadLetterError](err)
	return dead && strings.HasPrefix(text, deadLetterPrefix)
}

// wraps reports whether err is target or wraps it. Unlike errors.Is, it ignores Is
// methods.
func wraps(err, target error) bool {
	if err == target {
		return true
	}
	switch e := err.(type) {
	case interface{ Unwrap() error }:
		return wraps(e.Unwrap(), target)
	case interface{ Unwrap() []error }:
		return slices.ContainsFunc(e.Unwrap(), func(inner error) bool { return wraps(inner, target) })
	}
	return false
}

func (e *DeadLetterError) fact() []byte {
	if e.Answer {
		return []byte{byte(e.Reason), 1}
	}
	return []byte{byte(e.Reason)}
}

// DecodeWire reads what AppendWire wrote; Err is a [*RemoteError].
func (f *Failure) DecodeWire(s codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	code, text := r.Failure()
	e := &RemoteError{Text: text}
	e.sentinel(code)
	outcome := r.Facts(func(kind byte, value []byte) { e.fact(s.Registry, kind, value) })
	if err := r.Err(); err != nil {
		return fmt.Errorf("failure: %w", err)
	}
	// An apparent refusal that its sender hasn't marked as one may have been passed on by a handler.
	if outcome.Handled || !outcome.Refused && looksRefused(e) && !isBareDeadLetter(e, e.Text) {
		e.causes = append(e.causes, asks.ErrHandled)
	}
	f.Err = e
	return nil
}

func (e *RemoteError) sentinel(code uint64) {
	if code > 0 && code < uint64(len(sentinels)) {
		e.causes = append(e.causes, sentinels[code])
	}
}

// fact decodes one tagged field of an encoded [Failure] into e. It skips unknown kinds.
func (e *RemoteError) fact(reg *codec.Registry, kind byte, value []byte) {
	switch {
	case kind == wire.FactSentinel:
		e.sentinel(wire.NewReader(value).Uvarint())
	case kind == wire.FactDropped && len(value) > 0:
		e.causes = append(e.causes, &DeadLetterError{Reason: DropReason(value[0]), Answer: len(value) > 1})
	case kind == wire.FactPanic:
		e.causes = append(e.causes, &PanicError{Value: e.Text})
	case kind == wire.FactAbandoned:
		e.abandoned = true
	case kind == wire.FactNamed && reg != nil:
		e.causes = append(e.causes, reg.ErrorNamed(string(value)))
	}
}
