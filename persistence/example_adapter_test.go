package persistence_test

import (
	"fmt"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/persistence"
)

type (
	// Paid is the current form of the event.
	Paid struct{ Cents int64 }
	// paidV1 is the form in which the previous release stored the event.
	paidV1 struct{ Euros, Cents int }
)

// During a rolling update, the new release keeps storing events in the form that the old release
// can read. Remove ToJournal once all nodes are updated. Keep FromJournal, to read the events that
// are already stored.
func ExampleNewAdapters() {
	registry := codec.NewRegistry()
	if err := codec.Register[paidV1](registry, "shop.Paid.v1"); err != nil {
		fmt.Println(err)
		return
	}
	adapters, err := persistence.NewAdapters(registry,
		persistence.FromJournal("shop.Paid.v1", func(e paidV1) []Paid {
			return []Paid{{Cents: int64(100*e.Euros + e.Cents)}}
		}),
		persistence.ToJournal(func(e Paid) paidV1 {
			return paidV1{Euros: int(e.Cents / 100), Cents: int(e.Cents % 100)}
		}),
	)
	if err != nil {
		fmt.Println(err)
		return
	}

	// Actors and projections make these calls themselves, using the Adapters in their Config.
	scope := codec.Scope{Registry: registry}
	name, payload, err := adapters.Encode(scope, Paid{Cents: 1299})
	fmt.Println(name, err)
	fmt.Println(adapters.Decode(scope, persistence.Event{Name: name, Payload: payload}))
	// Output:
	// shop.Paid.v1 <nil>
	// [{1299}] <nil>
}
