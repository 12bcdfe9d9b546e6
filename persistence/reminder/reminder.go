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

// Reminder describes a message to be delivered to an entity at a future time, once or repeatedly.
type Reminder struct {
	// Entity is the id of the entity that receives the reminder.
	Entity string
	// Name identifies the reminder among those of its entity. It must have 1 to 170 bytes.
	Name string
	// At is when the reminder is due. If that is in the past, it is delivered at once. With
	// Cron, the first occurrence is the first match at or after At, and the default is now.
	At time.Time
	// Every is the interval at which the reminder repeats. It must be at least a second, and the
	// second occurrence must fall before the year 2262. Default 0: none.
	Every time.Duration
	// Value is application data that is included in each delivery. Its type must be registered with
	// the system's codec registry, and its encoding is limited to 64 KiB. Default nil.
	Value any
	// Cron is a calendar schedule on which the reminder repeats, as an alternative to Every. It is
	// either the five fields of a crontab, such as "0 9 * * MON-FRI" or "30 23 L * *", or a name
	// such as "@monthly".
	Cron string
	// Zone is the IANA time zone of Cron, such as "Europe/Berlin". Default "UTC".
	Zone string
}

// maxID is the longest name of a reminder, and the longest id of an entity, in bytes.
const maxID = 170

// payloadMax is the maximum size of a reminder's encoded value in bytes. It is small because a
// worker reads many reminders at once.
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

// storable reports whether text is valid as an entity id or reminder name in every supported
// database: 1 to maxID bytes of UTF-8 without NUL.
func storable(text string) bool {
	return text != "" && len(text) <= maxID && utf8.ValidString(text) && !strings.Contains(text, "\x00")
}

// Delivery is the request that an entity receives when a reminder is due. Embed it in one of the
// entity's message types, and reply with [Done].
type Delivery struct {
	actor.Returns[Done]
	// ID uniquely identifies this occurrence of the reminder. Retries and duplicates of the
	// occurrence have the same ID.
	ID string
	// Name is the name of the reminder.
	Name string
	// Due is when the reminder was due.
	Due time.Time
	// Missed is the number of later occurrences of a repeating reminder that were also due when
	// this delivery began. They aren't delivered separately. Retries and duplicates have the same
	// Missed.
	Missed int
	// Tries is how many deliveries of this occurrence have failed before.
	Tries int
	// Value is the [Reminder.Value] with which the reminder was set.
	Value any
}

// Done confirms a [Delivery].
type Done struct{}

// Failed is published in the actor system of the delivering worker (see actor.Subscribe) when an
// entity hasn't confirmed a delivery. The delivery will be retried.
type Failed struct {
	// Kind is the entity type, as given in [Config.Name].
	Kind string
	// Entity is the id of the entity.
	Entity string
	// Delivery is the delivery that failed. Its Value is nil if it couldn't be decoded.
	Delivery Delivery
	// Err is the reason why the delivery failed.
	Err error
}

// The messages of a worker.
type (
	signal interface{ isSignal() }
	// changed notifies a worker that a reminder was set and is due at At.
	changed struct{ At time.Time }
	// tick is the message of a worker's wake-up timer.
	tick struct{ neededBy time.Time }
	// expired is the timer message that arrives when the store call with the given number has
	// exceeded storeTimeout.
	expired struct{ call int }
)

// MarkIdlePoll lets troupetest postpone this message while the node is idle.
func (tick) MarkIdlePoll() {}

func (changed) isSignal() {}
func (tick) isSignal()    {}
func (expired) isSignal() {}

// NeededBy returns the latest time at which the tick must arrive. In tests, an idle node uses it to
// postpone ticks that would only poll the store; see core.Scheduler.NeededBy.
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
