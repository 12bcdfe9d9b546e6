package actor

import (
	"errors"
	"slices"

	"github.com/troupe-go/troupe/internal/base/askoutcome"
	"github.com/troupe-go/troupe/internal/base/askstate"
	"github.com/troupe-go/troupe/internal/wire"
)

// releaseRequest records that the actor's handling of the current request has had no effect.
func (c *cell) releaseRequest() {
	track(c.from, askstate.Release, c.asHandler())
}

// truthful returns an error of the ask in a form that claims no more than is known about the request.
func (c *askRecord) truthful(err error) error {
	if c.Load().IsHandled() && looksRefused(err) {
		return askoutcome.Handled(err)
	}
	return err
}

// truthfulAnswer is truthful for an answer, which may have a trace. The asker has no use for metadata.
func (c *askRecord) truthfulAnswer(msg any) any {
	bare, carried := wire.Split(msg)
	if f, failed := bare.(Failure); failed {
		bare = Failure{Err: c.truthful(f.Err)}
	} else if carried.Metadata == "" {
		return msg
	}
	return wire.Carried{Trace: carried.Trace}.On(bare)
}

// looksRefused reports whether err may pass for proof that a request had no effect.
func looksRefused(err error) bool {
	if letter, dead := errors.AsType[*DeadLetterError](err); dead {
		return !letter.Answer && !letter.Reason.isFinal()
	}
	is := func(target error) bool { return errors.Is(err, target) }
	return is(ErrOverloaded) || is(ErrMailboxFull) || is(ErrStashFull) || is(ErrBackpressure) || is(askoutcome.ErrUnsent) ||
		slices.ContainsFunc(askoutcome.Refusals, is) || slices.ContainsFunc(askoutcome.LeaseRefusals, is)
}

// AskHandled reports whether asker is an ask whose request an actor has handled. Remoting sends that fact with a
// forwarded request, so that a refusal on the next node doesn't pass for proof that the request had no effect.
func (p *Port) AskHandled(asker PID) bool { return askRecordOf(asker.p).state().IsHandled() }

// SetAskHandled records that an actor of another node has handled the request of an ask. It does nothing for other refs.
func (p *Port) SetAskHandled(asker PID) { askRecordOf(asker.p).note(askstate.HandleRemotely) }

// IsHandled implements handle.Asks.
func (runtimeOf) IsHandled(asker PID) bool { return askRecordOf(asker.p).state().IsHandled() }

// SetForwarded implements handle.Asks.
func (runtimeOf) SetForwarded(promise PID) { askRecordOf(promise.p).note(askstate.HandleRemotely) }
