package mistakes

import (
	"context"
	"os"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
)

// must has the shape of troupe.Must: a call of it has one argument for two parameters.
func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func asksInsideMust(ctx context.Context, to actor.Ref[Command]) {
	must(actor.Ask(ctx, to, Join{}))
	must(actor.Ask(ctx, to, Quote{})) // want wrongprotocol "Quote is not in the protocol"
	must(actor.Ask(ctx, to, &Join{})) // want pointermessage "send the value"
}

type wrapping struct{ last string }

func (w *wrapping) Receive(ctx *actor.Context, _ Leave) {
	child := must(actor.SpawnTyped[Command](ctx, "child", nil))
	must(actor.Ask(ctx, child, Quote{}))                   // want wrongprotocol "Quote is not in the protocol"
	must(actor.Ask(ctx, actor.Self[Command](ctx), Join{})) // want selfask "waits for itself"
	child.Tell(Leave{w.last})
	go func() {
		must(ctx.Spawn("late", nil))               // want contextescape "another goroutine"
		w.last = must(fetch(context.Background())) // want sharedstate "w.last"
	}()
}

type wrappingBehaviour struct {
	persistence.Effects[int, string]
}

func (b wrappingBehaviour) Decide(int, Leave) persistence.Effect[int, string] { return b.None() }

func (wrappingBehaviour) Evolve(_ int, file string) int {
	return len(must(os.ReadFile(file))) // want evolvepure "os.ReadFile"
}
