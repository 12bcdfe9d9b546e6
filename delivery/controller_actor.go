package delivery

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/delivery/internal/core"
	"github.com/troupe-go/troupe/internal/base/callback"
	"github.com/troupe-go/troupe/internal/base/overload"
	"github.com/troupe-go/troupe/internal/local/access"
	"github.com/troupe-go/troupe/internal/local/crashloop"
	"github.com/troupe-go/troupe/internal/local/unregistered"
	"github.com/troupe-go/troupe/internal/wire"
)

// Messages to a producer's actor from its own node.
type (
	wakeUp       struct{} // carry out the core's output
	producerTick struct{}
	delayOver    struct{ id uint64 } // a postponed message may be sent again
)

// tickEvery is the time between the ticks of a producer that sends to entities or is durable.
const tickEvery = time.Second

// maxUnanswered is how many invitations an entity may leave without an answer before that is
// logged: about half a minute.
const maxUnanswered = 6

// controllerActor exchanges messages with the consumers.
type controllerActor struct{ *controller }

// PreStart begins to read the stored queue.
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
			c.PostStop(ctx) // an actor that fails to start gets none
			return err
		}
	}
	return nil
}

func (c controllerActor) Receive(ctx *actor.Context) {
	access.Turn(ctx).SetCarried(wire.Carried{}) // the items that this turn sends have their own
	switch m := ctx.Message().(type) {
	case wakeUp:
		c.update(ctx, func() { c.wakePending = false })
	case core.Join:
		ctx.Watch(ctx.Sender()) // a consumer that has ended is reported at once
		c.update(ctx, func() {
			c.core.SetRegisteredType(c.typ.registeredName())
			c.core.Join(ctx.Sender(), m)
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
		c.update(ctx, func() { c.core.Pull(ctx.Sender(), m) })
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
	case actor.Failure: // the next ticks repeat the write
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
	default:
		ctx.Unhandled()
	}
}

// consumerEnded gives a consumer's messages to the others. A message that is blamed for a crash waits
// here if it can, because at a consumer it would hold up the messages behind it. The caller must hold mu.
func (c controllerActor) consumerEnded(ctx *actor.Context, consumer actor.PID) {
	guard, settings := crashloop.Of(c.sys), c.core.Settings()
	c.core.EndedPostponing(consumer, func(id uint64) bool {
		if !guard.Active() {
			return false
		}
		delay := guard.Check(sharedItem(producerKey(settings.Source, settings.ID), id))
		if delay != nil {
			ctx.After(max(0, delay.Until.Sub(ctx.Now())), delayOver{id})
		}
		return delay != nil
	})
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

// restore begins with the stored queue.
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

// stored sends the messages that were written, and lets their senders go on.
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

// queueFailed ends the producer, because its stored queue has another owner or can't be used.
func (c controllerActor) queueFailed(ctx *actor.Context, cause error) {
	err := fmt.Errorf("%w: its queue %q has stopped: %w", ErrClosed, c.queue.cfg.ID, cause)
	c.mu.Lock()
	c.closeSenders(err)
	c.mu.Unlock()
	ctx.Fail(err)
}

// update changes the state, and carries out what follows.
func (c controllerActor) update(ctx *actor.Context, change func()) {
	c.mu.Lock()
	change()
	c.limitDemand(c.core.Open())
	out := c.core.Take()
	c.admit() // those who go on have more to send, and wake the actor for all of it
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
	subscriber, demand := c.subscriber, 0
	if c.demandWanted && len(c.senders) == 0 && c.closed == nil && !subscriber.IsZero() {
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
	for at, n := range outcomes {
		if n != nil {
			n(out.Confirmed[at], nil)
		}
	}
	if demand > 0 {
		_ = subscriber.Offer(overload.Notice{Msg: Demand{ctx.Self(), demand}, Key: ctx.Self()}, ctx.Self()) // a drop has been counted
	}
	for _, s := range out.Sends { // last, because an encoder may end the turn; consumers ask again for the rest
		c.sendTo(ctx, s)
	}
}

// takeOutcomes removes and returns the callbacks for messages. The caller must hold mu.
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
	if to, err := c.entities(i.Entity); err == nil && c.mayInvite(ctx, i) { // the id was checked when the message was sent
		ctx.Tell(to, i.Invite)
	}
}

// mayInvite reports whether an invitation may be sent now. An invitation starts its entity, so
// repeated invitations to an entity that crashes as it starts would end one host after another.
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

// batchMax is how many bytes of messages are sent together. A larger one travels alone.
const batchMax = 128 << 10

// sendRemote sends messages to a consumer on another node. They are encoded here, so that one that
// can't be is passed over, and doesn't hold up those behind it.
func (c controllerActor) sendRemote(ctx *actor.Context, to actor.PID, m core.Items) {
	scope, first := c.sys.Scope(), 0
	var b []byte
	send := func(before, end int) {
		batch := core.Items{Stream: m.Stream, Seq: m.Seq + uint64(first), Encoded: b[:end], Count: before - first}
		ctx.Tell(to, carriedAt(m.Items, first).On(batch))
		b, first = b[end:], before
	}
	var current *core.Item // is being encoded
	defer func() {
		if current != nil {
			c.encoderExited.Store(true)
			c.skip(ctx, to, current, errEncoderExited)
		}
	}()
	for at := range m.Items {
		i, start := &m.Items[at], len(b)
		var err error
		current = i
		b, err = i.Append(scope, b)
		current = nil
		if err != nil {
			c.skip(ctx, to, i, err)
			skipped := i.Skipped()
			b, _ = skipped.Append(scope, b) // has nothing that could fail
		}
		if at > first && (len(b) > batchMax || carriedAt(m.Items, at) != carriedAt(m.Items, first)) {
			send(at, start)
		}
	}
	send(len(m.Items), len(b))
}

// carriedAt returns the trace and the metadata of an item, if there is such an item.
func carriedAt(items []core.Item, at int) wire.Carried {
	if at >= len(items) || items[at].Carried == nil {
		return wire.Carried{}
	}
	return *items[at].Carried
}

var errEncoderExited = errors.New("the encoder of the message has ended its goroutine, by runtime.Goexit or testing.T.FailNow: return an error instead")

// skip gives up a message that can't be encoded.
func (c controllerActor) skip(ctx *actor.Context, to actor.PID, i *core.Item, err error) {
	if !unregistered.Report(c.sys, err) {
		ctx.Log().Error().Err(err).Str("consumer", to.String()).Msg("a message can't be encoded, and is left out")
	}
	ctx.System().Drop(to, i.Msg, ctx.Self(), actor.DropEncode)
	id := i.ID
	c.mu.Lock()
	n := c.outcomes[id]
	delete(c.outcomes, id)
	c.core.Skip(to, id)
	c.skipped, c.skipCause = c.skipped+1, err
	c.mu.Unlock()
	if n != nil {
		n(id, err)
	}
}

// decoded returns a copy of items for a consumer of this node. A stored message is decoded, or replaced by the
// core.Problem with it.
func (c controllerActor) decoded(items []core.Item) []core.Item {
	items = slices.Clone(items)
	if !slices.ContainsFunc(items, func(i core.Item) bool { _, stored := i.Msg.(core.Stored); return stored }) {
		return items
	}
	callback.Each(len(items), func(at int) {
		if body, stored := items[at].Msg.(core.Stored); stored {
			msg, _, err := c.sys.Registry().Read(c.sys.Scope(), body) // Read contains panics
			if err != nil {
				msg = core.Problem(err.Error())
			}
			items[at].Msg = msg
		}
	}, func(at int, _ any) { items[at].Msg = core.Problem(errDecoderExited.Error()) })
	return items
}

var errDecoderExited = errors.New("the decoder called runtime.Goexit, as testing.T.FailNow does: return an error instead")

// PostStop ends all waits. Messages that aren't confirmed become dead letters, unless they
// are stored.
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
	var lost []any
	if c.queue != nil {
		for _, w := range c.queue.unstored {
			lost = append(lost, w.msg)
			w.end(c.closed)
		}
		c.queue.unstored = nil
	} else {
		for _, i := range left {
			if !i.Skip {
				lost = append(lost, i.Msg)
			}
		}
	}
	why := c.closed
	c.ended = true
	c.producers.remove(c.controller)
	c.flushed()
	c.mu.Unlock()
	for _, msg := range lost {
		ctx.System().Drop(ctx.Self(), msg, actor.PID{}, actor.DropStopped)
	}
	for at, n := range outcomes {
		if n != nil {
			n(ids[at], why)
		}
	}
}
