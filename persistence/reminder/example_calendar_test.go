package reminder_test

import (
	"context"
	"fmt"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence/reminder"
)

// This reminder fires at 23:30 Berlin time on the last day of each month.
func ExampleReminder_calendar() {
	ctx, log := context.Background(), zerolog.Nop()
	sys, err := actor.NewSystem("bank", actor.Config{Logger: &log})
	if err != nil {
		fmt.Println(err)
		return
	}
	defer func() { _ = sys.Stop(ctx) }()
	reminders, err := reminder.New(sys, reminder.Config[reminder.Delivery]{Name: "account", Store: &reminder.Memory{}})
	if err != nil {
		fmt.Println(err)
		return
	}
	from := time.Date(2028, time.February, 1, 0, 0, 0, 0, time.UTC)
	err = reminders.Set(ctx, reminder.Reminder{Entity: "ada", Name: "statement", At: from, Cron: "30 23 L * *", Zone: "Europe/Berlin"})
	if err != nil {
		fmt.Println(err)
		return
	}
	all, err := reminders.List(ctx, "ada")
	fmt.Println(all[0].At, err)
	// Output: 2028-02-29 22:30:00 +0000 UTC <nil>
}
