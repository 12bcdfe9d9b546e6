package delivery

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/delivery/internal/core"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/failure/callback"
	"github.com/troupe-go/troupe/internal/failure/crashloop"
	"github.com/troupe-go/troupe/internal/load/overload"
	"github.com/troupe-go/troupe/internal/wire"
)

// Messages to a producer's actor from its own node.
type (
	wakeUp        struct{} // asks the actor to send the protocol core's pending output
	producerTick  struct{}
	delayOver     struct{ id uint64 } // the delay of the postponed message id has passed
	probationOver struct{ consumer actor.PID }
)

// tickEvery is the time between the ticks of a producer that sends to entities or is durable.
const tickEvery = time.Second

// maxUnanswered is how often the producer asks an entity in vain to start consuming its messages
// before it logs a warning. It corresponds to about half a minute.
const maxUnanswered = 6

// controllerActor is the producer's actor. It exchanges the protocol messages with the consumers
// and with the durable queue.
type controllerActor struct{ *controller }

// PreStart starts the timers and, for a durable producer, begins to load the stored queue.
func (c controllerActor) PreStart(ctx *actor.Context) error {
	ctx.Every(stallCheckEvery, stallCheck{})
	if c.entities != nil || c.queue != nil {
		ctx.Every(tickEvery, producerTick{})
	}
	if c.queue != nil {
		c.mu.Lock()
		err := c.queue.spawn(ctx)
		c.mu.Unlock()
		if err != nil {
			c.PostStop(ctx) // the runtime doesn't call PostStop after a failed start
			return err
		}
	}
	return nil
}

func (c controllerActor) Receive(ctx *actor.Context) {
	access.Turn(ctx).SetCarried(wire.Carried{}) // each item carries its own trace and metadata
	switch m := ctx.Message().(type) {
	case wakeUp:
		c.update(ctx, func() { c.wakePending = false })
	case core.Join:
		ctx.Watch(ctx.Sender()) // yields Terminated immediately if the consumer has already stopped
		c.update(ctx, func() {
			c.core.SetRegisteredType(c.typ.registeredName())
			c.core.Join(ctx.Sender(), m)
			c.consumersChanged()
			if guard := crashloop.Of(c.sys); guard.Active() {
				guard.Answered(invitationKey(c.core.Settings().ID, m.Flow))
			}
		})
	case core.Refused:
		c.update(ctx, func() {
			c.core.SetRegisteredType(c.typ.registeredName())
			c.core.InviteRefused(m.Attempt)
		})
	case core.Pull:
		m = c.resends.filter(ctx.Sender(), m)
		c.update(ctx, func() { c.pulled(ctx.Sender(), m) })
	case producerTick:
		c.tick(ctx)
	case stallCheck:
		c.checkStall(ctx)
	case loaded:
		if slices.ContainsFunc(m.items, func(i core.Item) bool { return (i.Entity == "") != (c.entities == nil) }) {
			c.queueFailed(ctx, errOtherKind)
			return
		}
		c.update(ctx, func() { c.restore(ctx, m) })
	case written:
		if m.conflict {
			c.queueFailed(ctx, errConflict)
			return
		}
		c.update(ctx, func() { c.stored(ctx, m) })
	case actor.Failure: // a later tick repeats the write
		ctx.Log().Warn().Str("queue", c.queue.cfg.ID).Err(m.Err).Msg("messages could not be stored")
	case actor.Terminated:
		if c.queue != nil && m.Ref == c.queue.ref {
			cause := error(actor.ErrStopped)
			if failure := c.queue.failure.Load(); failure != nil {
				cause = *failure
			}
			c.queueFailed(ctx, cause)
			return
		}
		delete(c.resends, m.Ref)
		c.update(ctx, func() { c.consumerEnded(ctx, m.Ref) })
	case delayOver:
		c.update(ctx, func() { c.core.Resume(m.id) })
	case probationOver:
		c.update(ctx, func() { c.core.EndProbation(m.consumer) })
	default:
		ctx.Unhandled()
	}
}

// consumerEnded reassigns the unconfirmed messages of a stopped consumer. With work pulling, a
// message that is suspected of crashing processes is delayed in the producer, because at a consumer
// it would block the messages behind it. The caller must hold mu.
func (c controllerActor) consumerEnded(ctx *actor.Context, consumer actor.PID) {
	guard, settings := crashloop.Of(c.sys), c.core.Settings()
	c.core.Ended(consumer, func(id uint64) time.Duration {
		if !guard.Active() {
			return 0
		}
		delay := guard.Check(sharedItem(producerKey(settings.Source, settings.ID), id))
		if delay == nil {
			return 0
		}
		return delay.Until.Sub(ctx.Now())
	})
	c.consumersChanged()
}

