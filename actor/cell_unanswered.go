package actor

import (
	"reflect"
	"slices"
	"time"
)

// A handler may pass Reply a request that differs from the current message for two reasons. Either it
// has changed its copy of that message, and the asker must be answered. Or it has kept an earlier
// request, and the answer must not reach the current asker. An actor therefore remembers the requests
// that it has left unanswered, which are the ones that it may have kept.

// maxUnanswered is how many unanswered requests of one type an actor remembers.
const maxUnanswered = 8

// unanswered describes the requests of one type that an actor has left unanswered. The values form a
// linked list, whose length is bounded by the program's types.
type unanswered struct {
	typ    reflect.Type
	recent []skippedRequest // oldest first
	// openUntil is the latest deadline of the skipped asks that recent doesn't track.
	openUntil time.Time
	// withheldFrom is the sender of the last message during which a reply was withheld.
	withheldFrom *process
	next         *unanswered
}

// skippedRequest is an unanswered request. It is remembered beyond the end of its ask, because the
// actor doesn't notice that end, and may still answer, even several times.
type skippedRequest struct {
	request any
	ask     *process // the ask, if replies are withheld while it is open; otherwise nil
}

// leaveOpen records that the actor hasn't answered the current message, and so may have kept it.
func (c *cell) leaveOpen() {
	typ := pointedTo(reflect.TypeOf(c.msg))
	u := c.unansweredOf(typ)
	if u == nil {
		rare := c.rareExtras()
		u = &unanswered{typ: typ, next: rare.unanswered}
		rare.unanswered = u
	}
	skipped := skippedRequest{request: c.msg}
	switch {
	case u.withheldFrom == c.from:
		// The ask may be open only because its own reply was withheld. If it caused the next reply to be
		// withheld too, an actor with overlapping asks would never answer again.
		u.withheldFrom = nil
	case askScopeOf(c.from) == nil: // it is unknown how long the sender waits
		u.extend(c.sys.clock.Now().Add(c.sys.askTimeout))
	default:
		skipped.ask = c.from
	}
	if len(u.recent) == maxUnanswered {
		if oldest := u.recent[0].ask; isOwed(oldest) {
			u.extend(askScopeOf(oldest).deadline)
		}
		u.recent = slices.Delete(u.recent, 0, 1)
	}
	u.recent = append(u.recent, skipped)
}

func (u *unanswered) extend(deadline time.Time) {
	if deadline.After(u.openUntil) {
		u.openUntil = deadline
	}
}

// withholdsReply reports whether a reply to request, which differs from the current message, may be
// meant for an earlier asker. If so, the caller must not send it to the current one.
func (c *cell) withholdsReply(request any) bool {
	u := c.unansweredOf(pointedTo(reflect.TypeOf(request)))
	if u == nil {
		return false
	}
	mistakes := &c.sys.mistakes
	// An entity rebuilds a kept request from its events, with other pointers. So pointers are ignored if
	// the other fields are enough to tell the request from the current message.
	isDistinct := !mistakes.IsCurrent(c.msg, request)
	withholds := c.sys.clock.Now().Before(u.openUntil)
	for _, s := range u.recent {
		withholds = withholds || isOwed(s.ask) || mistakes.IsUnchanged(s.request, request) || isDistinct && mistakes.IsCurrent(s.request, request)
	}
	if withholds {
		u.withheldFrom = c.from
	}
	return withholds
}

// unansweredOf returns the record of a type of request, or nil if the actor has answered all of them.
func (c *cell) unansweredOf(typ reflect.Type) *unanswered {
	if c.x == nil || c.x.rare == nil {
		return nil
	}
	u := c.x.rare.unanswered
	for u != nil && u.typ != typ {
		u = u.next
	}
	return u
}

func pointedTo(t reflect.Type) reflect.Type {
	if t.Kind() == reflect.Pointer {
		return t.Elem()
	}
	return t
}
