package saga

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/durablemessages/outbox"
	"github.com/troupe-go/troupe/internal/sagas/permit"
	"github.com/troupe-go/troupe/persistence"
)

// A step with a [Limit] takes a ticket before each attempt. The ticket is part of the saga's
// progress, and ends with any event that ends the attempt or the step. Whenever a write changes the
// ticket, the same write stores the messages that tell the limit; see package permit.
//
// The events of a ticket have the kinds eventIncompatible and eventResumed. That is their stored
// form, which the field Ticket distinguishes from other events of these kinds. A history may also
// have a plain eventResumed from a release that knew no limits, which ends the ticket.

// ticketRecord is the part of an [event] that takes a ticket, records its grant or withdraws it.
type ticketRecord struct {
	Limit string `msgpack:"limit"` // empty if the ticket is withdrawn
	// Repeat indicates that an attempt may have run whose result wasn't stored.
	Repeat bool `msgpack:"repeat,omitempty"`
	// key is stored only in the request to the limit.
	key string `msgpack:"-"`
}

// ticket is a saga's request for a permit. It is immutable.
type ticket struct {
	ticketRecord
	number    int // identifies the ticket: the number of the saga's event that requested the permit
	since     time.Time
	granted   bool
	grantedAt time.Time
}

// takesTicket reports whether e puts the saga into the queue of a limit.
func (e event) takesTicket() bool { return e.Ticket != nil && e.Kind == eventIncompatible }

// applyTicket returns the progress after an event with a [ticketRecord].
func (p progress) applyTicket(e event) progress {
	p.version++
	p.updated = e.At
	switch {
	case e.takesTicket():
		p.ticket = &ticket{ticketRecord: *e.Ticket, number: p.version, since: e.At}
		p.until, p.inDoubt, p.hadTicket = time.Time{}, e.InDoubt && !e.Certain, true
	case e.Ticket.Limit == "":
		p.ticket, p.hadTicket = nil, false
	case p.ticket != nil:
		granted := *p.ticket
		granted.granted, granted.grantedAt = true, e.At
		p.ticket = &granted
	}
	return p
}

// awaitsPermit reports whether the saga is in the queue of a limit.
func (p progress) awaitsPermit() bool { return p.ticket != nil && !p.ticket.granted }

// limitTimeout returns the [Step].LimitTimeout that applies to the saga now, or 0 if there is none.
// A compensation must run however long it waits. So must the repetition of an interrupted attempt,
// which may already have succeeded.
func (e *entity) limitTimeout() time.Duration {
	if !e.awaitsPermit() || e.ticket.Repeat || !e.abortable() {
		return 0
	}
	s, _ := e.release.stepFor(e.progress) // an incompatible release returns the zero step, and parks the saga
	return s.LimitTimeout
}

// permitDeadline returns when the saga gives up its wait for a permit, or zero for never.
func (e *entity) permitDeadline() time.Time {
	if timeout := e.limitTimeout(); timeout > 0 {
		return e.ticket.since.Add(timeout)
	}
	return time.Time{}
}

// admit reports whether the limit of the task t lets it run now. If not, the saga must store the
// returned events or, if there are none, wait for its permit.
func (e *entity) admit(t task) (_ []event, admitted bool) {
	step, held := e.step().Name, e.ticket
	switch {
	case t.limit == nil && held == nil:
		return nil, true
	case t.limit == nil: // this release has removed the limit from the step
		return []event{{Kind: eventResumed, Step: step, Ticket: &ticketRecord{}}}, false
	case held == nil || held.Limit != t.limit.Name():
	case !held.granted:
		return nil, false
	// The repetition of an interrupted attempt may use the same permit, unless it must be counted
	// as another start.
	case e.hasUnusedPermit || !t.limit.boundsStarts():
		return nil, true
	}
	key, err := guarded(func() (string, error) { return t.limitKey(), nil })
	if err != nil {
		cause := fmt.Errorf("the function LimitKey of step %q has failed; %s: %s", step, fixAndRetry, err.Error())
		return []event{{Kind: eventParked, Step: step, Failure: e.failureOf(cause), InDoubt: e.doubt}}, false
	}
	repeat := e.doubt && !e.hadTicket || held != nil && (held.granted || held.Repeat)
	record := &ticketRecord{Limit: t.limit.Name(), Repeat: repeat && !e.undoing(), key: shortKey(key)}
	return []event{{Kind: eventIncompatible, Step: step, InDoubt: e.doubt, Ticket: record}}, false
}

// shortKey replaces a long key with its digest, so that the limit's queue stays small.
func shortKey(key string) string {
	const keyMax = 64
	if len(key) <= keyMax {
		return key
	}
	return fmt.Sprintf("%x", sha256.Sum256([]byte(key)))
}

var (
	errNoTicket = errors.New("the saga no longer needs this permit")
	errUnsent   = fmt.Errorf("%w: a message to a limit couldn't be stored", persistence.ErrUnavailable)
)

// decideGrant returns the events with which the saga accepts a permit. A refusal returns the permit
// to its limit.
func (p progress) decideGrant(g permit.Grant) ([]event, error) {
	switch t := p.ticket; {
	case t == nil || t.Limit != g.Limit || t.number != g.Number:
		return nil, errNoTicket
	case t.granted: // the limit repeats its grants
		return nil, nil
	}
	return []event{{Kind: eventResumed, Step: p.step().Name, Ticket: &ticketRecord{Limit: g.Limit}}}, nil
}

// messagesToLimits returns the messages that must be stored with events: the release of a ticket
// that they end, and the request for one that they take.
func (e *entity) messagesToLimits(events []event) (messages []persistence.Message) {
	if e.ticket == nil && events[0].Ticket == nil {
		return nil
	}
	after := e.progress
	for _, ev := range events {
		after = after.apply(ev)
	}
	old, taken := e.ticket, after.ticket
	if old != nil && taken != nil && old.number == taken.number {
		return nil
	}
	// This release may have removed the limit. If a later one declares it again, the saga's refusal
	// of the next grant returns the permit.
	if old != nil && outbox.Of(e.sys, e.index.kind).ReceiverOf(permit.TypeOf(old.Limit)).Commands != nil {
		messages = append(messages, permit.To(old.Limit, permit.Release{Ticket: e.nameOf(old), Unused: !old.granted}))
	}
	if taken != nil {
		messages = append(messages, permit.To(taken.Limit, permit.Request{Ticket: e.nameOf(taken), Key: taken.key, First: taken.Repeat}))
	}
	return messages
}

// nameOf returns the name by which the limit knows the saga's ticket t.
func (e *entity) nameOf(t *ticket) permit.Ticket {
	return permit.Ticket{Type: e.index.kind, ID: e.id, Number: t.number}
}

// attemptBegan is the message with which an attempt tells its entity that it is using the permit of
// the ticket with the given number.
type attemptBegan struct{ number int }

// reportStart tells a limit that bounds starts that the attempt has begun. If the write fails, the
// limit learns it from the release.
func (e *entity) reportStart(ctx *actor.Context, m attemptBegan) {
	if e.ticket == nil || e.ticket.number != m.number {
		return
	}
	started := permit.To(e.ticket.Limit, permit.Started{Ticket: e.nameOf(e.ticket)})
	e.store.Receive(ctx, persistence.Effects[progress, event]{}.None().Send(started))
}
