// Package core decides when reminders are read, delivered and updated. It is a state machine
// without a clock, a store or actors: the caller performs the actions that [Scheduler.Step]
// returns.
package core

// The scheduler repeatedly reads the earliest reminders from the store. It marks each due
// occurrence as begun, delivers it, and stores the outcome. While a delivery or an unwritten change
// exists, the reminder is "held": reads ignore it, so that an outdated record can't start a second
// delivery. At most one read and one write are in progress at a time. The mark is encoded in the
// nanoseconds of Occurrence.At, so stores need no column for it. A Scheduler has no locks and
// belongs to one worker.
//
// Start reading with record.go, then scheduler.go and occurrence.go.
