package main

import (
	"context"
	"sync"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/benchmarks/internal/counter"
	"github.com/troupe-go/troupe/benchmarks/peers/internal/contender"
)

// ask asks a counter with Troupe's own timeout, as the peers do with theirs.
func ask(to actor.Ref[any], n int) (int, error) {
	answer, err := actor.Call(actor.WithAskTimeout(context.Background(), contender.Timeout), to, counter.Question{N: n})
	return answer.N, err
}

// askWithContext asks a counter with the result of askContext.
func askWithContext(to actor.Ref[any], n int) (int, error) {
	ctx, cancel := askContext()
	defer cancel()
	answer, err := actor.Call(ctx, to, counter.Question{N: n})
	return answer.N, err
}

// askContext returns an ordinary context with a timer, which the caller cancels after one ask. Most
// programs ask that way, although it costs more than actor.WithAskTimeout.
func askContext() (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.Background(), contender.Timeout)
}

func (n *node) spawn(receive actor.Func) (actor.PID, error) {
	return n.System().Spawn("", func() actor.Actor { return receive })
}

// Counter implements [contender.Runtime].
func (n *node) Counter(host string) (contender.Counter, error) {
	to, oneWay := n.counter, func(i int) any { return counter.Tick{N: i} }
	if host != "" {
		to = n.System().RefAt(host, "/user/counter")
		oneWay = func(i int) any { return counter.Note{N: int64(i), Text: contender.Text} }
	}
	sender, err := n.spawn(func(ctx *actor.Context) {
		for i := range ctx.Message().(counter.Question).N {
			ctx.Tell(to, oneWay(i))
		}
		ctx.Forward(to)
	})
	return counterClient{to, sender}, err
}

// counterClient implements [contender.Counter].
type counterClient struct{ counter, sender actor.Ref[any] }

func (c counterClient) Ask(n int) (int, error)  { return ask(c.counter, n) }
func (c counterClient) Tell(n int) (int, error) { return ask(c.sender, n) }

// Entities implements [contender.Runtime]. The node has already joined the host's cluster.
func (n *node) Entities(string) (contender.AskEntity, error) {
	return func(id string, i int) (int, error) { return ask(n.counters.Ref(id), i) }, nil
}

// PingPong implements [contender.Runtime].
func (n *node) PingPong(rounds int) (int, error) { return counter.PingPong(n.System(), rounds) }

// greeter is the actor of Spawn. Like the peers' counters, it has one word of state.
type greeter struct{ greetings int }

func newGreeter() actor.Receiver[*sync.WaitGroup] { return &greeter{} }

func (g *greeter) Receive(_ *actor.Context, greeted *sync.WaitGroup) {
	g.greetings++
	greeted.Done()
}

// Spawn implements [contender.Runtime].
func (n *node) Spawn(greeted *sync.WaitGroup) (func() error, error) {
	ref, err := actor.SpawnTyped(n.System(), "", newGreeter)
	if err != nil {
		return nil, err
	}
	ref.Tell(greeted)
	return func() error { return actor.GracefulStop(context.Background(), ref) }, nil
}
