package reminder_test

import (
	"fmt"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/reminder"
	"github.com/troupe-go/troupe/sharding"
)

// Pay pays an invoice.
type Pay struct{}

func (Pay) isCommand() {}

// Billing is an event-sourced invoice. Its state is a status string, and each event is the new
// status.
type Billing struct {
	persistence.Effects[string, string]
}

// Decide implements persistence.Behaviour.
func (b Billing) Decide(_ string, command Command) persistence.Effect[string, string] {
	switch m := command.(type) {
	case Send:
		return b.Persist("sent").Remind(persistence.Reminder{Name: "overdue", At: m.PayUntil})
	case Pay:
		return b.Persist("paid").CancelReminder("overdue")
	case Overdue:
		return persistence.Reply(b.Persist("overdue"), m, reminder.Done{})
	}
	return b.Unhandled()
}

// Evolve implements persistence.Behaviour.
func (Billing) Evolve(_, status string) string { return status }

// billing returns the factory for sharding.Config.New.
func billing(journal persistence.Journal, reminders *reminder.Service[Command]) func(*sharding.Entity) actor.Receiver[Command] {
	return func(e *sharding.Entity) actor.Receiver[Command] {
		return persistence.New(Billing{}, persistence.Config[string]{
			ID: "invoice/" + e.ID(), Journal: journal, Epoch: e.Epoch(), Reminders: reminders.Of(e.ID()),
		})
	}
}

// An effect is a plain value, so a test can inspect the reminders that it sets or cancels without
// starting an actor.
func ExampleService_Of() {
	set, _ := Billing{}.Decide("", Send{PayUntil: time.Date(2030, 1, 31, 0, 0, 0, 0, time.UTC)}).Reminders()
	_, cancelled := Billing{}.Decide("sent", Pay{}).Reminders()
	fmt.Println(set[0].Name, set[0].At.Format(time.DateOnly), cancelled)
	// Output: overdue 2030-01-31 [overdue]
}