func (c controllerActor) tick(ctx *actor.Context) {
	var command any
	c.update(ctx, func() {
		c.core.Tick()
		command = c.queue.retry()
	})
	if command != nil {
		ctx.Tell(c.queue.ref, command)
	}
}

// restore initialises the protocol core with the unconfirmed messages that were loaded from the
// durable queue. It ignores duplicate replies. The caller must hold mu.
func (c controllerActor) restore(ctx *actor.Context, m loaded) {
	q := c.queue
	if _, first := q.pending.(load); !first {
		return
	}
	q.pending, q.last = nil, m.last
	q.failure.Store(nil)
	if m.last > idAt(ctx.Now().Add(skewMax)) {
		ctx.Log().Warn().Str("queue", q.cfg.ID).Time("written", time.UnixMicro(int64(m.last)+year2000)).
			Msg("the queue was written by a node whose clock was ahead of this one; correct the clocks, or consumers may drop new messages as duplicates if the store is lost")
	}
	c.core.Restore(max(m.last, q.numbering.floor(q.cfg.ID, ctx.Now())), m.items)
}

// stored handles a completed write of the durable queue. It releases the written messages for
// delivery, and unblocks their senders. The caller must hold mu.
func (c controllerActor) stored(ctx *actor.Context, m written) {
	done := c.queue.stored(m.number)
	items := make([]core.Item, len(done))
	for at, w := range done {
		items[at] = w.item
		w.end(nil)
	}
	c.core.Stored(items)
	c.queue.numbering.used(c.queue.cfg.ID, c.queue.last, ctx.Now())
}

// queueFailed stops the producer, because its durable queue was taken over by another producer or
// is unusable.
func (c controllerActor) queueFailed(ctx *actor.Context, cause error) {
	err := fmt.Errorf("%w: its queue %q has stopped: %w", ErrClosed, c.queue.cfg.ID, cause)
	c.mu.Lock()
	c.closeSenders(err)
	c.mu.Unlock()
	ctx.Fail(err)
}

// update calls change under the lock, and accepts the messages of blocked senders if there is new
// demand. After releasing the lock, it performs the resulting actions: the write to the durable
// queue, invitations, timers, confirmation callbacks, the [Demand] notification, and the messages to
// consumers.
func (c controllerActor) update(ctx *actor.Context, change func()) {
	c.mu.Lock()
	change()
	c.limitDemand(c.core.UnconfirmedCount())
	out := c.core.Take()
	// Accept after Take. An unblocked sender probably has more to send, and wakes the actor itself,
	// so that its messages go out in one batch.
	c.acceptWaiting()
	var outcomes []outcomeFunc
	if len(c.outcomes) > 0 {
		outcomes = c.takeOutcomes(out.Confirmed)
	}
	var command any
	if c.queue != nil {
		c.queue.confirmed = append(c.queue.confirmed, out.Confirmed...)
		command = c.queue.next()
	}
	c.flushed()
	if c.recalled != nil && !c.core.AwaitsRecall() && c.queue.idle() {
		c.recalled.Open()
	}
	subscriber, demand := c.subscriber, 0
	if c.demandWanted && c.senders.count == 0 && c.closed == nil && !subscriber.IsZero() {
		demand = c.core.Demand("")
		c.demandWanted = demand == 0
	}
	c.mu.Unlock()

	if command != nil {
		ctx.Tell(c.queue.ref, command)
	}
	for _, i := range out.Invitations {
		c.invite(ctx, i)
	}
	for _, p := range out.Postponements {
		ctx.After(p.Delay, delayOver{p.ID})
	}
	for _, p := range out.Probations {
		ctx.After(p.Delay, probationOver{p.Peer})
	}
	for at, n := range outcomes {
		if n != nil {
			n(out.Confirmed[at], nil)
		}
	}
	if demand > 0 {
		// Offer itself records a dropped message.
		_ = subscriber.Offer(overload.Notice{Msg: Demand{ctx.Self(), demand}, Key: ctx.Self()}, ctx.Self())
	}
	// Send last, because a user's encoder may abort the turn with runtime.Goexit. Unlike the steps
	// above, lost sends are repaired: consumers request them again.
	for _, s := range out.Sends {
		c.sendTo(ctx, s)
	}
}

