package saga

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"reflect"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/durablemessages/outbox"
	"github.com/troupe-go/troupe/internal/durablemessages/relay"
	"github.com/troupe-go/troupe/internal/failure/errclass"
	"github.com/troupe-go/troupe/internal/sagas/permit"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/sharding"
)

// A saga decides a durable message like the equivalent request, and passes the decision to its
// event-sourced actor as an effect. That actor treats the message as any persistent entity does: it
// drops a duplicate, stores the message's position with the events, and returns a refusal.

// storedCommand is the command of a durable message, as it is stored in the sender's history. The
// field names of its implementations must never change.
//
// These commands are separate from [request] because they are stored, and because a saga replies to
// every request. Any reply, even a refusal, would confirm a durable message.
//
// Tools show the commands in a sender's history as JSON. The json tags omit the application's data
// there, because it may contain secrets that the state's Inspect method hides.
type storedCommand interface {
	// request returns the equivalent request. m is the message that carries the command.
	request(m *outbox.Posted) request
}

type storedBegin struct {
	State []byte `msgpack:"state" json:"-"` // the initial state, as JSON
}

func (b storedBegin) request(*outbox.Posted) request { return request{Op: opBegin, JSON: b.State} }

type storedSignal struct {
	Name  string `msgpack:"name"`
	Value []byte `msgpack:"value" json:"-"`           // the signal's value, as JSON
	Token string `msgpack:"token,omitempty" json:"-"` // digest of the idempotency key; empty without a key
}

func (s storedSignal) request(m *outbox.Posted) request {
	// Without a unique token, a loop would mistake a value that equals the previous one for a retry.
	if s.Token == "" {
		digest := sha256.Sum256(fmt.Appendf(nil, "%v/%d/%d/%d", m.From, m.Seq, m.Offset.Commit, m.Offset.Index))
		s.Token = fmt.Sprintf("message-%x", digest[:16])
	}
	return request{Op: opSignal, Text: s.Name, JSON: s.Value, Token: s.Token, Distinct: true}
}

// declareReceiver lets the outboxes and couriers of this node find the sagas.
func (t *Type) declareReceiver(role string) error {
	return outbox.DeclareSagas(t.sys, t.index.kind, &outbox.Sagas{
		Receiver: outbox.Receiver{Commands: reflect.TypeFor[any](), CheckID: t.checkReceiverID, Convert: t.convert},
		State:    t.release.state, Role: role, Journal: t.journal, UsesLimits: t.release.limits != nil,
		Entity: func(id string) actor.PID { return t.entities.Ref(id).PID() },
	})
}

// checkReceiverID returns an error if a durable message could never reach the saga id.
func (t *Type) checkReceiverID(id string) error {
	err := checkID(id)
	if err == nil && t.entities.ShardOf(id) < 0 {
		err = fmt.Errorf("%w: the sagas' sharding settings assign it no shard", sharding.ErrInvalidID)
	}
	return err
}

// convert returns the [storedCommand] for a command that an [Outbox] has created. It runs on the
// sender's node before anything is stored, and makes the same checks as [Sagas.Begin] and [Send].
func (t *Type) convert(command any) (stored any, err error) {
	switch c := command.(type) {
	case beginCommand:
		stored, err = t.convertBegin(c)
	case signalCommand:
		stored, err = t.convertSignal(c)
	case permit.Grant: // from a limit, and stored as it is
		stored = c
	default:
		err = fmt.Errorf("%w: a saga doesn't accept a %T; create the message with a saga.Outbox", persistence.ErrInvalid, command)
	}
	// The sender's command may itself be a durable message. The mark returns that message to its
	// own sender, because no retry can succeed.
	if errors.Is(err, errTooLarge) || errors.Is(err, ErrInvalidValue) {
		err = errclass.Mark(err, errclass.ErrBadData)
	}
	return stored, err
}

func (t *Type) convertBegin(c beginCommand) (b storedBegin, err error) {
	state := c.state.pointer()
	if typ := reflect.TypeOf(state).Elem(); typ != t.release.state {
		return b, fmt.Errorf("%w: the state of the sagas is a %v, not a %v; use the result of troupe.SagaOutbox", persistence.ErrInvalid, t.release.state, typ)
	}
	b.State, err = encode(state, maxState)
	return b, err
}

func (t *Type) convertSignal(c signalCommand) (s storedSignal, err error) {
	if c.signal.value == nil {
		return s, fmt.Errorf("%w: the SignalValue is zero; create it with Signal.With", persistence.ErrInvalid)
	}
	s.Name = c.signal.name
	value := c.signal.value.pointer()
	if s.Value, err = t.encodeSignal(s.Name, value); err != nil {
		return s, fmt.Errorf("signal %.80q: %w", s.Name, err)
	}
	// A value that the step can't decode would park the saga.
	sent, awaited := reflect.TypeOf(value).Elem(), t.release.steps[t.release.index[s.Name]].valueType
	if !sent.AssignableTo(awaited) {
		return s, fmt.Errorf("%w: the value of signal %q has the type %v, but the Await step expects %v; use the same saga.Signal for both",
			persistence.ErrInvalid, s.Name, sent, awaited)
	}
	if c.key != "" {
		s.Token = t.tokenFor(s.Name, c.key)
	}
	return s, nil
}

// receiveDurable handles msg, the command of the durable message that step delivers.
func (e *entity) receiveDurable(ctx *actor.Context, step *relay.Step, msg any) {
	now := ctx.Now()
	e.passivation.used = now
	// The event-sourced actor runs no callback if it drops, postpones or rejects the message, so
	// only the timer ensures that the saga passivates afterwards.
	e.advanceBy(ctx, now, now.Add(idleFor))
	var events []event
	var err error
	switch command := msg.(type) {
	case storedCommand:
		events, err = e.decide(now, command.request(step.Durable()))
	case permit.Grant:
		events, err = e.decideGrant(command)
	default:
		// An operator has rejected the message, or this release can't use its command. The
		// event-sourced actor handles both cases, as it does for other entities.
		e.store.(actor.Signaler).Signal(ctx, msg)
		return
	}
	var effects persistence.Effects[progress, event]
	switch {
	case errors.Is(err, errInboxFull): // temporary, so it leads to a redelivery instead of a refusal
		e.store.Receive(ctx, effects.Refuse(errclass.Mark(err, relay.ErrQueueFull)))
	case err != nil:
		e.store.Receive(ctx, effects.Refuse(err))
	case events == nil:
		e.store.Receive(ctx, effects.None())
	default:
		e.persist(ctx, events, step.Detach)
	}
}
