package persistence

import (
	"time"

	"github.com/troupe-go/troupe/persistence/internal/remind"
)

// Reminders connects an entity to its reminder store. Obtain it from reminder.Service.Of, and
// assign it to [Config].Reminders.
type Reminders = remind.Handle

// Reminder is a message that an entity schedules for itself; see [Effect.Remind]. Its fields have
// the same limits as those of reminder.Reminder.
type Reminder struct {
	// Name identifies the reminder among those of its entity.
	Name string
	// At is when the reminder is due. Default: the time of the command, plus After.
	At time.Time
	// After is the time from the command until the reminder is due, in place of At.
	After time.Duration
	// Every is the time between two repetitions. Default 0: none.
	Every time.Duration
	// Cron is a cron expression by which the reminder repeats, and Zone is its time zone.
	Cron, Zone string
	// Value is included in each delivery of the reminder. Its type must be registered. Default nil.
	Value any
}

type reminderChange struct {
	Reminder
	cancels bool
}

// The maximum number of reminders that one effect may set or cancel, and that one entity may have.
const (
	maxReminderChanges = 100
	maxReminders       = 10_000
)

// Remind sets a reminder together with the events of the effect: it is delivered if and only if
// they are stored. It replaces any reminder that an earlier effect has set under the same name. The
// actor needs [Config].Reminders. An effect may set and cancel up to 100 reminders, and an actor
// may have 10,000.
//
// When the reminder is due, Decide receives a command that embeds a reminder.Delivery, and replies
// with reminder.Done. If that command produces events, a non-repeating reminder is cancelled in the
// same write, so Decide never receives it again.
//
//	return w.Persist(Sent{}).Remind(persistence.Reminder{Name: "overdue", After: 14 * 24 * time.Hour})
func (e Effect[S, E]) Remind(r Reminder) Effect[S, E] {
	e.plan.changeReminder(reminderChange{Reminder: r})
	return e
}

// CancelReminder cancels a reminder that [Effect.Remind] has set, atomically with the events of the
// effect. Once they are stored, Decide doesn't receive the reminder, even if its delivery has
// begun. [Effects.Delete] cancels all reminders.
func (e Effect[S, E]) CancelReminder(name string) Effect[S, E] {
	e.plan.cancelReminder(name)
	return e
}

// Reminders returns the reminders that the effect sets, and the names of those that it cancels.
func (e Effect[S, E]) Reminders() (set []Reminder, cancelled []string) {
	return e.plan.reminderChanges()
}
