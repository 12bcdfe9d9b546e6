package actor_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
)

// newShop starts a system that logs nothing.
func newShop() *actor.System {
	quiet := zerolog.Nop()
	sys, err := actor.NewSystem("shop", actor.Config{Logger: &quiet})
	if err != nil {
		panic(err)
	}
	return sys
}

// shout returns an actor that replies to a string with its upper-case form.
func shout() actor.Actor {
	return actor.Func(func(ctx *actor.Context) {
		if s, ok := ctx.Message().(string); ok {
			ctx.Reply(strings.ToUpper(s))
		}
	})
}

func ExampleAsk() {
	sys := newShop()
	defer sys.Stop(context.Background())

	ctx, cancel := context.WithTimeout(context.Background(), time.Minute) // the ask's timeout
	defer cancel()
	account, _ := actor.SpawnTyped(sys, "account", NewAccount)
	// GetBalance embeds Returns[int], so balance is an int.
	balance, err := actor.Ask(ctx, account, GetBalance{})
	fmt.Println(balance+1, err)
	// Output: 1 <nil>
}

func ExampleAskAs() {
	sys := newShop()
	defer sys.Stop(context.Background())

	shouter, _ := sys.Spawn("shouter", shout)
	answer, err := actor.AskAs[string](context.Background(), shouter, any("hello"))
	fmt.Println(answer, err)

	_, err = actor.AskAs[int](context.Background(), shouter, any("hello"))
	var wrong *actor.ReplyTypeError
	fmt.Println(errors.As(err, &wrong), wrong)
	// Output:
	// HELLO <nil>
	// true reply is a string, not a int
}

func ExampleWithAskTimeout() {
	sys := newShop()
	defer sys.Stop(context.Background())

	silent, _ := sys.Spawn("silent", func() actor.Actor { return actor.Func(func(*actor.Context) {}) })
	ctx := actor.WithAskTimeout(context.Background(), 10*time.Millisecond) // reusable for many asks
	_, err := actor.AskAs[string](ctx, silent, any("hello"))
	fmt.Println(errors.Is(err, actor.ErrTimeout))
	// Output: true
}

func ExampleAskAsThen() {
	sys := newShop()
	defer sys.Stop(context.Background())

	shouter, _ := sys.Spawn("shouter", shout)
	clerk, _ := sys.Spawn("clerk", func() actor.Actor {
		return actor.Func(func(ctx *actor.Context) {
			actor.AskAsThen(ctx, shouter, ctx.Message(), func(answer string, err error) {
				ctx.Reply(answer + "!") // runs inside the clerk, and replies to the clerk's asker
			})
		})
	})
	fmt.Println(actor.AskAs[string](context.Background(), clerk, any("hello")))
	// Output: HELLO! <nil>
}

func ExampleReply() {
	sys := newShop()
	defer sys.Stop(context.Background())

	type HowLong struct {
		actor.Returns[int]
		Text string
	}
	ruler, _ := sys.Spawn("ruler", func() actor.Actor {
		return actor.Func(func(ctx *actor.Context) {
			if m, ok := ctx.Message().(HowLong); ok {
				actor.Reply(ctx, m, len(m.Text)) // anything but an int does not compile
			}
		})
	})
	fmt.Println(actor.Ask(context.Background(), ruler, HowLong{Text: "hello"}))
	// Output: 5 <nil>
}

func ExampleFailure() {
	sys := newShop()
	defer sys.Stop(context.Background())

	errSoldOut := errors.New("sold out")
	shelf, _ := sys.Spawn("shelf", func() actor.Actor {
		return actor.Func(func(ctx *actor.Context) { ctx.Reply(actor.Failure{Err: errSoldOut}) })
	})
	_, err := actor.AskAs[string](context.Background(), shelf, any("bread"))
	fmt.Println(errors.Is(err, errSoldOut))
	// Output: true
}

func ExampleAwait() {
	sys := newShop()
	defer sys.Stop(context.Background())

	till, _ := sys.Spawn("till", func() actor.Actor {
		opened := 0
		return actor.Func(func(ctx *actor.Context) {
			if ctx.Message() == "how often?" {
				ctx.Reply(opened) // this message waited in the mailbox until Await finished
				return
			}
			actor.Await(ctx,
				func(context.Context) (int, error) { return 3, nil }, // runs outside the actor; may block
				func(n int, _ error) { opened = n })                  // runs inside the actor
		})
	})
	till.Tell("look it up")
	fmt.Println(actor.AskAs[int](context.Background(), till, any("how often?")))
	// Output: 3 <nil>
}

func ExampleAwaitCall() {
	sys := newShop()
	defer sys.Stop(context.Background())

	till, _ := sys.Spawn("till", func() actor.Actor {
		opened := false
		return actor.Func(func(ctx *actor.Context) {
			if ctx.Message() == "open?" {
				ctx.Reply(opened) // this message waited in the mailbox until AwaitCall finished
				return
			}
			actor.AwaitCall(ctx,
				func(_ context.Context, done func(bool, error)) {
					// A callback delivers the result, so no goroutine has to wait.
					time.AfterFunc(time.Millisecond, func() { done(true, nil) })
				},
				func(b bool, _ error) { opened = b }) // runs inside the actor
		})
	})
	till.Tell("open in a moment")
	fmt.Println(actor.AskAs[bool](context.Background(), till, any("open?")))
	// Output: true <nil>
}

func ExampleContext_SpawnTemporary() {
	sys := newShop()
	defer sys.Stop(context.Background())

	desk, _ := sys.Spawn("desk", func() actor.Actor {
		return actor.Func(func(ctx *actor.Context) {
			customer := ctx.Sender()
			// The temporary actor is stopped after a minute at the latest.
			pid, err := ctx.SpawnTemporary(time.Minute, func() actor.Actor {
				return actor.Func(func(ctx *actor.Context) {
					ctx.Tell(customer, "served")
					ctx.Stop(ctx.Self())
				})
			})
			if err == nil {
				pid.Tell("begin")
			}
		})
	})
	fmt.Println(actor.AskAs[string](context.Background(), desk, any("good morning")))
	// Output: served <nil>
}

func ExampleAwaitTermination() {
	sys := newShop()
	defer sys.Stop(context.Background())

	customer, _ := sys.Spawn("customer", actor.Of[Greeter], actor.Lifetime(time.Millisecond))
	fmt.Println(actor.AwaitTermination(context.Background(), customer))
	fmt.Println(customer.TryTell("hello?"))
	// Output:
	// <nil>
	// stopped
}
