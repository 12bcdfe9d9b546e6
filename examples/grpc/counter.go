package main

import (
	"errors"
	"slices"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/stream"
)

// Command is a message for a counter.
type Command interface{ actor.Protocol[Command] }

type (
	// Add adds Amount to the counter. The reply is the new value.
	Add struct {
		actor.MessageOf[Command]
		actor.Returns[int64]
		Amount int64
	}
	// Get asks for the counter's value.
	Get struct {
		actor.MessageOf[Command]
		actor.Returns[int64]
	}
	// Watch opens a stream that yields the counter's current value, and then each new value.
	Watch struct {
		actor.MessageOf[Command]
		stream.Yields[int64]
	}
	// watcherLeft notifies the counter that one of its Watch streams has closed.
	watcherLeft struct{ actor.MessageOf[Command] }
)

// ErrRange is the error for an Add that would make the counter negative, or overflow it.
var ErrRange = errors.New("the counter would fall below zero, or overflow")

func register(n *troupe.Node) error {
	return n.Register(troupe.Named[Add]("counters.Add.v1"), troupe.Named[Get]("counters.Get.v1"),
		troupe.Named[Watch]("counters.Watch.v1"), troupe.NamedError("counters.Range.v1", ErrRange))
}

// Counter is the entity that holds one named counter.
type Counter struct {
	value    int64
	watchers []*stream.Emitter[int64]
}

// Receive handles a command. A slow watcher never blocks it, because the watcher's buffer drops the
// oldest values.
func (c *Counter) Receive(ctx *actor.Context, command Command) {
	switch m := command.(type) {
	case Add:
		if c.value+m.Amount < 0 { // an overflow also makes the sum negative
			actor.ReplyError(ctx, m, ErrRange)
			return
		}
		c.value += m.Amount
		actor.Reply(ctx, m, c.value)
		for _, w := range c.watchers {
			_ = w.Emit(c.value) // if the stream has closed, watcherLeft will remove it
		}
	case Get:
		actor.Reply(ctx, m, c.value)
	case Watch:
		w := stream.NewEmitter(ctx, m, stream.EmitterConfig{Buffer: 64, Overflow: stream.DropOldest, OnEnd: watcherLeft{}})
		if w.Emit(c.value) == nil {
			c.watchers = append(c.watchers, w)
		}
	case watcherLeft:
		c.watchers = slices.DeleteFunc(c.watchers, func(w *stream.Emitter[int64]) bool { return w.Err() != nil })
	}
}
