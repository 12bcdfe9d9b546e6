package simtest

import (
	"context"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/reminder"
)

// leapMargin is how long before the next reminder a clock jump of [World.FastForward] ends. The
// world then runs normally for twice this time. Every reminder worker polls its store within the
// margin, and so notices the jump before the reminder is due.
const leapMargin = 15 * time.Second

// FastForward advances the wall clocks by d, and skips the idle periods instead of simulating them.
// Use it when a saga or a reminder waits for hours or days, during which [World.Run] would simulate
// every heartbeat.
//
// Whenever no event has been appended to the journal for 30 s, the wall clocks of all nodes and
// [World.Now] jump to shortly before the next reminder, or the end of d. Reminders and the waits of
// sagas therefore expire in order and on time. A jump advances neither [World.Elapsed] nor timers,
// such as those of actor.Context.After and of faults.
func (w *World) FastForward(d time.Duration) {
	w.t.Helper()
	w.onlyScript("FastForward")
	end := w.Now().Add(d)
	for w.Now().Before(end) {
		appended := w.disk.appended
		w.Run(min(2*leapMargin, end.Sub(w.Now())))
		if leap := w.disk.nextReminder(end).Sub(w.Now()) - leapMargin; leap > 0 && w.disk.appended == appended {
			w.note(topicRepair, "", fmt.Sprintf("the wall clocks leap forward by %v", leap.Round(time.Second)))
			w.chronicle.entries[len(w.chronicle.entries)-1].leap = true
			w.leapt += leap
		}
	}
}

// nextReminder returns the time at which the earliest stored reminder is due, but no later than
// latest.
func (d *disk) nextReminder(latest time.Time) time.Time {
	for kind := range d.reminderKinds { //det:ok it finds a minimum
		first, _ := d.reminders.Next(context.Background(), kind, reminder.Slices{To: persistence.SliceCount - 1}, 1) // memory can't fail
		if len(first) > 0 && first[0].At.Round(0).Before(latest) {
			latest = first[0].At.Round(0)
		}
	}
	return latest
}
