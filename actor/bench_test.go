package actor_test

import (
	"context"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
)

func benchSystem(b *testing.B) *actor.System {
	b.Helper()
	quiet := zerolog.Nop()
	sys, err := actor.NewSystem("bench", actor.Config{Logger: &quiet})
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _ = sys.Stop(context.Background()) })
	return sys
}

// BenchmarkOneWay is workload L1: one sender actor to one actor.
func BenchmarkOneWay(b *testing.B) {
	sys := benchSystem(b)
	done := make(chan struct{})
	n := 0
	sink, _ := sys.Spawn("", func() actor.Actor {
		return actor.Func(func(*actor.Context) {
			n++
			if n == b.N {
				close(done)
			}
		})
	})
	msg := any(7)
	b.ReportAllocs()
	b.ResetTimer()
	source, _ := sys.Spawn("", func() actor.Actor {
		return actor.Func(func(*actor.Context) {
			for range b.N {
				sink.Tell(msg)
			}
		})
	})
	source.Tell(nil)
	<-done
}

// BenchmarkPingPong is workload L4: one pair, ns per round trip.
func BenchmarkPingPong(b *testing.B) {
	sys := benchSystem(b)
	done := make(chan struct{})
	pong := benchEcho(sys)
	n := 0
	ping, _ := sys.Spawn("", func() actor.Actor {
		return actor.Func(func(ctx *actor.Context) {
			n++
			if n > b.N {
				close(done)
				return
			}
			ctx.Tell(pong, ctx.Message())
		})
	})
	b.ReportAllocs()
	b.ResetTimer()
	ping.Tell(1)
	<-done
}

// BenchmarkAsk is workload L5: asks from a goroutine, one after another.
func BenchmarkAsk(b *testing.B) {
	benchAsk(b, func() (context.Context, func()) { return context.Background(), func() {} })
}

func BenchmarkAskWithAskTimeout(b *testing.B) {
	benchAsk(b, func() (context.Context, func()) {
		return actor.WithAskTimeout(context.Background(), time.Second), func() {}
	})
}

func BenchmarkAskWithDeadline(b *testing.B) {
	benchAsk(b, func() (context.Context, func()) { return context.WithTimeout(context.Background(), time.Second) })
}

func benchAsk(b *testing.B, contextOfAsk func() (context.Context, func())) {
	pong := benchEcho(benchSystem(b))
	b.ReportAllocs()
	for b.Loop() {
		ctx, cancel := contextOfAsk()
		_, err := actor.AskAs[int](ctx, pong, any(1))
		cancel()
		if err != nil {
			b.Fatal(err)
		}
	}
}

// BenchmarkAskInParallel asks a thousand actors from all processors. With -mutexprofile it shows the locks that those asks share.
func BenchmarkAskInParallel(b *testing.B) {
	sys := benchSystem(b)
	pongs := make([]actor.PID, 1000)
	for i := range pongs {
		pongs[i] = benchEcho(sys)
	}
	b.ReportAllocs()
	b.SetParallelism(4)
	b.ResetTimer()
	b.RunParallel(func(asks *testing.PB) {
		for i := rand.IntN(len(pongs)); asks.Next(); i++ {
			if _, err := actor.AskAs[int](context.Background(), pongs[i%len(pongs)], any(1)); err != nil {
				b.Error(err)
				return
			}
		}
	})
}

func benchEcho(sys *actor.System) actor.PID {
	pid, _ := sys.Spawn("", func() actor.Actor {
		return actor.Func(func(ctx *actor.Context) { ctx.Reply(ctx.Message()) })
	})
	return pid
}

// BenchmarkAskThen is BenchmarkPingPong with asks.
func BenchmarkAskThen(b *testing.B) {
	sys := benchSystem(b)
	pong, done, n := benchEcho(sys), make(chan error), 0
	ping, _ := sys.Spawn("", func() actor.Actor {
		return actor.Func(func(ctx *actor.Context) {
			var next func(int, error)
			next = func(_ int, err error) {
				n++
				if n > b.N || err != nil {
					done <- err
					return
				}
				actor.AskAsThen(ctx, pong, any(1), next)
			}
			next(0, nil)
		})
	})
	b.ReportAllocs()
	b.ResetTimer()
	ping.Tell(1)
	if err := <-done; err != nil {
		b.Fatal(err)
	}
}

// BenchmarkSpawn is workload L6: actors that stay.
func BenchmarkSpawn(b *testing.B) {
	sys := benchSystem(b)
	idle := func() actor.Actor { return actor.Func(func(*actor.Context) {}) }
	b.ReportAllocs()
	for b.Loop() {
		if _, err := sys.Spawn("", idle); err != nil {
			b.Fatal(err)
		}
	}
}
