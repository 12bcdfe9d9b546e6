package delivery

import (
	"fmt"

	"github.com/troupe-go/troupe/delivery/internal/core"
	"github.com/troupe-go/troupe/internal/storage/deliveries"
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

	attempt *deliveries.Attempt // nil if the program has made the Delivery itself
}

// Confirm acknowledges that the message has been processed, which releases the next message. It may
// be called after Receive has returned, and from any goroutine. A second call has no effect.
func (d Delivery[M]) Confirm() {
	if d.attempt != nil {
		d.attempt.Confirm()
	}
}

// CommandID returns the id by which a persistent actor detects a duplicate of the message; see
// RememberCommands in persistence.Config. The id stays the same if the message is delivered again, and
// differs for the messages of any other producer. A command may carry a copy of it to another node.
// The format of its Key may change with a release, so store Source and ID in your own tables instead.
func (d Delivery[M]) CommandID() persistence.CommandID { return commandID(d.attempt, d.Source, d.ID) }

func commandID(attempt *deliveries.Attempt, source string, id uint64) (result persistence.CommandID) {
	if attempt != nil {
		result.Key, result.Number = attempt.CommandID()
	} else if source != "" {
		result.Key = deliveries.Producer{Source: source}.MessageKey(id)
	}
	return result
}

func newDelivery[M any](d *core.Delivery, c *consumer) (any, error) {
	if problem, ok := d.Msg.(core.Problem); ok {
		return nil, fmt.Errorf("message %d of %v can't be decoded: %s", d.ID, c.producer, problem)
	}
	m, ok := d.Msg.(M)
	if !ok {
		return nil, fmt.Errorf("message %d is a %T", d.ID, d.Msg)
	}
	return Delivery[M]{m, d.ID, d.Source, c.newAttempt(d)}, nil
}

// attemptSource creates the attempts of a consumer's current stream.
type attemptSource struct {
	id     core.Stream
	stream *deliveries.Stream
}

// newAttempt returns the attempt for d, the consumer's current delivery. The caller must hold mu.
func (c *consumer) newAttempt(d *core.Delivery) *deliveries.Attempt {
	if c.attempts.id != d.Stream {
		producer := deliveries.Producer{Source: d.Source, Incarnation: d.Stream.Producer}
		c.attempts = attemptSource{d.Stream, deliveries.NewStream(producer, c.parent, c.entity, c)}
	}
	c.awaited = c.attempts.stream.NewAttempt(d.ID)
	return c.awaited
}

// wrapFunc converts an untyped delivery of the protocol core to a typed [Delivery]. It fails if the
// message couldn't be decoded or has the wrong type.
type wrapFunc func(d *core.Delivery, c *consumer) (any, error)
