package actor_test

import (
	"fmt"

	"github.com/troupe-go/troupe/actor"
)

type GetProgress struct{ actor.Returns[int] }

func (GetProgress) RequestTraits() actor.RequestTraits { return actor.RequestTraits{ReadOnly: true} }

func ExampleTraitsOf() {
	fmt.Println(actor.TraitsOf(GetProgress{}).ReadOnly)
	// Output: true
}

// ChargeCard calls a payment provider.
type ChargeCard struct {
	actor.Returns[bool]
	Provider string
}

func (c ChargeCard) RequestTraits() actor.RequestTraits {
	return actor.RequestTraits{Class: c.Provider, OpenMax: 200}
}

// Each node has at most 200 open charges for a provider, so a provider that hangs takes nothing from the other providers.
func ExampleRequestTraits_class() {
	traits := actor.TraitsOf(ChargeCard{Provider: "north"})
	fmt.Println(traits.Class, traits.OpenMax)
	// Output: north 200
}
