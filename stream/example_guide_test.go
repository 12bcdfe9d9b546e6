package stream_test

import (
	"context"
	"fmt"
	"slices"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/stream"
)

type (
	// Append stores a line, and asks for all lines.
	Append struct {
		stream.Yields[string]
		Line string
	}
	diary struct {
		persistence.Effects[[]string, string]
	}
)

func (d diary) Decide(_ []string, request Append) persistence.Effect[[]string, string] {
	return d.Persist(request.Line).Then(func(ctx *actor.Context, lines []string) {
		stream.Reply(ctx, request, stream.Values(slices.Values(slices.Clone(lines))))
	})
}

func (diary) Evolve(lines []string, line string) []string { return append(slices.Clip(lines), line) }

func ExampleReply_eventSourced() {
	ctx := context.Background()
	sys, _ := actor.NewSystem("example", actor.Config{})
	defer sys.Stop(ctx)
	ref, _ := actor.SpawnTyped(sys, "diary", func() actor.Receiver[Append] {
		return persistence.New(diary{}, persistence.Config[[]string]{ID: "diary/ada", Journal: persistence.NewMemory()})
	})
	for _, entry := range []string{"rain", "sun"} {
		for line, err := range stream.Ask(ctx, ref, Append{Line: entry}) {
			fmt.Println(line, err)
		}
	}
	// Output:
	// rain <nil>
	// rain <nil>
	// sun <nil>
}

type (
	WatchPrice struct{ stream.Yields[int] }
	SetPrice   struct{ Cents int }
	ticker     struct {
		price    int
		watchers []*stream.Emitter[int]
	}
)

func (t *ticker) Receive(ctx *actor.Context, msg any) {
	switch m := msg.(type) {
	case WatchPrice:
		watcher := stream.NewEmitter(ctx, m, stream.EmitterConfig{Buffer: 16, Overflow: stream.DropOldest})
		_ = watcher.Emit(t.price) // if the stream has ended, the next Emit reports it
		t.watchers = append(t.watchers, watcher)
	case SetPrice:
		t.price = m.Cents
		t.watchers = slices.DeleteFunc(t.watchers, func(w *stream.Emitter[int]) bool { return w.Emit(t.price) != nil })
	}
}

func ExampleNewEmitter() {
	ctx := context.Background()
	sys, _ := actor.NewSystem("example", actor.Config{})
	defer sys.Stop(ctx)
	ref, _ := actor.SpawnTyped(sys, "ticker", func() actor.Receiver[any] { return &ticker{price: 100} })

	for price, err := range stream.Ask(ctx, ref, WatchPrice{}) {
		if err != nil || price > 300 {
			break
		}
		fmt.Println(price)
		ref.Tell(SetPrice{price + 100})
	}
	// Output:
	// 100
	// 200
	// 300
}

type (
	Upload  struct{ actor.Returns[Uploads] }
	Uploads struct{ Lines stream.Sink[string] }
	archive struct{}
)

func (archive) Receive(ctx *actor.Context, request Upload) {
	sink, err := stream.NewSink(ctx, ctx.System(), func(ctx context.Context, lines stream.Flow[string]) error {
		for line, err := range lines(ctx) {
			if err != nil {
				return err
			}
			fmt.Println("stored", line)
		}
		return nil
	})
	if err != nil {
		ctx.Reply(actor.Failure{Err: err})
		return
	}
	actor.Reply(ctx, request, Uploads{Lines: sink})
}

func ExampleNewSink() {
	ctx := context.Background()
	sys, _ := actor.NewSystem("example", actor.Config{})
	defer sys.Stop(ctx)
	ref, _ := actor.SpawnTyped(sys, "archive", func() actor.Receiver[Upload] { return archive{} })

	upload, _ := actor.Ask(ctx, ref, Upload{})
	err := upload.Lines.Send(ctx, stream.Values(slices.Values([]string{"one", "two"})))
	fmt.Println("confirmed:", err == nil)
	// Output:
	// stored one
	// stored two
	// confirmed: true
}

func ExampleNewSource() {
	ctx := context.Background()
	sys, _ := actor.NewSystem("example", actor.Config{})
	defer sys.Stop(ctx)

	source, _ := stream.NewSource(ctx, sys, stream.Values(slices.Values([]int{1, 2})))
	for n, err := range source.All(ctx) { // on any node that the source is sent to
		fmt.Println(n, err)
	}
	// Output:
	// 1 <nil>
	// 2 <nil>
}
