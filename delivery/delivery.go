package delivery

import (
	"fmt"

	"github.com/troupe-go/troupe/delivery/internal/core"
	"github.com/troupe-go/troupe/persistence"
)

// Delivery wraps a producer's message for the actor that called [Consume]. The actor receives the
// next message only after it has called [Delivery.Confirm].
type Delivery[M any] struct {
	Message M
	// ID is the sequence number that the producer assigned to the message. It stays the same if the
	// message is delivered again. The IDs of a durable producer need 64 bits: they jump ahead at
	// each start, so that they aren't reused even if the store is lost.
	ID uint64
	// Source is the Durable.ID of the producer. Together, Source and ID identify the message
	// uniquely. If the producer isn't durable, Source is empty and the IDs start at 1 for each new
	// producer.
	Source string

	consumer *consumer
	number   uint64 // consumer's delivery count, to detect stale confirmations
}

// Confirm acknowledges that the message has been processed, which releases the next message. It may
// be called after Receive has returned, and from any goroutine. A second call has no effect.
func (d Delivery[M]) Confirm() {
	if d.consumer != nil && d.consumer.confirm(d.number) {
		d.consumer.pid.Tell(afterConfirm{})
	}
}

// CommandID returns the id by which an event-sourced actor detects a duplicate of the message; see
// RememberCommands in persistence.Config. It is zero if the producer isn't durable.
func (d Delivery[M]) CommandID() persistence.CommandID {
	switch {
	case d.Source == "":
		return persistence.CommandID{}
	case d.consumer != nil && d.consumer.entity:
		return persistence.CommandID{Key: d.Source, Number: d.ID}
	}
	// With work pulling, messages may arrive out of order, so each needs a key of its own instead
	// of an ascending number.
	return persistence.CommandID{Key: fmt.Sprintf("%s/%d", d.Source, d.ID)}
}

func newDelivery[M any](d *core.Delivery, c *consumer) (any, error) {
	if problem, ok := d.Msg.(core.Problem); ok {
		return nil, fmt.Errorf("message %d of %v can't be decoded: %s", d.ID, c.producer, problem)
	}
	m, ok := d.Msg.(M)
	if !ok {
		return nil, fmt.Errorf("message %d is a %T", d.ID, d.Msg)
	}
	return Delivery[M]{m, d.ID, d.Source, c, c.delivered}, nil
}

// wrapFunc converts an untyped delivery of the protocol core to a typed [Delivery]. It fails if the
// message couldn't be decoded or has the wrong type.
type wrapFunc func(d *core.Delivery, c *consumer) (any, error)
