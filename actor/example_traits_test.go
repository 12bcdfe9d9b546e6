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
