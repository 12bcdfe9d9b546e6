// Package core decides which reminders are delivered when, as values. It has no clock, no
// store and no actors: its caller carries out what [Scheduler.Step] returns.
package core

// Read record.go, occurrence.go, scheduler.go, outcomes.go.
