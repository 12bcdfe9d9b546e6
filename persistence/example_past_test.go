package persistence_test

import (
	"context"
	"errors"
	"fmt"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/persistence"
)

// Look asks a [Jar] for its savings.
type Look struct{ actor.Returns[Savings] }

// Jar is a [Piggy] that can also be asked what is in it.
type Jar struct {
	persistence.Effects[Savings, Saved]
}

// Decide handles Save as [Piggy] does, and replies to any other request with the savings.
func (j Jar) Decide(s Savings, c actor.Request[Savings]) persistence.Effect[Savings, Saved] {
	if c, ok := c.(Save); ok {
		return Piggy{}.Decide(s, c)
	}
	return persistence.Reply(j.None(), c, s)
}

// Evolve adds the saved amount to the savings.
func (Jar) Evolve(s Savings, e Saved) Savings { return Piggy{}.Evolve(s, e) }

// RecoverTo starts a read-only actor with a past state, here the jar's state after its second
// event. It can run at the same time as the actor that owns the jar.
func ExampleConfig_past() {
	quiet, registry, ctx := zerolog.Nop(), codec.NewRegistry(), context.Background()
	if err := codec.Register[Saved](registry, "piggy.Saved.v1"); err != nil {
		fmt.Println(err)
		return
	}
	sys, err := actor.NewSystem("bank", actor.Config{Logger: &quiet, Registry: registry})
	if err != nil {
		fmt.Println(err)
		return
	}
	defer func() { _ = sys.Stop(ctx) }()

	cfg := persistence.Config[Savings]{ID: "jar/ada", Journal: persistence.NewMemory()}
	jar, err := actor.SpawnTyped(sys, "jar", func() actor.Receiver[actor.Request[Savings]] { return persistence.New(Jar{}, cfg) })
	fmt.Println(err)
	for range 3 {
		fmt.Println(actor.Ask(ctx, jar, Save{Amount: 10}))
	}

	past := cfg
	past.RecoverTo = 2
	then, err := actor.SpawnTyped(sys, "then", func() actor.Receiver[actor.Request[Savings]] { return persistence.New(Jar{}, past) })
	fmt.Println(err)
	fmt.Println(actor.Ask(ctx, then, Look{}))
	_, err = actor.Ask(ctx, then, Save{Amount: 10})
	fmt.Println(errors.Is(err, persistence.ErrInvalid))
	// Output:
	// <nil>
	// 10 <nil>
	// 20 <nil>
	// 30 <nil>
	// <nil>
	// 20 <nil>
	// true
}
