package component

import (
	"context"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// Reminder is a stored reminder.
type Reminder struct {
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

// ReminderLister reads the reminders of an entity from their store.
//
// Package management calls it to show the reminders, without their payloads.
type ReminderLister func(ctx context.Context, entity string) ([]Reminder, error)

// SetReminderLister registers list as the function that lists reminders for the entity type named
// kind.
func SetReminderLister(sys *actor.System, kind string, list ReminderLister) {
	// Ignore the error, which occurs only if the wait for the registry's creation times out.
	_ = Put(sys, kind, list)
}

// ReminderListerOf returns the function that lists reminders for the entity type named kind, or nil
// if the system has no reminders for that type.
func ReminderListerOf(sys *actor.System, kind string) ReminderLister {
	lists, err := RegistryOf[ReminderLister](sys)
	if err != nil {
		return nil
	}
	list, _ := lists.Get(kind)
	return list
}