// takeOutcomes removes and returns the confirmation callback of each message in ids, or nil where a
// message has none. The caller must hold mu.
func (c *controller) takeOutcomes(ids []uint64) []outcomeFunc {
	outcomes := make([]outcomeFunc, len(ids))
	for at, id := range ids {
		outcomes[at] = c.outcomes[id]
		delete(c.outcomes, id)
	}
	return outcomes
}

func (c controllerActor) invite(ctx *actor.Context, i core.Invitation) {
	if i.Tries == maxUnanswered {
		ctx.Log().Warn().Str("entity", i.Entity).Str("messages", i.Invite.Type).
			Msg("an entity doesn't take its messages; it needs delivery.Accept or AcceptAs for their type in the Options of its sharding.Config")
	}
	if to, err := c.entities.ref(i.Entity); err == nil && c.mayInvite(ctx, i) { // the id was checked when the message was sent
		ctx.Tell(to, i.Invite)
	}
}

// mayInvite reports whether the crash-loop guard allows sending the invitation i now. An invitation
// starts its entity, so if that start crashes the process, repeated invitations would take down one
// host after another.
func (c controllerActor) mayInvite(ctx *actor.Context, i core.Invitation) bool {
	guard := crashloop.Of(c.sys)
	if !guard.Active() || i.Tries < 2 {
		return true
	}
	c.mu.Lock()
	joined := c.core.Obstacle(i.Entity) == ""
	c.mu.Unlock()
	if joined { // the invitation only keeps the entity from being passivated
		return true
	}
	item := crashloop.Item{
		Source: invitationKey(i.Invite.Producer, i.Invite.Flow),
		Name:   fmt.Sprintf("producer %s: the start of entity %s", ctx.Self().Path(), i.Entity),
	}
	if guard.Check(item) != nil {
		return false // the core invites again later
	}
	// Only this producer repeats the invitation, so it needn't wait until other members know of it.
	guard.Begin(item, true).Unanswered()
	return true
}

func (c controllerActor) sendTo(ctx *actor.Context, s core.Send[actor.PID]) {
	m, ok := s.Msg.(core.Items)
	switch {
	case !ok:
		ctx.Tell(s.To, s.Msg)
	case s.To.IsLocal():
		m.Items = c.decoded(m.Items)
		if c.sendable != nil {
			for _, i := range m.Items {
				c.sendable("an entity, through producer "+ctx.Name(), i.Msg, actor.PID{})
			}
		}
		ctx.Tell(s.To, m)
	default:
		c.sendRemote(ctx, s.To, m)
		c.resends.sent(s.To, m)
	}
}

// batchMax is the maximum number of bytes in a batch for a remote consumer. A larger message is
// sent in a batch of its own.
const batchMax = 128 << 10

// sendRemote sends the messages in m to a consumer on another node. Those that were accepted for a
// local consumer aren't encoded yet. If that fails, the message is dropped, because it would block
// the messages behind it forever.
func (c controllerActor) sendRemote(ctx *actor.Context, to actor.PID, m core.Items) {
	scope, limit, first := c.sys.Scope(), min(batchMax, c.encoder.SizeMax()), 0
	b := make([]byte, 0, min(m.EncodedSize(), limit))
	send := func(before, end int) {
		batch := core.Items{Stream: m.Stream, Seq: m.Seq + uint64(first), Encoded: b[:end], Count: before - first}
		ctx.Tell(to, carriedBy(&m.Items[first]).On(batch))
		b, first = b[end:], before
	}
	var current *core.Item // item being encoded; still set if its encoder calls Goexit
	defer func() {
		if current != nil {
			c.encoderExited.Store(true)
			c.skip(ctx, to, current, errEncoderExited)
		}
	}()
	for at := range m.Items {
		i, start := &m.Items[at], len(b)
		if !i.IsEncoded() {
			current = i
			encoded, err := c.encodeForSending(i.Msg)
			current, i = nil, new(*i) // the original belongs to the protocol core
			i.Msg = encoded
			if err != nil {
				c.skip(ctx, to, &m.Items[at], err)
				*i = i.Skipped()
			}
		}
		b, _ = i.Append(scope, b) // can't fail: it only copies bytes
		if at > first && (len(b) > limit || !carrySame(&m.Items[at], &m.Items[first])) {
			send(at, start)
		}
	}
	send(len(m.Items), len(b))
}

