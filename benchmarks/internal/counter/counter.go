package counter

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
)

// The messages are plain structs, so each conversion to an interface allocates.
type (
	// Tick is the one-way message within a process.
	Tick struct{ N int }
	// Note is the one-way message between processes.
	Note struct {
		N    int64
		Text string
	}
	// Question asks a [Counter] how many one-way messages it has received. The counter adds N, so
	// that an asker can recognise the answer to its own question.
	Question struct {
		actor.MessageOf[any]
		actor.Returns[Answer]
		N int
	}
	// Answer is the reply to a [Question].
	Answer struct{ N int }
)

// Register registers the messages that travel between processes.
func Register(r *codec.Registry) error {
	return codec.RegisterAll(r, codec.Named[Note]("note"), codec.Named[Question]("question"), codec.Named[Answer]("answer"))
}

// Counter is an actor that counts one-way messages, so that a sender can check that all arrived.
type Counter struct{ told int }

// New returns a new [Counter].
func New() actor.Receiver[any] { return &Counter{} }

// Receive handles a message.
func (c *Counter) Receive(ctx *actor.Context, msg any) {
	switch m := msg.(type) {
	case Tick, Note:
		c.told++
	case Question:
		actor.Reply(ctx, m, Answer{c.told + m.N})
	}
}

// FirstAnswer sends a [Question] immediately and then at the given interval, and returns the first
// reply. The asks overlap, because one that was sent to a dead host fails only at its timeout.
func FirstAnswer(ctx context.Context, to actor.Ref[any], interval time.Duration) (Answer, error) {
	first := make(chan Answer, 1)
	var once sync.Once
	for again := time.Tick(interval); ; {
		go func() {
			if answer, err := actor.Ask(ctx, to, Question{}); err == nil {
				once.Do(func() { first <- answer })
			}
		}()
		select {
		case answer := <-first:
			return answer, nil
		case <-ctx.Done():
			return Answer{}, ctx.Err()
		case <-again:
		}
	}
}

// PingPong spawns two actors, and waits until a [Tick] has made the given number of round trips
// between them. It returns the number of trips that the Tick has counted.
func PingPong(sys *actor.System, rounds int) (int, error) {
	spawn := func(f actor.Func) (actor.PID, error) { return sys.Spawn("", func() actor.Actor { return f }) }
	last := make(chan int, 1)
	pong, errPong := spawn(func(ctx *actor.Context) { ctx.Reply(ctx.Message()) })
	ping, errPing := spawn(func(ctx *actor.Context) {
		if trips := ctx.Message().(Tick).N; trips < rounds {
			ctx.Tell(pong, Tick{trips + 1})
		} else {
			last <- trips
		}
	})
	if err := errors.Join(errPong, errPing); err != nil {
		return 0, err
	}
	ping.Tell(Tick{})
	return <-last, nil
}
