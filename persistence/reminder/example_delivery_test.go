package reminder_test

import (
	"fmt"
	"testing"

	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/persistencetest"
	"github.com/troupe-go/troupe/persistence/reminder"
)

type (
	// Renew is the monthly reminder that a subscription receives.
	Renew struct{ reminder.Delivery }
	// Renewed is the event that is stored.
	Renewed struct{ Delivery string }
	// Months is the state: the number of paid months, and the ID of the last reminder delivery.
	Months struct {
		Paid int
		Last string
	}
)

// Subscription is an event-sourced entity.
type Subscription struct {
	persistence.Effects[Months, Renewed]
}

// Decide confirms a delivery when its event is stored.
func (s Subscription) Decide(months Months, m Renew) persistence.Effect[Months, Renewed] {
	if m.ID == months.Last { // a duplicate delivery
		return persistence.Reply(s.None(), m, reminder.Done{})
	}
	return persistence.Reply(s.Persist(Renewed{m.ID}), m, reminder.Done{})
}

// Evolve counts the months.
func (Subscription) Evolve(months Months, e Renewed) Months {
	return Months{Paid: months.Paid + 1, Last: e.Delivery}
}

// The entity stores the ID of each delivery, so it can confirm a duplicate without applying it
// again.
func ExampleDelivery() {
	var t testing.T // in a real test, use the test's t
	march, april := Renew{reminder.Delivery{ID: "a.1"}}, Renew{reminder.Delivery{ID: "a.2"}}
	played := persistencetest.Play(&t, Subscription{}, march, march, april)
	fmt.Println(played.State.Paid, played.Steps[1].Replies)
	// Output: 2 [{}]
}
