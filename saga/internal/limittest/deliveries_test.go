package limittest

import (
	"fmt"

	"github.com/troupe-go/troupe/internal/durablemessages/outbox"
	"github.com/troupe-go/troupe/internal/sagas/permit"
)

// This part of the referee checks that a limit stores each message of a saga exactly once, and in
// order. The calls alone wouldn't show a mistake, because a limit ignores an event that doesn't fit its
// ticket, and repeats a grant that has no effect.

// sharedAppend is the case of a message that a limit has added to the append of an earlier one.
const sharedAppend = "a message shares an append of its limit"

// route is the way from a saga to a limit.
type route struct{ saga, limit outbox.Address }

// limitMessage describes a message by the event that a limit stores for it. The ticket is zero for a
// refused grant, which is encrypted in the saga's journal.
type limitMessage struct {
	kind   string
	ticket permit.Ticket
}

func (r *referee) expect(way route, m limitMessage) {
	r.undelivered[way] = append(r.undelivered[way], m)
}

// sawDelivery checks that the event e of a limit belongs to the oldest undelivered message of its saga.
func (r *referee) sawDelivery(limit outbox.Address, e permit.Event) {
	if e.Kind != "requested" && e.Kind != "started" && e.Kind != "released" {
		return
	}
	way, got := route{outbox.Address{Type: e.Ticket.Type, ID: e.Ticket.ID}, limit}, limitMessage{string(e.Kind), e.Ticket}
	switch due := r.undelivered[way]; {
	case len(due) == 0 || due[0] != got && due[0] != limitMessage{kind: got.kind}:
		r.w.Failf("%v has stored %v, but the undelivered messages of %s are %v", limit, got, e.Ticket.ID, due)
	case len(due) == 1:
		delete(r.undelivered, way)
	default:
		r.undelivered[way] = due[1:]
	}
}

// allDelivered is a condition that holds if no message to a limit is missing.
func (r *referee) allDelivered() string {
	if len(r.undelivered) == 0 {
		return ""
	}
	return fmt.Sprint(r.undelivered)
}
