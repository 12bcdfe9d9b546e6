package reminder

import (
	"errors"
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/reminder/internal/core"
)

// Reminder is a message to an entity in the future.
type Reminder struct {
	// Entity is the id of the entity that gets the reminder.
	Entity string
	// Name tells the reminders of an entity apart, 1 to 170 bytes.
	Name string
	// At is when the reminder is due. If that is in the past, it is delivered at once. With
	// Cron, the first occurrence is the first match at or after At, and the default is now.
	At time.Time
	// Every is the time between two repetitions, at least a second, and so short that the second
	// occurrence is before 2262. Default 0: none.
	Every time.Duration
	// Value comes with each delivery. Its type must be registered with the system's codec
	// registry, and it may take up to 64 KiB when encoded. Default nil.
	Value any
	// Cron repeats the reminder by the calendar, in place of Every. It has the five fields of a
	// crontab, such as "0 9 * * MON-FRI" or "30 23 L * *", or is a name such as "@monthly".
	Cron string
	// Zone is the IANA time zone of Cron, such as "Europe/Berlin". Default "UTC".
	Zone string
}

// maxID is the longest name of a reminder, and the longest id of an entity, in bytes.
const maxID = 170

// payloadMax is the longest encoded value in bytes. A worker reads many at once.
const payloadMax = 64 << 10

// check returns an error, which wraps persistence.ErrInvalid, for a reminder that can't be
// stored or delivered.
func (r Reminder) check() error {
	what := ""
	switch {
	case !storable(r.Entity):
		what = fmt.Sprintf("Entity is %.200q; want 1 to %d bytes of text", r.Entity, maxID)
	case !storable(r.Name):
		what = fmt.Sprintf("Name is %.200q; want 1 to %d bytes of text", r.Name, maxID)
	case r.At.Before(time.Unix(0, 0)) || r.At.After(core.Latest()):
		what = fmt.Sprintf("At is %v; want a time from 1970 to 2261", r.At)
	case r.Every < 0 || r.Every > 0 && r.Every < time.Second:
		what = fmt.Sprintf("Every is %v; want at least a second, or 0 for no repetition", r.Every)
	case r.At.Add(r.Every).After(core.Latest()):
		what = fmt.Sprintf("Every is %v, so the second occurrence would be after 2261; want a shorter period, or 0 for no repetition", r.Every)
	case r.Cron != "" && r.Every != 0:
		what = "both Cron and Every are set; want only one kind of repetition"
	case r.Cron == "" && r.Zone != "":
		what = fmt.Sprintf("Zone is %.200q without Cron; set Cron, or put the zone into At", r.Zone)
	default:
		return nil
	}
	return fmt.Errorf("%w: %s", persistence.ErrInvalid, what)
}

// storable reports whether all databases store the text.
func storable(text string) bool {
	return text != "" && len(text) <= maxID && utf8.ValidString(text) && !strings.Contains(text, "\x00")
}

// Delivery is what an entity gets when a reminder is due. Embed it in a message type of the
// entity, and answer with [Done].
type Delivery struct {
	actor.Returns[Done]
	// ID identifies the occurrence. If a delivery is repeated, it has the same ID; no other
	// has it.
	ID string
	// Name is the name of the reminder.
	Name string
	// Due is when the reminder was due.
	Due time.Time
	// Missed is how many later occurrences of a repeating reminder have also come due since
	// then. They aren't delivered separately. If a delivery is repeated, it has the same Missed.
	Missed int
	// Tries is how many deliveries of this occurrence have failed before.
	Tries int
	// Value is the value of the reminder.
	Value any
}

// Done confirms a [Delivery].
type Done struct{}

// Failed is published in the system of a worker (actor.Subscribe) when an entity hasn't
// confirmed a delivery. It will be tried again.
type Failed struct {
	// Kind is the name of the service.
	Kind string
	// Entity is the id of the entity.
	Entity string
	// Delivery is what the entity was sent. Its Value is nil if it couldn't be decoded.
	Delivery Delivery
	// Err is the reason.
	Err error
}

// The messages of a worker.
type (
	signal interface{ isSignal() }
	// changed says that a reminder was set, and when it is due.
	changed struct{ At time.Time }
	// tick says that the time for which a worker has slept is over.
	tick struct{ neededBy time.Time }
	// expired says that a call of the store has taken too long.
	expired struct{ call int }
)

func (changed) isSignal() {}
func (tick) isSignal()    {}
func (expired) isSignal() {}

// NeededBy lets the idle node of a test postpone a tick that only reads the store again; see core.Scheduler.NeededBy.
func (t tick) NeededBy() time.Time { return t.neededBy }

// Register registers the messages of this package. [New] calls it. If you call it before
// the node joins a cluster, the node won't log warnings about unknown messages.
func Register(reg *codec.Registry) error {
	return errors.Join(
		codec.Register[Delivery](reg, "troupe.reminder.Delivery.v1", codec.PermissionMember),
		codec.Register[Done](reg, "troupe.reminder.Done.v1", codec.PermissionMember),
		codec.Register[changed](reg, "troupe.reminder.Changed.v1", codec.PermissionMember),
	)
}
