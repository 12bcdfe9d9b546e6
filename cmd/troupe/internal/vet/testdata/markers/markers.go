// Package markers doesn't compile, because its messages lack embedded markers.
package markers

import (
	"context"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/stream"
)

type (
	Command interface{ actor.Protocol[Command] }
	Other   interface{ actor.Protocol[Other] }

	Bid   struct{ actor.Returns[int] }
	Close struct{ actor.MessageOf[Command] }
	Bare  struct{}
	Get   struct {
		actor.MessageOf[Command]
		actor.Returns[int]
	}
	Foreign struct {
		actor.MessageOf[Other]
		actor.Returns[int]
	}
	Fields struct {
		Of actor.MessageOf[Command]
		actor.Returns[int]
	}
)

type target[M any] interface{ Ref(id string) actor.Ref[M] }

type entities[M any] struct{}

func (*entities[M]) Ref(string) actor.Ref[M] { return actor.Ref[M]{} }

func route[C actor.RequestOf[M, R], M, R any](string, *entities[M]) {}
func routeTo[C actor.RequestOf[M, R], M, R any](target[M], ...int)  {}
func send[C actor.RequestOf[M, R], M, R any](actor.Ref[M], C)       {}
func must[T any](value T, _ error) T                                { return value }
func all(...Command)                                                {}

func calls(ctx context.Context, to actor.Ref[Command], e *entities[Command]) {
	actor.Call(ctx, to, Bid{})               // want marker "Bid doesn't declare its protocol: embed actor.MessageOf[Command] in it"
	actor.Call(ctx, to, Close{})             // want marker "Close doesn't declare its reply: embed actor.Returns[R] in it, where R is the type of the reply"
	actor.Call(ctx, to, Bare{})              // want marker "in it; Bare doesn't declare"
	actor.Call(ctx, to, Fields{})            // want marker "embed actor.MessageOf[Command]"
	actor.Call[Command, int](ctx, to, Bid{}) // want marker "MessageOf[Command]"
	actor.Ask(ctx, to, Close{})              // want marker "actor.Returns[R]"
	must(actor.Call(ctx, to, Bid{}))         // want marker "MessageOf[Command]"
	stream.Call(ctx, to, Close{})            // want marker "stream.Yields[T]"
	to.Tell(Bid{})                           // want marker "MessageOf[Command]"
	actor.Tell(nil, to, Bid{})               // want marker "MessageOf[Command]"
	all(Get{}, Bid{})                        // want marker "MessageOf[Command]"
	route[Bid]("", e)                        // want marker "MessageOf[Command]"
	route[Close]("", e)                      // want marker "actor.Returns[R]"
	route[Close, Command, int]("", e)        // want marker "actor.Returns[int]"
	routeTo[Bid](e)                          // want marker "MessageOf[Command]"
	send(to, Bid{})                          // want marker "MessageOf[Command]"
	_ = []Command{Get{}, Bid{}}              // want marker "MessageOf[Command]"
	var c Command = Bid{}                    // want marker "MessageOf[Command]"
	c = Bare{}                               // want marker "MessageOf[Command]"
	_ = c.(Bid)                              // want marker "MessageOf[Command]"
}

func returned() Command { return Bid{} } // want marker "MessageOf[Command]"

func decide(c Command) (e persistence.Effect[int, int]) {
	switch c := c.(type) {
	case Bid: // want marker "MessageOf[Command]"
	case Close:
		return persistence.Reply(e, c, 1) // want marker "actor.Returns[int]"
	case Get, nil:
	}
	return e
}

// Embedding a marker would fix none of these calls.
func others(ctx context.Context, to actor.Ref[Command], c Command, e *entities[Command]) {
	actor.Call(ctx, to, Get{})
	route[Get]("", e)
	actor.Call(ctx, to, Foreign{})
	actor.Call(ctx, to, c)
	actor.Call(ctx, to, "text")
	actor.Call(ctx, to, undefined{})
	actor.Call(ctx, Bid{})
	actor.Call(ctx, to, time.Time{})
	to.Tell(Misspelt{})
	route[Get, Command, int, int]("", e, e)
	undefined(Bid{})
}

type Misspelt struct{ actor.MesageOf[Command] }
