package simtest

import (
	"context"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/reminder"
)

// leapMargin is how long the world runs before a reminder is due, and at least after it. Each worker of reminders reads
// its store within that time, and so notices that the clock has leapt.
const leapMargin = 15 * time.Second

// FastForward lets the time d pass on the wall clocks, but simulates only the periods in which something happens. Use it
// for the hours or days that a saga or a reminder waits, in which [World.Run] would simulate every heartbeat.
//
// Whenever no event has been appended for 30 s, the wall clocks of all machines and [World.Now] leap to shortly before the next
// reminder, or the end of d. So reminders and the waits of sagas are due in their order, and on time. A leap counts neither
// for [World.Elapsed] nor for timers, such as those of actor.Context.After and of faults.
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

// nextReminder returns the time of the next delivery of a reminder, or latest if that is earlier.
func (d *disk) nextReminder(latest time.Time) time.Time {
	for kind := range d.reminderKinds { //det:ok it finds a minimum
		first, _ := d.reminders.Next(context.Background(), kind, reminder.Slices{To: persistence.SliceCount - 1}, 1) // memory can't fail
		if len(first) > 0 && first[0].At.Round(0).Before(latest) {
			latest = first[0].At.Round(0)
		}
	}
	return latest
}
