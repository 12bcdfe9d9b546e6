package savina

import "github.com/troupe-go/troupe/actor"

// Message is the protocol of all actors in this package.
type Message interface{ actor.Protocol[Message] }

type (
	message  = actor.MessageOf[Message] // embedded in a struct to make it a Message
	ref      = actor.Ref[Message]
	receiver = actor.Receiver[Message]
)

// Many workloads use these messages.
type (
	// start tells an actor to begin its work.
	start struct{ message }
	// finish tells an actor that no more work follows, so that it reports its result.
	finish struct{ message }
	// result carries an actor's share of the workload's result towards the root.
	result struct {
		message
		value   int
		retries int // see Sample.Retries
	}
)

// spawn starts a as a child of the running actor. If that isn't possible, the running actor fails,
// which fails the sample. The factory can return the same value each time, because a sample in
// which an actor restarts doesn't count.
func spawn(ctx *actor.Context, a receiver) ref {
	child, err := actor.SpawnTyped(ctx, "", func() receiver { return a })
	if err != nil {
		ctx.Abort(err)
	}
	return child
}

func self(ctx *actor.Context) ref { return actor.Self[Message](ctx) }

func parent(ctx *actor.Context) ref { return actor.Narrow[Message](ctx.Parent()) }

// report sends a result without retries to the parent of the running actor.
func report(ctx *actor.Context, value int) { actor.Tell(ctx, parent(ctx), result{value: value}) }

// queue is a first-in, first-out queue within one actor.
type queue[T any] []T

func (q *queue[T]) push(v T) { *q = append(*q, v) }

func (q *queue[T]) pop() T {
	v := (*q)[0]
	*q = (*q)[1:]
	return v
}
