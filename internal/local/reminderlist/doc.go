// Package reminderlist lets the management list the reminders of an entity, without their values.
package reminderlist
