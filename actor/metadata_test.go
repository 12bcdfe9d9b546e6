package actor_test

import (
	"bytes"
	"context"
	"maps"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
)

func withMetadata(t *testing.T, ctx context.Context, key, value string) context.Context {
	ctx, err := actor.WithMetadata(ctx, key, value)
	require.NoError(t, err)
	return ctx
}

func TestMetadataHasTheFormOfBaggageAndIsBounded(t *testing.T) {
	ctx := withMetadata(t, withMetadata(t, t.Context(), "tenant", "first"), "user.name", `Jürgen, "100%"; a=b+c`)
	ctx = withMetadata(t, ctx, "tenant", "acme")
	m := actor.MetadataOf(ctx)
	require.Equal(t, "user.name=J%C3%BCrgen%2C%20%22100%25%22%3B%20a=b+c,tenant=acme", m.String())
	require.Equal(t, map[string]string{"tenant": "acme", "user.name": `Jürgen, "100%"; a=b+c`}, maps.Collect(m.All()))
	require.Empty(t, m.Get("Tenant"))

	for key, value := range map[string]string{"": "x", "a b": "x", "a=b": "x", "long": strings.Repeat("x", 500)} {
		same, err := actor.WithMetadata(ctx, key, value)
		require.Error(t, err, key)
		require.Equal(t, m, actor.MetadataOf(same))
	}
}

func TestMetadataAndTraceFollowARequest(t *testing.T) {
	type route = func(ctx *actor.Context, next actor.PID)
	inWork := func(f func(context.Context, actor.PID)) route {
		return func(ctx *actor.Context, next actor.PID) {
			actor.Go(ctx, func(work context.Context) (bool, error) { f(work, next); return true, nil }, func(bool, error) {})
		}
	}
	for name, pass := range map[string]route{
		"Forward":     func(ctx *actor.Context, next actor.PID) { ctx.Forward(next) },
		"TellContext": func(ctx *actor.Context, next actor.PID) { next.TellContext(ctx, "next") },
		"Ask":         func(ctx *actor.Context, next actor.PID) { _, _ = actor.AskAs[string](ctx, next, "next") },
		"AskThen":     func(ctx *actor.Context, next actor.PID) { actor.AskAsThen(ctx, next, "next", func(string, error) {}) },
		"a callback": func(ctx *actor.Context, next actor.PID) {
			afterSleep(ctx, time.Minute, func() { next.TellContext(ctx, "next") })
		},
		"a timer": func(ctx *actor.Context, next actor.PID) {
			switch ctx.Message() {
			case "request":
				ctx.After(time.Second, "tick")
			case "tick":
				ctx.Tell(next, "next")
			}
		},
		"an ask in work": inWork(func(work context.Context, next actor.PID) { _, _ = actor.AskAs[string](work, next, "next") }),
		"a tell in work": inWork(func(work context.Context, next actor.PID) { next.TellContext(work, "next") }),
	} {
		t.Run(name, func(t *testing.T) {
			inCallWorld(t, actor.Config{}, func(w callWorld) {
				seen := make(chan [2]string, 1)
				last := w.spawn(func(ctx *actor.Context) {
					seen <- [2]string{actor.MetadataOf(ctx).Get("tenant"), string(ctx.Trace())}
					ctx.Reply("answer")
				})
				first := w.spawn(func(ctx *actor.Context) { pass(ctx, last) })
				_, _ = actor.AskAs[string](withMetadata(t, w.Context(), "tenant", "acme"), first, actor.WithTrace("request", "trace-1"))
				require.Equal(t, [2]string{"acme", "trace-1"}, <-seen)
				_, _, _ = w.ask(first)
				require.Zero(t, <-seen, "the next request")
			})
		})
	}
}

