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
