package reminder

import (
	"cmp"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
)

// Config configures the reminders of one type of entities. Name and Store are required, and
// Message for most types of messages. All nodes must have the same Name, Role and Workers.
type Config[M any] struct {
	// Name is the type of the entities, such as "invoice": 1 to 40 letters, digits, - and _.
	// The reminders are stored under it, so it must never change.
	Name string
	// Role is the role of the nodes that deliver. Default: the role of the entities whose sharding has
	// the same Name, or else all nodes.
	Role string
	// Store has the reminders. All nodes must use the same one.
	Store Store
	// Message makes the message that an entity gets. It must be pure, and the message must
	// contain the ID of the delivery if the entity is to recognize repetitions. Default: the
	// [Delivery] itself, if M allows that.
	Message func(d Delivery) M
	// Workers is how many actors share the work, 1 to 1024. Default 8. With more, more nodes
	// take part; each reads the store every ten seconds, even if nothing is due.
	Workers int
	// InFlightMax is how many deliveries of one worker may be under way. Default 100. With
	// more, entities that don't answer hold up fewer others; with fewer, a flood of reminders
	// after a pause is gentler to the entities. Their values take up to 8 MiB together.
	InFlightMax int
	// Retry is the pause after the first failed delivery of a reminder, and the limit to
	// which it grows. Default 1 s and 5 minutes.
	Retry actor.Backoff
}

// Validate returns an error for the first field that is missing or out of range. It wraps
// persistence.ErrInvalid.
func (c Config[M]) Validate() error { return c.settings().validate() }

// settings returns the config with a Message that has its default, if M allows the default.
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

// settings is a [Config] without the type of its messages. Its methods are compiled once.
type settings Config[any]

func (c settings) workers() int     { return cmp.Or(c.Workers, 8) }
func (c settings) inFlightMax() int { return cmp.Or(c.InFlightMax, 100) }
func (c settings) retry() actor.Backoff {
	c.Retry.Min = cmp.Or(c.Retry.Min, time.Second)
	c.Retry.Max = max(cmp.Or(c.Retry.Max, 5*time.Minute), c.Retry.Min)
	return c.Retry
}

// nameMax leaves room for what package sharding puts around the name.
const nameMax = 40

// validate is [Config.Validate].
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