func TestAHandlerAddsMetadataAndItsContextKeepsItsOwn(t *testing.T) {
	inCallWorld(t, actor.Config{}, func(w callWorld) {
		last := w.spawn(func(ctx *actor.Context) { ctx.Reply(actor.MetadataOf(ctx).String()) })
		var kept []context.Context
		first := w.spawn(func(ctx *actor.Context) {
			kept = append(kept, ctx)
			ctx.Detach()
			answer, _ := actor.AskAs[string](withMetadata(t, ctx, "step", "2"), last, "next")
			ctx.Reply(answer)
		})
		for _, tenant := range []string{"a", "b"} {
			answer, err := actor.AskAs[string](withMetadata(t, w.Context(), "tenant", tenant), first, "request")
			require.NoError(t, err)
			require.Equal(t, "tenant="+tenant+",step=2", answer)
		}
		require.Equal(t, "a", actor.MetadataOf(kept[0]).Get("tenant"))
	})
}

func TestTheLineOfAFailureHasItsTrace(t *testing.T) {
	var log bytes.Buffer
	inCallWorld(t, actor.Config{Logger: zerolog.New(zerolog.SyncWriter(&log))}, func(w callWorld) {
		w.spawn(func(*actor.Context) { panic("a bug") }).Tell(actor.WithTrace("message", "of-a-handler"))
		w.spawn(func(ctx *actor.Context) { afterSleep(ctx, 0, func() { panic("a bug") }) }).Tell(actor.WithTrace("message", "of-a-callback"))
		synctest.Wait()
	})
	require.Regexp(t, `"trace":"of-a-handler".*actor failed`, log.String())
	require.Regexp(t, `"trace":"of-a-callback".*actor failed`, log.String())
}

func TestAChainOfTimersDoesNotKeepTheFirstCallersMetadata(t *testing.T) {
	const carried = "tenant=acme trace-1"
	for name, c := range map[string]struct {
		set   func(*actor.Context)
		later string
	}{
		"After":         {func(ctx *actor.Context) { ctx.After(time.Second, "tick") }, " "},
		"AfterKey":      {func(ctx *actor.Context) { ctx.AfterKey("key", time.Second, "tick") }, " "},
		"in a callback": {func(ctx *actor.Context) { afterSleep(ctx, time.Second, func() { ctx.After(0, "tick") }) }, " "},
		"WithTrace":     {func(ctx *actor.Context) { ctx.After(0, actor.WithTrace("tick", ctx.Trace())) }, " trace-1"},
		"Propagate":     {func(ctx *actor.Context) { ctx.Schedule(actor.Schedule{Propagate: true}, "tick") }, carried},
	} {
		t.Run(name, func(t *testing.T) {
			inCallWorld(t, actor.Config{}, func(w callWorld) {
				seen, handled := make(chan string, 4), 0
				pid := w.spawn(func(ctx *actor.Context) {
					seen <- actor.MetadataOf(ctx).String() + " " + string(ctx.Trace())
					handled++
					if handled < cap(seen) {
						c.set(ctx)
					}
				})
				pid.TellContext(withMetadata(t, w.Context(), "tenant", "acme"), actor.WithTrace("request", "trace-1"))
				require.Equal(w, []string{carried, carried, c.later, c.later}, []string{<-seen, <-seen, <-seen, <-seen})
			})
		})
	}
}

func TestMetadataPassesThroughTimersUntilTheyLoop(t *testing.T) {
	type numbered struct{ n int }
	for name, c := range map[string]struct {
		set   func(ctx *actor.Context, n int)
		ticks int // with metadata
	}{
		"a counter in the message": {func(ctx *actor.Context, n int) { ctx.After(0, numbered{n}) }, 8},
		"two timers in turn":       {func(ctx *actor.Context, n int) { ctx.AfterKey(n%2, 0, "tick") }, 2},
		"a counter in the key":     {func(ctx *actor.Context, n int) { ctx.AfterKey(n, 0, "tick") }, 8},
	} {
		t.Run(name, func(t *testing.T) {
			inCallWorld(t, actor.Config{}, func(w callWorld) {
				ticks, handled := make(chan int, 1), 0
				pid := w.spawn(func(ctx *actor.Context) {
					if actor.MetadataOf(ctx).Get("tenant") == "" || handled > 20 {
						ticks <- handled - 1
						return
					}
					handled++
					c.set(ctx, handled)
				})
				pid.TellContext(withMetadata(t, w.Context(), "tenant", "acme"), "request")
				require.Equal(w, c.ticks, <-ticks)
			})
		})
	}
}