// carriedBy returns the trace and the metadata of i, or the zero value if it has none.
func carriedBy(i *core.Item) wire.Carried {
	if i.Carried == nil {
		return wire.Carried{}
	}
	return *i.Carried
}

func carrySame(a, b *core.Item) bool { return a.Carried == b.Carried || carriedBy(a) == carriedBy(b) }

// skip drops the message i, whose encoding failed with err. It logs the error, reports a dead
// letter, and fails the message's confirmation callback and the next Flush.
func (c controllerActor) skip(ctx *actor.Context, to actor.PID, i *core.Item, err error) {
	if !access.System(c.sys).Mistakes.ReportUnregistered(err) {
		ctx.Log().Error().Err(err).Str("consumer", to.String()).Msg("a message can't be encoded, and is left out")
	}
	ctx.System().Drop(to, i.Msg, ctx.Self(), actor.DropEncode)
	id := i.ID
	c.mu.Lock()
	n := c.outcomes[id]
	delete(c.outcomes, id)
	c.core.Skip(to, id)
	c.dropped.add(err)
	c.mu.Unlock()
	if n != nil {
		n(id, err)
	}
}

// decoded returns a copy of items for a local consumer, with the user's messages in place of their
// encodings. A stored message that can't be decoded is replaced by a core.Problem with the error text.
func (c controllerActor) decoded(items []core.Item) []core.Item {
	items = slices.Clone(items)
	if c.queue == nil {
		for at := range items {
			items[at].Msg = items[at].Unwrapped()
		}
		return items
	}
	callback.Each(len(items), func(at int) {
		if body, stored := items[at].Msg.(core.Stored); stored {
			// Read recovers from panics in decoders.
			msg, _, err := c.sys.Registry().Read(c.sys.Scope(), body)
			if err != nil {
				msg = core.Problem(err.Error())
			}
			items[at].Msg = msg
		}
	}, func(at int, _ any) { items[at].Msg = core.Problem(errDecoderExited.Error()) })
	return items
}

var errDecoderExited = errors.New("the decoder called runtime.Goexit, as testing.T.FailNow does: return an error instead")

// PostStop fails all blocked callers. Unconfirmed messages become dead letters, unless they are
// stored.
func (c controllerActor) PostStop(ctx *actor.Context) {
	reportStall(ctx, nil)
	c.mu.Lock()
	c.closeSenders(ErrClosed)
	c.limitDemand(0)
	left := c.core.Unconfirmed()
	var ids []uint64
	for _, i := range left {
		ids = append(ids, i.ID)
	}
	outcomes := c.takeOutcomes(ids)
	lost, accepted := c.takeLost(left)
	if c.abandoned {
		accepted = 0
	}
	var recalls []core.Send[actor.PID]
	if c.queue != nil { // unless its node is stopping, the producer hasn't recalled anything yet
		c.core.Recall(isAny)
		recalls = c.core.Take().Sends
	}
	if c.recalled != nil {
		c.recalled.Open()
	}
	why := c.closed
	c.ended = true
	c.producers.remove(c.controller)
	c.flushed()
	c.mu.Unlock()
	for _, s := range recalls {
		if gone, ok := s.Msg.(core.Gone); ok {
			_ = s.To.Offer(gone, ctx.Self()) // if that fails, the consumer only repeats more messages
		}
	}
	c.producers.noteLost(ctx.Self().Path(), accepted)
	for _, msg := range lost {
		ctx.System().Drop(ctx.Self(), msg, actor.PID{}, actor.DropStopped)
	}
	for at, n := range outcomes {
		if n != nil {
			n(ids[at], why)
		}
	}
}

// takeLost returns the messages that are lost when the producer stops with the unconfirmed messages
// left, and fails the senders that wait for the store. accepted counts the lost messages whose senders
// were told that the producer had accepted them. The caller must hold mu.
func (c *controller) takeLost(left []core.Item) (lost []any, accepted int) {
	if c.queue == nil {
		for _, i := range left {
			if !i.Skip {
				lost = append(lost, i.Unwrapped())
			}
		}
		return lost, len(lost)
	}
	for _, w := range c.queue.unstored {
		lost = append(lost, w.msg)
		w.end(c.closed)
		if w.returned {
			accepted++
		}
	}
	c.queue.unstored = nil
	return lost, accepted
}
