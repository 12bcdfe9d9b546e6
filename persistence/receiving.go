package persistence

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/durablemessages/outbox"
	"github.com/troupe-go/troupe/internal/durablemessages/relay"
	"github.com/troupe-go/troupe/internal/failure/errclass"
	"github.com/troupe-go/troupe/internal/wire"
)

// A durable message is delivered like a feed record. Whether the entity accepts or refuses it, that
// decision is appended to the entity's own history together with the message's position. For a
// refusal, the same append contains the durable message that reports the refusal. Any other result,
// such as a stash or a temporary error, fails the attempt, and the courier redelivers the message.

// filterMessage reports whether the durable message m should be passed to Decide. It returns false
// after it has dealt with a duplicate, or with a message that is rejected or can't be decoded.
func (e *entity) filterMessage(ctx *actor.Context, c *command, m *outbox.Posted) bool {
	log, _ := c.record.Origin()
	if e.feeds.known.includesOffset(log, m.Offset) {
		c.record.Confirm(true)
		return false
	}
	c.durable, c.position = true, offsetPositions(log, m.Offset)
	if absent, ok := ctx.Message().(relay.NoCommand); ok {
		e.handleWithoutCommand(ctx, c, absent)
		return false
	}
	variable := e.currentCommand()
	if m.Purpose == outbox.Returned {
		setRefusal(variable, m.Reason)
	}
	message := e.commandForFilters()
	id, key := e.identify(ctx, message)
	c.id = id
	// The message is new, but its command already took effect. Store only the message's position.
	if _, repeated := e.recognise(ctx, c, key, message); repeated {
		c.id, c.step = CommandID{}, nil
		e.carryOut(ctx, c)
		return false
	}
	return true
}

// handleWithoutCommand handles a durable message that arrives without a command for Decide. If an
// operator has rejected the message, it stores a refusal. If the command can't be decoded, it fails
// the delivery attempt.
func (e *entity) handleWithoutCommand(ctx *actor.Context, c *command, absent relay.NoCommand) {
	if absent.Err != nil {
		c.record.Fail(absent.Err)
		return
	}
	c.plan, c.refuses = refusal(ErrRejected), true
	e.carryOut(ctx, c)
}

// receiveOtherType handles a durable message whose value isn't of the entity's command type. It
// returns false, and does nothing, if the current message isn't a durable message.
func (e *entity) receiveOtherType(ctx *actor.Context) bool {
	step := relay.OwnStep(ctx)
	if step == nil || step.Durable() == nil {
		return false
	}
	if _, absent := ctx.Message().(relay.NoCommand); absent {
		e.receive(ctx)
	} else {
		step.Fail(fmt.Errorf("%w: the command has the type %T, but in this release the entity accepts only %v",
			ErrInvalid, ctx.Message(), e.currentCommand().Type()))
	}
	return true
}

var errStashed = errors.New("the entity has stashed the message")

// classifyDecision examines the effect that Decide returned for a durable message. It returns true
// if the effect accepts or permanently refuses the message, and so must be stored. For a stash or a
// temporary error, it fails the delivery attempt and returns false.
func (e *entity) classifyDecision(ctx *actor.Context, c *command) bool {
	switch c.plan.verdict {
	case stashed: // a stash would keep a copy from each attempt
		c.record.Fail(errStashed)
		return false
	case unhandled:
		ctx.Unhandled()
		c.plan = refusal(fmt.Errorf("%w %T", errUnhandled, ctx.Message()))
	}
	cause := c.plan.refusal()
	if errors.Is(cause, errclass.ErrTemporary) {
		c.record.Fail(cause)
		return false
	}
	c.refuses = cause != nil
	if !c.stores() && len(c.plan.reminders) == 0 {
		c.id = CommandID{} // only commands that change something are remembered
	}
	return true
}

// badData marks an error as caused by the values in an effect. badData(nil) is nil.
func badData(err error) error { return errclass.Mark(err, errclass.ErrBadData) }

// isBadData reports whether err was caused by the values in an effect, so that no retry can
// succeed. It accepts only known causes, because it can lead to the permanent refusal of a durable
// message. A new release or a recovered store may fix any other error.
func isBadData(err error) bool {
	// A value that JSON lacks, such as NaN.
	_, unencodable := errors.AsType[*json.UnsupportedValueError](err)
	if marshaler, ok := errors.AsType[*json.MarshalerError](err); ok {
		unencodable = unencodable || outbox.IsCausedByValue(marshaler)
	}
	return unencodable || errors.Is(err, errclass.ErrBadData) || errors.Is(err, codec.ErrTooLarge) || errors.Is(err, codec.ErrTooDeep)
}

// failMessage handles a durable message whose effect can't be stored. Normally the delivery attempt
// fails, and the message is delivered again later. The message is instead refused for good if all
// of these conditions hold:
//
//   - The effect's data caused the error, so no retry can succeed.
//   - The sender used [Message.IfRefused]. Without that, a refusal would leave only a dead letter
//     that lacks the message's content.
//   - The effect that failed was not itself just a refusal.
func (e *entity) failMessage(ctx *actor.Context, c *command, err *Error) {
	// A refusal can be too large as well, because a durable state is stored again with it.
	isOnlyRefusal := c.refuses && !c.stores() && len(c.plan.reminders) == 0
	if isOnlyRefusal || !isBadData(err) || c.record.Durable().IfRefused.Name == "" {
		c.record.Fail(err)
		return
	}
	e.store.logFault(ctx, e.errorAt(err.Step, fmt.Errorf("%w; the durable message goes back to its sender "+
		"(to keep such messages waiting instead, refuse them with feed.ErrTemporary)", err.Err)))
	e.carryOut(ctx, &command{record: c.record, position: c.position, durable: true, refuses: true, plan: refusal(err.Err)})
}

// returnsMessage reports whether c refuses a durable message that has an IfRefused command to send
// back to its sender.
func (c *command) returnsMessage() bool { return c.refuses && c.record.Durable().IfRefused.Name != "" }

// maxReason limits the text of a refusal, in bytes.
const maxReason = 1 << 10

// refusalOf returns the durable message that reports the refusal of m. It carries the IfRefused
// command of m back to the sender, or is a dead letter if m has no such command.
func refusalOf(m *outbox.Posted, cause error, carried wire.Carried) outbox.Message {
	reason := cause.Error()
	reason = strings.ToValidUTF8(reason[:min(len(reason), maxReason)], "")
	if m.IfRefused.Name == "" {
		return outbox.Message{Purpose: outbox.Dead, To: m.From, Command: outbox.Encoded{Name: m.Command.Name}, Reason: reason}
	}
	return outbox.Message{Purpose: outbox.Returned, To: m.From, Command: m.IfRefused, Reason: reason, Carried: carried}
}
