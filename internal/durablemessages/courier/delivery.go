package courier

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/durablemessages/courier/internal/core"
	"github.com/troupe-go/troupe/internal/durablemessages/outbox"
	"github.com/troupe-go/troupe/internal/durablemessages/relay"
)

// answerWithin is how long the courier waits for a receiver's answer to a batch. The receiving side
// starts no further message of a batch after 250 ms.
const answerWithin = 15 * time.Second

// attempt is one attempt to deliver a batch of messages to a receiver. Its methods may run outside
// the dispatcher's turns, so they must not touch the dispatcher's state.
type attempt struct {
	core.Send
	store   store
	keys    *usedKeys
	log     string
	retired *retirements
	rejection
}

// send starts the delivery attempt that the core has requested with s. The result later reaches
// [dispatcher.sent].
func (d *dispatcher) send(ctx *actor.Context, s core.Send) {
	a := attempt{Send: s, store: d.store, keys: d.keys, log: d.log, retired: d.ledger.retired, rejection: d.requests.beginAttempt(s.To)}
	if s.Messages != nil && s.To != core.DeadLetters() && !a.rejects(s.Messages[0]) && !a.retired.covers(s.Messages[0]) { // the common case needs no goroutine
		self := ctx.Self()
		a.offer(s.Messages, func(sent core.Sent) {
			if !d.stopped.Load() {
				self.Tell(sent)
			}
		})
		return
	}
	actor.Go(ctx, a.run, func(sent core.Sent, err error) {
		d.stopIfReplaced(ctx, err)
		sent.To, sent.Err = s.To, errors.Join(sent.Err, err)
		d.sent(ctx, sent)
	})
}

// sent handles the result of a delivery attempt: it answers the operators who wait for the attempt,
// and passes the result to the core.
func (d *dispatcher) sent(ctx *actor.Context, s core.Sent) {
	if s.To == core.DeadLetters() {
		d.deadLetters += uint64(s.Decided)
	}
	d.requests.endAttempt(ctx, s)
	d.step(ctx, s)
}

// offer sends a batch of durable messages to the receiving entity, without waiting for the answer.
// It calls done once, with the number of decided messages and any error. done must not block.
func (a attempt) offer(messages []*outbox.Posted, done func(core.Sent)) {
	sys := a.store.sys
	entity, err := a.store.cfg.Entity(a.To)
	if err != nil {
		done(core.Sent{To: a.To, Err: err})
		return
	}
	// The callback captures only offsets, not the messages. The number of unanswered batches is
	// unlimited, so they must not keep their commands in memory.
	to, items, through := a.To, make([]relay.Item, len(messages)), make([]outbox.Offset, len(messages)+1)
	for i, m := range messages {
		items[i], through[i+1] = relay.DurableItem(sys.Scope(), m, a.rejects(m)), through[i].Max(m.Offset)
	}
	relay.Send(sys, entity, relay.DurableBatch{Log: a.log, Items: items}, answerWithin, func(r relay.Result) {
		if errors.Is(r.Err, relay.ErrMoved) { // the next batch finds the new host
			r.Err = nil
		}
		done(core.Sent{To: to, Decided: r.Confirmed, Through: through[r.Confirmed], Err: r.Err})
	})
}

