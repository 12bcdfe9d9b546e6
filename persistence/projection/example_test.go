package projection_test

import (
	"context"
	"fmt"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
)

type (
	// Add is the command that adds an article. The reply is the position of the stored event.
	Add struct {
		actor.Returns[persistence.Position]
		Article string
	}
	// Added is the event that is stored for an Add command.
	Added struct{ Article string }
)

// Cart is the event-sourced behaviour of a shopping cart.
type Cart struct {
	persistence.Effects[int, Added]
}

// Decide stores an Added event, and replies with the event's position in the journal.
func (c Cart) Decide(_ int, m Add) persistence.Effect[int, Added] {
	return persistence.ReplyAt(c.Persist(Added{m.Article}), m, func(_ int, at persistence.Position) persistence.Position { return at })
}

// Evolve counts the articles in the cart.
func (Cart) Evolve(articles int, _ Added) int { return articles + 1 }

// A projection counts how often each article was added to any cart. After changing a cart, the
// program uses WaitFor to wait until the counts include that change.
func Example() {
	quiet, registry := zerolog.Nop(), codec.NewRegistry()
	if err := codec.Register[Added](registry, "shop.Added.v1"); err != nil {
		fmt.Println(err)
		return
	}
	sys, err := actor.NewSystem("shop", actor.Config{Logger: &quiet, Registry: registry})
	if err != nil {
		fmt.Println(err)
		return
	}
	ctx := context.Background()
	defer func() { _ = sys.Stop(ctx) }()

	journal := persistence.NewMemory()
	popular := map[string]int{}
	counts, err := actor.SpawnTyped(sys, "counts", func() actor.Receiver[projection.Command] {
		return projection.New(projection.Config{
			Name: "counts", Journal: journal, Filter: persistence.Filter{Kind: "cart"},
			Target: projection.AtLeastOnce(&projection.Memory{}, func(_ context.Context, events []projection.Event) error {
				for _, e := range events {
					popular[e.Value.(Added).Article]++
				}
				return nil
			}),
		})
	})
	if err != nil {
		fmt.Println(err)
		return
	}

	for _, id := range []string{"cart/ada", "cart/bert"} {
		cart, err := actor.SpawnTyped(sys, "", func() actor.Receiver[Add] {
			return persistence.New(Cart{}, persistence.Config[int]{ID: id, Journal: journal})
		})
		if err != nil {
			fmt.Println(err)
			return
		}
		at, err := actor.Ask(ctx, cart, Add{Article: "pen"})
		fmt.Println(at, err)
		_, err = actor.Ask(ctx, counts, projection.WaitFor{At: at})
		fmt.Println(popular["pen"], err)
	}
	// Output:
	// {cart/ada 1} <nil>
	// 1 <nil>
	// {cart/bert 1} <nil>
	// 2 <nil>
}
