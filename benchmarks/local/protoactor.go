//go:build protoactor

package main

import (
	"log/slog"
	"runtime"
	"sync"
	"time"

	proto "github.com/asynkron/protoactor-go/actor"
)

func otherRuntimes() []string { return []string{protoActor} }

// protoSystem runs the workloads with Proto.Actor in its default configuration.
type protoSystem struct{ root *proto.RootContext }

func newProtoActor() messaging {
	quiet := func(*proto.ActorSystem) *slog.Logger { return slog.New(slog.DiscardHandler) }
	return protoSystem{proto.NewActorSystem(proto.WithLoggerFactory(quiet)).Root}
}

// onTick starts an actor that handles ticks and ignores the messages of its life cycle.
func (p protoSystem) onTick(handle func(proto.Context)) *proto.PID {
	return p.root.Spawn(proto.PropsFromFunc(func(ctx proto.Context) {
		if _, ok := ctx.Message().(tick); ok {
			handle(ctx)
		}
	}))
}

func (p protoSystem) oneWay(senders, pairs, n int) time.Duration {
	var done sync.WaitGroup
	begun := time.Now()
	for range pairs {
		done.Add(1)
		left := senders * n
		sink := p.root.Spawn(proto.PropsFromFunc(func(ctx proto.Context) {
			if _, ok := ctx.Message().(tick); ok {
				left--
				if left == 0 {
					done.Done()
				}
			}
		}))
		for range senders {
			p.root.Send(p.onTick(func(ctx proto.Context) {
				for i := range n {
					ctx.Send(sink, tick{i})
				}
			}), tick{})
		}
	}
	done.Wait()
	return time.Since(begun)
}

func (p protoSystem) pingPong(n int) time.Duration {
	var done sync.WaitGroup
	begun := time.Now()
	done.Add(1)
	pong := p.onTick(func(ctx proto.Context) { ctx.Respond(ctx.Message()) })
	left := n
	p.root.Send(p.onTick(func(ctx proto.Context) {
		left--
		if left < 0 {
			done.Done()
			return
		}
		ctx.Request(pong, tick{left})
	}), tick{})
	done.Wait()
	return time.Since(begun)
}

// ask returns the time that n requests to one actor take, divided among askers goroutines. It
// ignores the style parameter, which selects a kind of context, because Proto.Actor's requests take
// a timeout instead.
func (p protoSystem) ask(_ style, askers, n int) time.Duration {
	server := p.root.Spawn(proto.PropsFromFunc(func(ctx proto.Context) {
		if q, ok := ctx.Message().(question); ok {
			ctx.Respond(answer{q.N})
		}
	}))
	return askAll(askers, n, func(i int) {
		if _, err := p.root.RequestFuture(server, question{N: i}, askTimeout).Result(); err != nil {
			panic(err)
		}
	})
}

func (p protoSystem) idleBytes(n int) float64 {
	var started sync.WaitGroup
	started.Add(n)
	idle := proto.PropsFromFunc(func(ctx proto.Context) {
		if _, ok := ctx.Message().(*proto.Started); ok {
			started.Done()
		}
	})
	before := heapAndStacks()
	for range n {
		p.root.Spawn(idle)
	}
	started.Wait()
	defer runtime.KeepAlive(p.root)
	return float64(heapAndStacks()-before) / float64(n)
}
