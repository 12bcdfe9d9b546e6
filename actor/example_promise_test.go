package actor_test

import (
	"context"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// A promise delivers the reply to a callback. Code that asks on behalf of others, such as a
// gateway, therefore needs no goroutine for each request.
func ExampleSystem_Promise() {
	sys := newShop()
	defer sys.Stop(context.Background())
	greeter, _ := sys.Spawn("greeter", func() actor.Actor {
		return actor.Func(func(ctx *actor.Context) { ctx.Reply(fmt.Sprintf("Hello, %v!", ctx.Message())) })
	})

	answers := make(chan any, 1)
	p := sys.Promise(time.Second, func(answer any, _ error) { answers <- answer })
	greeter.TellFrom("Ada", p.PID())
	fmt.Println(<-answers)
	// Output: Hello, Ada!
}

// outside handles a ref that represents an external service. It passes the asker's deadline on to
// that service.
type outside struct{}

func (outside) Deliver(msg any, from actor.PID) error {
	if deadline, asked := actor.AskDeadline(from); asked {
		fmt.Println(msg, "within", time.Until(deadline).Round(time.Second))
	}
	return from.TryTell("sold")
}

func ExampleAskDeadline() {
	sys := newShop()
	defer sys.Stop(context.Background())

	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	answer, _ := actor.AskAs[string](ctx, sys.NewRef("/outside", outside{}), any("a pen"))
	fmt.Println(answer)
	// Output:
	// a pen within 1m0s
	// sold
}
