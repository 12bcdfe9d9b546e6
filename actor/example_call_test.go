package actor_test

import (
	"context"
	"fmt"
	"log/slog"
	"os"

	"github.com/troupe-go/troupe/actor"
)

type ShelfCommand interface{ actor.Protocol[ShelfCommand] }

type Restock struct {
	actor.MessageOf[ShelfCommand]
	Items int
}

type InStock struct {
	actor.MessageOf[ShelfCommand]
	actor.Returns[int]
}

type Shelf struct{ items int }

func (s *Shelf) Receive(ctx *actor.Context, msg ShelfCommand) {
	switch m := msg.(type) {
	case Restock:
		s.items += m.Items
		ctx.Slog().Debug("restocked", "items", s.items)
	case InStock:
		actor.Reply(ctx, m, s.items)
	}
}

// openShelf starts a system with one shelf. The system logs to standard output, without times.
func openShelf() (*actor.System, actor.Ref[ShelfCommand]) {
	log := slog.New(slog.NewTextHandler(os.Stdout, &slog.HandlerOptions{Level: slog.LevelWarn, ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
		if a.Key == slog.TimeKey {
			return slog.Attr{}
		}
		return a
	}}))
	sys, err := actor.NewSystem("shop", actor.Config{Logger: log, SlowTurn: -1})
	if err != nil {
		panic(err)
	}
	shelf, err := actor.SpawnTyped(sys, "shelf", func() actor.Receiver[ShelfCommand] { return &Shelf{} })
	if err != nil {
		panic(err)
	}
	return sys, shelf
}

func ExampleTell() {
	sys, shelf := openShelf()
	defer sys.Stop(context.Background())

	done := make(chan struct{})
	clerk, _ := sys.Spawn("clerk", func() actor.Actor {
		return actor.Func(func(ctx *actor.Context) {
			switch m := ctx.Message().(type) {
			case string:
				actor.Tell(ctx, shelf, Restock{Items: 3}) // a message of another protocol doesn't compile
				actor.Tell(ctx, shelf, InStock{})         // the clerk is the sender, so it receives the reply
			case int:
				fmt.Println(m, "in stock")
				close(done)
			}
		})
	})
	clerk.Tell("restock") // outside a handler, use the ref's method
	<-done
	// Output: 3 in stock
}

func ExampleCall() {
	ctx := context.Background()
	sys, shelf := openShelf()
	defer sys.Stop(ctx)

	shelf.Tell(Restock{Items: 3})
	items, err := actor.Call(ctx, shelf, InStock{}) // a request of another protocol doesn't compile
	fmt.Println(items, err)
	// Output: 3 <nil>
}

func ExampleCallThen() {
	sys, shelf := openShelf()
	defer sys.Stop(context.Background())

	done := make(chan struct{})
	clerk, _ := sys.Spawn("clerk", func() actor.Actor {
		return actor.Func(func(ctx *actor.Context) {
			actor.CallThen(ctx, shelf, InStock{}, func(items int, err error) {
				fmt.Println(items, err)
				close(done)
			})
		})
	})
	clerk.Tell("count")
	<-done
	// Output: 0 <nil>
}

func ExampleLevelFromSlog() {
	ctx := context.Background()
	sys, shelf := openShelf()
	defer sys.Stop(ctx)

	err := sys.SetLogLevel("/user/shelf", actor.LevelFromSlog(slog.LevelDebug))
	if err != nil {
		panic(err)
	}
	shelf.Tell(Restock{Items: 3})
	fmt.Println(actor.Call(ctx, shelf, InStock{}))
	// Output:
	// level=DEBUG msg=restocked actor=/user/shelf items=3
	// 3 <nil>
}
