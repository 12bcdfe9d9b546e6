package delivery

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/delivery/internal/core"
	"github.com/troupe-go/troupe/internal/wire"
	"github.com/troupe-go/troupe/persistence"
)

// ProducerConfig configures a [Producer]. The zero value is for one consumer at a time, and
// keeps messages in memory.
type ProducerConfig struct {
	// WorkPulling distributes the messages among all consumers: each message goes to the consumer
	// with the most free capacity in its window. If it is false, the consumer that joined first
	// receives all messages, in order, and the others stand by until that consumer stops.
	WorkPulling bool
	// Durable configures a store for the unconfirmed messages, so that they survive a crash.
	// Default: they are only in memory.
	Durable Durable
}

// EntityConfig configures an [EntityProducer]. The zero value is fit for production.
type EntityConfig struct {
	// Max is how many messages may be unconfirmed, for all entities together. Default 1000.
	// A higher value lets more entities work at the same time, but takes more memory.
	Max int
	// EntityMax is how many messages may be unconfirmed for one entity, so that a slow entity can't
	// use up all of Max. Default 100, or Max if that is less.
	EntityMax int
	// Durable configures a store for the unconfirmed messages, so that they survive a crash.
	// Default: they are only in memory.
	Durable Durable
}

// Durable configures a persistent queue that keeps a producer's messages until they are confirmed.
// After a crash or a restart, the next producer with the same ID sends the remaining messages. With
// the zero value, messages aren't stored.
type Durable struct {
	// ID is the persistence id of the queue, such as "orders/shop-1". It must never change, and
	// only one producer may use it at a time. A producer that detects writes by another producer
	// stops with [ErrClosed] and persistence.ErrConflict.
	ID string
	// Store is the journal and snapshot store that holds the queue.
	Store Store
	// Epoch is the fencing epoch of the producer. If the producer belongs to a singleton or an
	// entity, set it to that owner's epoch, so that the store refuses this producer's writes once a
	// successor has started.
	Epoch actor.Epoch
}

// Store is a journal that also keeps snapshots, as all stores of package persistence do.
type Store interface {
	persistence.Journal
	persistence.SnapshotStore
}

// ConsumerConfig configures a consumer. The zero value is fit for production.
type ConsumerConfig struct {
	// Window is how many unconfirmed messages the producer may have sent to this consumer. For long
	// jobs choose 1, so that no job waits at a busy consumer while another consumer is idle.
	// Default 50, which grows while the consumer is faster than messages can arrive: up to 4000, or
	// 250 with WorkPulling, as long as the messages total less than 1 MiB.
	Window int
	// RetryEvery is how long the consumer waits for a message from the producer before it repeats
	// its request. It therefore determines the delay after a lost message. Default 1 s.
	RetryEvery time.Duration
}

const minRetry = 10 * time.Millisecond

func (c EntityConfig) max() int       { return cmp.Or(c.Max, 1000) }
func (c EntityConfig) entityMax() int { return cmp.Or(c.EntityMax, min(100, c.max())) }

func (c ConsumerConfig) window() int               { return cmp.Or(c.Window, 50) }
func (c ConsumerConfig) retryEvery() time.Duration { return cmp.Or(c.RetryEvery, time.Second) }

// Validate returns an error for the first field that is out of range.
func (c EntityConfig) Validate() error {
	switch {
	case c.Max < 0:
		return fmt.Errorf("Max is %d; choose a positive number, or 0 for the default", c.Max)
	case c.EntityMax < 0 || c.EntityMax > c.max():
		return fmt.Errorf("EntityMax is %d; choose 1 to %d, which is Max, or 0 for the default", c.EntityMax, c.max())
	}
	return c.Durable.Validate()
}

// Validate returns an error for the first field that is missing or out of range.
func (d Durable) Validate() error {
	switch {
	case d.Store == nil && d.ID == "":
		return nil
	case d.Store == nil:
		return fmt.Errorf("Durable %s has no Store", wire.Excerpt(d.ID))
	}
	return persistence.CheckID(d.ID)
}

// Validate returns an error for the first field that is out of range.
func (c ConsumerConfig) Validate() error {
	switch {
	case c.Window < 0 || c.Window > core.WindowMax:
		return fmt.Errorf("Window is %d; choose 1 to %d, or 0 for the default", c.Window, core.WindowMax)
	case c.RetryEvery < 0 || c.RetryEvery > 0 && c.RetryEvery < minRetry:
		return fmt.Errorf("RetryEvery is %v; choose at least %v, or 0 for the default", c.RetryEvery, minRetry)
	}
	return nil
}

// Errors of this package. Test for them with errors.Is.
var (
	// ErrNoDemand means that the message was not sent, because the consumers have no capacity for
	// it. [Producer.TrySend] returns this error immediately; [Producer.Send] first waits until its
	// context is done.
	ErrNoDemand = codec.NewError("troupe.delivery.NoDemand", "no consumer has demand")
	// ErrClosed means that the producer was closed, that its parent or its system has stopped, or
	// that another producer has taken over its durable queue.
	ErrClosed = codec.NewError("troupe.delivery.Closed", "the producer is closed")
	// ErrRefused means that the producer rejected a consumer, typically because their message types
	// differ.
	ErrRefused = errors.New("the producer refuses the consumer")
)
