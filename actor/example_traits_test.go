package actor_test

import (
	"fmt"

	"github.com/troupe-go/troupe/actor"
)

type GetProgress struct{ actor.Returns[int] }

func (GetProgress) RequestTraits() actor.RequestTraits { return actor.RequestTraits{ReadOnly: true} }

// ChargeCard calls a payment provider.
type ChargeCard struct {
	actor.Returns[bool]
	Provider string
}

func (c ChargeCard) RequestTraits() actor.RequestTraits {
	return actor.RequestTraits{Class: c.Provider, OpenMax: 200}
}

// Each node allows at most 200 outstanding charges per provider, so a provider that hangs can't use
// up the capacity for the others.
func ExampleRequestTraits_class() {
	traits := ChargeCard{Provider: "north"}.RequestTraits()
	fmt.Println(traits.Class, traits.OpenMax)
	// Output: north 200
}
