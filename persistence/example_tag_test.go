package persistence_test

import (
	"fmt"

	"github.com/troupe-go/troupe/persistence"
)

type (
	// Buyer is the entity's state: the customer's country and number of orders.
	Buyer struct {
		Country string
		Orders  int
	}
	// Order is the command.
	Order struct{ Article string }
	// Ordered is the event.
	Ordered struct{ Article string }
)

// Orders is the behaviour that records one customer's orders.
type Orders struct {
	persistence.Effects[Buyer, Ordered]
}

// Decide tags the event with the customer's country, which is in the state but not in the event.
func (o Orders) Decide(c Buyer, m Order) persistence.Effect[Buyer, Ordered] {
	return o.Persist(Ordered(m)).Tag("country:" + c.Country)
}

// Evolve counts orders.
func (Orders) Evolve(c Buyer, _ Ordered) Buyer {
	c.Orders++
	return c
}

// A projection for one country can select these events by their tag.
func ExampleEffect_Tag() {
	effect := Orders{}.Decide(Buyer{Country: "fr"}, Order{"pen"})
	fmt.Println(effect.Events(), effect.Tags())
	// Output: [{pen}] [country:fr]
}
