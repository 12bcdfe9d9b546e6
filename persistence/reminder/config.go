package reminder

import (
	"cmp"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
)

// Config configures the reminders of one entity type. Name and Store are required. Message is
// required too, unless a [Delivery] is itself a valid M. All nodes must use the same Name, Role and
// Workers.
type Config[M any] struct {
	// Name is the type of the entities, such as "invoice": 1 to 40 letters, digits, - and _.
	// The reminders are stored under it, so it must never change.
	Name string
	// Role is the role of the nodes that deliver the reminders. Default: the role of the entities
	// whose sharding has the same Name, or else all nodes.
	Role string
	// Store is where the reminders are stored. All nodes must use the same store.
	Store Store
	// Message converts a [Delivery] into the message that the entity receives. It must be a pure
	// function. Include the delivery's ID in the message if the entity needs to recognise
	// duplicates. Default: the [Delivery] itself, if M allows that.
	Message func(d Delivery) M
	// Workers is the number of actors in the cluster that deliver the reminders, 1 to 1024. Default
	// 8. More workers spread the work over more nodes, but each worker reads the store every ten
	// seconds, even if nothing is due.
	Workers int
	// InFlightMax is the maximum number of concurrent deliveries of one worker. Default 100. With a
	// higher limit, unresponsive entities delay fewer other reminders. With a lower limit, a
	// backlog after an outage puts less load on the entities. The values of a worker's concurrent
	// deliveries are also limited to 8 MiB in total.
	InFlightMax int
	// Retry is the backoff after failed deliveries of a reminder: the first delay, and the maximum
	// to which the delay grows. Default 1 s and 5 minutes.
	Retry actor.Backoff
}

// Validate returns an error for the first field that is missing or out of range. It wraps
// persistence.ErrInvalid.
func (c Config[M]) Validate() error { return c.settings().validate() }

// settings converts c to its non-generic form. If Message is nil and a Delivery is a valid M, it
// sets Message to a function that returns the Delivery itself.
func (c Config[M]) settings() settings {
	s := settings{Name: c.Name, Role: c.Role, Store: c.Store, Workers: c.Workers, InFlightMax: c.InFlightMax, Retry: c.Retry}
	if message := c.Message; message != nil {
		s.Message = func(d Delivery) any { return message(d) }
	} else if _, plain := any(Delivery{}).(M); plain {
		s.Message = plainMessage
	}
	return s
}

func plainMessage(d Delivery) any { return d }

// settings is the non-generic form of [Config], so that its methods aren't compiled again for each
// message type.
type settings Config[any]

func (c settings) workers() int     { return cmp.Or(c.Workers, 8) }
func (c settings) inFlightMax() int { return cmp.Or(c.InFlightMax, 100) }
func (c settings) retry() actor.Backoff {
	c.Retry.Min = cmp.Or(c.Retry.Min, time.Second)
	c.Retry.Max = max(cmp.Or(c.Retry.Max, 5*time.Minute), c.Retry.Min)
	return c.Retry
}

// nameMax is the maximum length of Config.Name in bytes. It is short because package sharding
// embeds the name in longer names.
const nameMax = 40

// validate implements [Config.Validate].
func (c settings) validate() error {
	what := ""
	switch {
	case c.Name == "" || len(c.Name) > nameMax:
		what = fmt.Sprintf("Name has %d bytes; want 1 to %d", len(c.Name), nameMax)
	case c.Store == nil:
		what = "Store is missing"
	case c.Message == nil:
		what = "Message is missing: entities of this type don't take a Delivery, so say which message contains it: " +
			"pass that function to troupe.Reminders, or to reminder.New as Config.Message"
	case c.Workers < 0 || c.Workers > persistence.SliceCount:
		what = fmt.Sprintf("Workers is %d; want 1 to %d, or 0 for the default", c.Workers, persistence.SliceCount)
	case c.InFlightMax < 0 || c.InFlightMax > 10_000:
		what = fmt.Sprintf("InFlightMax is %d; want 1 to 10000, or 0 for the default", c.InFlightMax)
	case c.Retry.Min < 0 || c.Retry.Max < 0 || c.Retry.Max > 0 && c.Retry.Max < c.Retry.Min:
		what = fmt.Sprintf("Retry is %v to %v; neither can be negative, and the first can't exceed the second", c.Retry.Min, c.Retry.Max)
	default:
		return nil
	}
	return fmt.Errorf("%w: %s", persistence.ErrInvalid, what)
}
