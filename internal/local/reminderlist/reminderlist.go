package reminderlist

import (
	"context"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/started"
)

// Entry is a stored reminder.
type Entry struct {
	// Name is the name under which the reminder was set.
	Name string
	// Due is when the reminder is next due, and Attempt is when the next attempt to deliver it will
	// be made.
	Due, Attempt time.Time
	// Failures is the number of failed attempts to deliver the occurrence that is due.
	Failures int
	// Every is the interval at which the reminder repeats, or 0 if it has no fixed interval.
	Every time.Duration
	// Cron and Zone are the cron expression and the time zone of a reminder that repeats on a
	// calendar schedule.
	Cron, Zone string
	// ValueType is the wire name of the reminder's value, or "" if it has no value.
	ValueType string
}

// List reads the reminders of an entity from their store.
type List func(ctx context.Context, entity string) ([]Entry, error)

// Set registers list as the function that lists reminders for the entity type named kind.
func Set(sys *actor.System, kind string, list List) {
	// Ignore the error, which occurs only if the wait for the registry's creation times out.
	_ = started.Put(sys, kind, list)
}

// Of returns the function that lists reminders for the entity type named kind, or nil if the system
// has no reminders for that type.
func Of(sys *actor.System, kind string) List {
	lists, err := started.On[List](sys)
	if err != nil {
		return nil
	}
	list, _ := lists.Get(kind)
	return list
}