// run performs a delivery attempt that needs the journal, such as one for parked messages. The
// returned error is a failure of the courier's own work; a receiver's failure is in Sent.Err.
func (a attempt) run(ctx context.Context) (core.Sent, error) {
	if a.Messages != nil {
		return a.deliver(ctx, a.Messages)
	}
	queue := a.store.queue(outbox.ParkedID(a.store.cfg.Senders, a.To))
	page, err := timed(a.store, func(c context.Context) (page, error) { return queue.read(c, a.Parked, a.Most) })(ctx)
	if err != nil {
		return core.Sent{}, fmt.Errorf("read parked messages: %w", err)
	}
	if len(page.messages) == 0 {
		return core.Sent{Parked: new(page.extent)}, nil
	}
	read := page.outline()
	// Decrypt the messages, because the journal may hold returned messages that were parked while still
	// encrypted, as couriers of release 0.6 did. If a message's key has been deleted, the message stays
	// in the batch, and the receiver recognises it as a duplicate.
	keys, err := timed(a.store, func(c context.Context) ([]usedKey, error) {
		_, keys, err := a.store.decrypt(c, page.messages)
		return keys, err
	})(ctx)
	if err != nil {
		return core.Sent{}, err
	}
	var sent core.Sent
	if page.damage != nil {
		sent, err = a.rejectDamaged(ctx, page.messages[0], page.damage)
	} else {
		sent, err = a.deliver(ctx, page.messages)
	}
	sent.Parked = &read.extent
	if err != nil || sent.Decided == 0 {
		return sent, err
	}
	rest := read.after(sent.Decided)
	if err := a.store.within(ctx, storeTimeout, func(c context.Context) error { return queue.deleteTo(c, rest.Done) }); err != nil {
		if page.damage != nil { // only the deletion records that a damaged message was discarded
			sent.Decided = 0
		}
		return sent, fmt.Errorf("delete parked messages: %w", err)
	}
	a.keys.add(slices.DeleteFunc(keys, func(k usedKey) bool { return k.message.After(sent.Through) }))
	sent.Parked = &rest
	return sent, nil
}

// deliver sends messages to the receiver and waits for the answer. If the messages are dead
// letters, it stores them instead. If an operator has rejected them and the receiver's type no
// longer exists, it returns them to their senders.
func (a attempt) deliver(ctx context.Context, messages []*outbox.Posted) (core.Sent, error) {
	if a.To == core.DeadLetters() {
		if err := a.storeDeadLetters(ctx, messages); err != nil {
			return core.Sent{}, err
		}
		return core.Sent{Decided: len(messages), Through: latest(messages)}, nil
	}
	if _, err := a.store.cfg.Entity(a.To); err != nil && a.rejects(messages[0]) {
		if err := a.retired.add(ctx, a.To, a.reject); err != nil {
			return core.Sent{}, err
		}
	}
	if a.retired.covers(messages[0]) {
		return a.rejectForRetiredType(ctx, messages)
	}
	return a.offerAndWait(ctx, messages)
}

// rejects reports whether an operator has rejected a message.
func (a attempt) rejects(m *outbox.Posted) bool { return !m.Offset.After(a.reject) }

// offerAndWait sends messages to the receiver, and returns its answer.
func (a attempt) offerAndWait(ctx context.Context, messages []*outbox.Posted) (core.Sent, error) {
	var sent core.Sent
	var answered actor.Latch
	a.offer(messages, func(s core.Sent) {
		sent = s
		answered.Open()
	})
	if err := a.store.sys.Wait(ctx, &answered); err != nil {
		return core.Sent{}, err
	}
	return sent, nil
}

// storeDeadLetters stores refused messages in the courier's dead-letter queue and logs a warning.
// The queue keeps only the latest [ListMax] entries.
func (a attempt) storeDeadLetters(ctx context.Context, refusals []*outbox.Posted) error {
	if err := a.store.within(ctx, storeTimeout, func(c context.Context) error { return a.appendDeadLetters(c, refusals) }); err != nil {
		return fmt.Errorf("store dead letters: %w", err)
	}
	return nil
}

func (a attempt) appendDeadLetters(ctx context.Context, refusals []*outbox.Posted) error {
	queue := a.store.queue(outbox.RefusedID(a.store.cfg.Senders))
	extent, err := queue.Append(ctx, refusals)
	if err != nil {
		return err
	}
	first := summaryOf(refusals[0])
	a.store.sys.Log().Warn().Stringer("sender", first.From).Stringer("receiver", first.To).Str("command", first.Command).Str("reason", first.Reason).
		Int("messages", len(refusals)).Msg("a durable message without IfRefused was refused; troupe outbox refused lists such messages")
	if extent.Last-extent.Done <= ListMax {
		return nil
	}
	return queue.deleteTo(ctx, extent.Last-ListMax)
}
