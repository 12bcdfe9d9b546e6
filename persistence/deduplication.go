package persistence

import (
	"fmt"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/messaging/ref"
	"github.com/troupe-go/troupe/internal/storage/deliveries"
	"github.com/troupe-go/troupe/internal/storage/journals"
)

// maxAnswers is the maximum total size, in bytes, of the replies that are stored with a command in
// order to answer its duplicates.
const maxAnswers = 4 << 10

// idPolicy specifies whose ids an entity remembers.
type idPolicy uint8

const (
	remembersNothing    idPolicy = iota // the entity is a replica, has a partial state, or only reads
	remembersByDefault                  // all ids count, except those of deliveries; see [Identified]
	remembersAsDeclared                 // Config.RememberCommands is set, so all ids count
	idPolicies
)

// outcome is a bookkeeping record. For a command that produced events, it holds the command's id
// and its encoded replies, unless they can't be stored. For the other kinds of record, see
// [positions.record], [tokens.record], [ignoredFields.record], [withNotes] and
// [dedupWindow.erasedRecord].
type outcome = journals.Record

// recognise reports whether the command c is a duplicate, and returns the window's entry for its key, if
// there is one. key and message are results of [entity.identify] and [entity.commandForFilters].
func (e *entity) recognise(ctx *actor.Context, c *command, key entryKey, message any) (known *entry, repeated bool) {
	if c.id.Key == "" {
		return nil, false
	}
	if key.origin.IsDelivery() {
		c.step = e.newStep(ctx, message, c.id, key)
		known = c.step.known
	} else {
		known = e.commands.find(c.id, key)
	}
	_, confirms := message.(confirmer)
	// The position of a delivery without events costs a write, so only durable producers have one.
	hasPosition := confirms && key.origin.Kind() != journals.VolatileProducer
	isStored := known.covers(c.id.Number) && !c.step.wasOvertaken()
	switch {
	case !isStored && !(hasPosition && e.feeds.precedesDeletion(c)):
		c.delivery = hasPosition
	case c.step.isNew():
		c.id = CommandID{} // the id is remembered already, and its entry must not go back to a lower number
	default:
		c.step.refuseIfUncertain()
		return known, true
	}
	c.step.note(deliveries.Decided)
	return known, false
}

// duplicate holds what is needed to answer a command whose id is remembered.
type duplicate struct {
	original outcome          // the stored replies, unless a later command of the sender has replaced them
	request  journals.Request // the digest that came with the duplicate
	delivery confirmer        // the delivery that the duplicate carries, or nil
	// isHeld is set if the command merely holds the delivery, and has no method Confirm.
	isHeld bool
	// isForwarded is set if another actor has forwarded the delivery, and isLatest if no later one is stored.
	isForwarded, isLatest bool
}

func duplicateOf(c *command, message any, known *entry) duplicate {
	d := duplicate{request: c.request, isForwarded: c.step != nil && c.step.forwarded}
	if known != nil && known.Number == c.id.Number {
		d.original, d.isLatest = known.outcome, true
	}
	if delivery, ok := message.(confirmer); ok {
		d.delivery = delivery
	} else if c.step != nil && c.step.attempt != nil {
		d.delivery, d.isHeld = c.step.attempt, true
	}
	return d
}

// answer confirms the duplicate, replies to it, or both.
func (d duplicate) answer(ctx *actor.Context) {
	sender := ref.PeekSender(ctx)
	replies := d.delivery == nil || ref.IsAsker(sender) || d.isHeld && d.isForwarded && !sender.IsZero() && len(d.original.Values) > 0
	// A forwarder that waits for the reply may have further work to do before the delivery is complete,
	// such as a request to another entity.
	senderConfirms := replies && (d.isHeld || d.isForwarded && d.isLatest)
	if d.delivery != nil && !senderConfirms {
		d.delivery.Confirm()
	}
	if replies {
		answerAgain(ctx, d.original, d.request)
	}
}

// answerAgain answers a command whose id is remembered. o holds the original replies. request is the
// digest that came with the command; if it shows that the id was reused, the command is refused.
func answerAgain(ctx *actor.Context, o outcome, request journals.Request) {
	reused := request.Contradicts(o.Request)
	switch sender := ref.PeekSender(ctx); {
	case reused && sender.IsZero():
		ctx.Log().Warn().Err(ErrKeyReused).Msg(unansweredRefusalMessage)
	case reused:
		ctx.Reply(actor.Failure{Err: ErrKeyReused})
	case sender.IsZero():
	case len(o.Values) > 0:
		for _, stored := range o.Values {
			msg, err := ctx.System().Registry().Decode(ctx.System().Scope(), stored.Name, stored.Payload)
			if err != nil {
				msg = actor.Failure{Err: fmt.Errorf("%w: %w", ErrRepeated, err)}
			}
			ctx.Reply(msg)
		}
	case ref.IsAsker(sender): // only an ask is certain to expect a reply
		ctx.Reply(actor.Failure{Err: ErrRepeated})
	}
}

// encodeAnswers returns the stored form of replies: all of them, or none and an error.
func encodeAnswers(s codec.Scope, replies []any) (answers []journals.Value, err error) {
	size := 0
	for _, msg := range replies {
		name, payload, err := s.Registry.Encode(s, nil, msg)
		if err != nil {
			return nil, err
		}
		size += len(name) + len(payload)
		if size > maxAnswers {
			return nil, fmt.Errorf("%T: more than %d bytes", msg, maxAnswers)
		}
		answers = append(answers, journals.Value{Name: name, Payload: payload})
	}
	return answers, nil
}
