// Package reminderlist lets package management list the reminders of an entity, without their
// payloads.
package reminderlist
