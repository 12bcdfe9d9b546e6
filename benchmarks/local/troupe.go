package main

import (
	"context"
	"sync"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/benchmarks/internal/compare"
	"github.com/troupe-go/troupe/benchmarks/internal/counter"
)

type troupe struct{ sys *actor.System }

func newTroupe() troupe {
	quiet := zerolog.Nop()
	sys, err := actor.NewSystem("bench", actor.Config{Logger: &quiet, StopTimeout: time.Minute})
	if err != nil {
		panic(err)
	}
	return troupe{sys: sys}
}

func (p troupe) stop() {
	if err := p.sys.Stop(context.Background()); err != nil {
		panic(err)
	}
}

func (p troupe) spawnFunc(f func(*actor.Context)) actor.PID {
	pid, err := p.sys.Spawn("", func() actor.Actor { return actor.Func(f) })
	if err != nil {
		panic(err)
	}
	return pid
}

func (p troupe) oneWay(senders, pairs, n int) time.Duration {
	var done sync.WaitGroup
	begun := time.Now()
	for range pairs {
		done.Add(1)
		left := senders * n
		sink := p.spawnFunc(func(ctx *actor.Context) {
			if _, ok := ctx.Message().(tick); ok {
				left--
				if left == 0 {
					done.Done()
				}
			}
		})
		for range senders {
			p.spawnFunc(func(ctx *actor.Context) {
				for i := range n {
					ctx.Tell(sink, tick{i})
				}
			}).Tell(nil)
		}
	}
	done.Wait()
	return time.Since(begun)
}

func echo(ctx *actor.Context) { ctx.Reply(ctx.Message()) }

func (p troupe) pingPong(n int) time.Duration {
	begun := time.Now()
	if _, err := counter.PingPong(p.sys, n); err != nil {
		panic(err)
	}
	return time.Since(begun)
}

type server struct{}

func (server) Receive(ctx *actor.Context, q question) { actor.Reply(ctx, q, answer{q.N}) }

func (p troupe) ask(s style, askers, n int) time.Duration {
	to, err := actor.SpawnTyped(p.sys, "", func() actor.Receiver[question] { return server{} })
	if err != nil {
		panic(err)
	}
	return askAll(askers, n, func(i int) {
		ctx, cancel := s.context()
		defer cancel()
		if _, err := actor.Ask(ctx, to, question{N: i}); err != nil {
			panic(err)
		}
	})
}

func (p troupe) idleBytes(n int) float64 {
	idle := func() actor.Actor { return actor.Func(func(*actor.Context) {}) }
	before := heapAndStacks()
	ready := make(chan struct{})
	p.spawnFunc(func(ctx *actor.Context) {
		for range n {
			if _, err := ctx.Spawn("", idle); err != nil {
				panic(err)
			}
		}
		close(ready)
	}).Tell(nil)
	<-ready
	// The last actor answers only after all others have started.
	if _, err := actor.AskAs[int](context.Background(), p.spawnFunc(echo), any(1)); err != nil {
		panic(err)
	}
	return float64(heapAndStacks()-before) / float64(n)
}

// heapAndStacks returns the bytes in use by live objects and stacks.
func heapAndStacks() uint64 { return compare.MemoryAfterGC(2).Live }
