package actor

import (
	"errors"
	"slices"

	"github.com/troupe-go/troupe/internal/messaging/asks"
	"github.com/troupe-go/troupe/internal/wire"
)

// releaseRequest records that the actor's handling of the current request has had no effect.
func (c *cell) releaseRequest() {
	track(c.from, asks.Release, c.asHandler())
}

// withOutcome marks err as in doubt if it looks like a refusal although a handler has already
// received the request. This keeps the asker from concluding that a retry is safe. Other errors are
// returned unchanged.
func (c *askRecord) withOutcome(err error) error {
	if c.Load().IsHandled() && looksRefused(err) {
		return asks.MarkHandled(err)
	}
	return err
}

// outgoingAnswer prepares the answer msg for a remote asker. It applies withOutcome to the error of
// a [Failure], keeps the trace, and removes the metadata, which the asker doesn't need.
func (c *askRecord) outgoingAnswer(msg any) any {
	bare, carried := wire.Split(msg)
	if f, failed := bare.(Failure); failed {
		bare = Failure{Err: c.withOutcome(f.Err)}
	} else if carried.Metadata == "" {
		return msg
	}
	return wire.Carried{Trace: carried.Trace}.On(bare)
}

// looksRefused reports whether err is a refusal, such as [ErrOverloaded], from which an asker would
// conclude that its request had no effect.
func looksRefused(err error) bool {
	if letter, dead := errors.AsType[*DeadLetterError](err); dead {
		return !letter.Answer && !letter.Reason.isFinal()
	}
	is := func(target error) bool { return errors.Is(err, target) }
	return is(ErrOverloaded) || is(ErrMailboxFull) || is(ErrStashFull) || is(ErrBackpressure) || is(asks.ErrUnsent) ||
		slices.ContainsFunc(asks.Refusals, is) || slices.ContainsFunc(asks.LeaseRefusals, is)
}

// AskHandled reports whether asker is an ask whose request has already reached a handler. Remoting
// sends this flag with a forwarded request, so that a refusal on the next node isn't mistaken for
// proof that the request had no effect.
func (port) AskHandled(asker PID) bool { return askRecordOf(asker.p).state().IsHandled() }

// SetAskHandled records that an actor of another node has handled the request of an ask. It does
// nothing for other refs.
func (port) SetAskHandled(asker PID) { askRecordOf(asker.p).note(asks.HandleRemotely) }

// IsHandled implements handle.Asks.
func (runtimeOf) IsHandled(asker PID) bool { return askRecordOf(asker.p).state().IsHandled() }

// SetForwarded implements handle.Asks.
func (runtimeOf) SetForwarded(promise PID) { askRecordOf(promise.p).note(asks.HandleRemotely) }
