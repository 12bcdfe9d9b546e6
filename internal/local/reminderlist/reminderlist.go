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
	// Due is the time of the next occurrence, and Attempt the time of its next delivery.
	Due, Attempt time.Time
	// Failures is the number of failed deliveries of that occurrence.
	Failures int
	// Every is the time between two repetitions, or 0.
	Every time.Duration
	// Cron and Zone repeat the reminder by the calendar.
	Cron, Zone string
	// ValueType is the registered name of the value's type, or empty.
	ValueType string
}

// List reads the reminders of an entity from their store.
type List func(ctx context.Context, entity string) ([]Entry, error)

// Set records how to list the reminders of a type of entities.
func Set(sys *actor.System, kind string, list List) {
	_ = started.Put(sys, kind, list) // it fails only if the system has ended
}

// Of returns the list of a type of entities, or nil if the system has no reminders for the type.
func Of(sys *actor.System, kind string) List {
	lists, err := started.On[List](sys)
	if err != nil {
		return nil
	}
	list, _ := lists.Get(kind)
	return list
}
