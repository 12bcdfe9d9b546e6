package actor_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/actors/handle"
	"github.com/troupe-go/troupe/internal/wire"
)

// spans is a tracer that records its calls. Each of its spans adds a + to the trace.
type spans struct{ *recorder }

type spanKey struct{}

func (s spans) Handle(ctx *actor.Context, of any) *actor.Span {
	if ctx.Message() == any("skip") {
		return nil
	}
	name := fmt.Sprintf("%T %v", of, ctx.Message())
	s.add("begin " + name + " of " + string(ctx.Trace()))
	over := false
	return &actor.Span{
		Trace:  ctx.Trace() + "+",
		Values: context.WithValue(context.Background(), spanKey{}, name),
		End: func(err error) {
			if !over {
				s.add(fmt.Sprintf("end %s: %v", name, err))
			}
			over = true
		},
	}
}

func (s spans) Ask(ctx context.Context, own actor.Trace, to actor.PID, msg any) (actor.Trace, func(error)) {
	if msg == any("skip") {
		return "", nil
	}
	s.add(fmt.Sprintf("ask %v from %v, own %q", msg, ctx.Value(spanKey{}), own))
	return "asked", func(err error) { s.add(fmt.Sprintf("answered %v: %v", msg, err != nil)) }
}

func (s spans) Send(t actor.Trace, to actor.PID) actor.Trace {
	s.add(fmt.Sprintf("send to %s of %s", to.Path(), t))
	return t + ">"
}

func (s spans) Deliver(t actor.Trace, to actor.PID) actor.Trace {
	s.add(fmt.Sprintf("deliver to %s of %s", to.Path(), t))
	return t + "<"
}

func tracedSystem(t *testing.T) (*actor.System, spans) {
	t.Helper()
	quiet := zerolog.Nop()
	s := spans{newRecorder()}
	sys, err := actor.NewSystem("test", actor.Config{Logger: &quiet, Tracer: s})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, sys.Stop(context.Background())) })
	return sys, s
}

func TestTracerSeesMessagesWithATrace(t *testing.T) {
	sys, s := tracedSystem(t)
	done := newRecorder()
	pid := spawn(t, sys, "x", func(ctx *actor.Context) {
		done.add(fmt.Sprintf("%v %s %v", ctx.Message(), ctx.Trace(), ctx.Value(spanKey{})))
	})
	pid.Tell("plain")
	pid.Tell(actor.WithTrace("traced", "t"))
	pid.Tell("plain")
	pid.Tell(actor.WithTrace("skip", "t"))
	require.Equal(t, []any{"plain  <nil>", "traced t+ actor.Func traced", "plain  <nil>", "skip t <nil>"}, done.next(t, 4))
	require.Equal(t, []any{"begin actor.Func traced of t", "end actor.Func traced: <nil>"}, s.next(t, 2))

	internal, err := access.Spawner(sys).Spawn("x", func() actor.Actor {
		return actor.Func(func(ctx *actor.Context) { done.add(ctx.Trace()) })
	})
	require.NoError(t, err)
	internal.Tell(actor.WithTrace("of the runtime", "t"))
	sys.RefAt("", "/user").Tell(actor.WithTrace("to nobody", "t"))
	require.Equal(t, actor.Trace("t"), done.next(t, 1)[4])
	require.Equal(t, 2, s.count())
}

func TestTracerLearnsOfFailures(t *testing.T) {
	for title, fail := range map[string]func(*actor.Context){
		"panic":  func(*actor.Context) { panic("boom") },
		"failed": func(ctx *actor.Context) { ctx.Fail(errors.New("panic: boom")) },
		"abort":  func(ctx *actor.Context) { ctx.Abort(errors.New("panic: boom")) },
		"later": func(ctx *actor.Context) {
			actor.Await(ctx, func(context.Context) (int, error) { return 0, nil }, func(int, error) { panic("boom") })
		},
	} {
		t.Run(title, func(t *testing.T) {
			sys, s := tracedSystem(t)
			pid := spawn(t, sys, "x", fail)
			pid.Tell(actor.WithTrace("m", "t"))
			require.Equal(t, []any{"begin actor.Func m of t", "end actor.Func m: panic: boom"}, s.next(t, 2))
		})
	}
}

// A span ends when the last function given to Await has run.
func TestAwaitProlongsASpan(t *testing.T) {
	sys, s := tracedSystem(t)
	value := func(ctx context.Context) (any, error) { return ctx.Value(spanKey{}), ctx.Err() }
	pid := spawn(t, sys, "x", func(ctx *actor.Context) {
		actor.Await(ctx, value, func(v any, err error) {
			s.add(fmt.Sprint("first ", v, " ", err, " ", ctx.Value(spanKey{})))
			actor.Await(ctx, value, func(v any, err error) { s.add(fmt.Sprint("second ", v, " ", err)) })
		})
		s.add("received")
	})
	pid.Tell(actor.WithTrace("m", "t"))
	require.Equal(t, []any{
		"begin actor.Func m of t", "received", "first actor.Func m <nil> actor.Func m", "second actor.Func m <nil>", "end actor.Func m: <nil>",
	}, s.next(t, 5))
}

func TestSpanOfAStoppedActorEnds(t *testing.T) {
	sys, s := tracedSystem(t)
	pid := spawn(t, sys, "x", func(ctx *actor.Context) {
		actor.Await(ctx, func(ctx context.Context) (int, error) { <-ctx.Done(); return 0, nil }, func(int, error) {})
	})
	pid.Tell(actor.WithTrace("m", "t"))
	require.Equal(t, []any{"begin actor.Func m of t"}, s.next(t, 1))
	sys.StopActor(pid)
	require.Equal(t, "end actor.Func m: "+actor.ErrStopped.Error(), s.next(t, 1)[1])
}

// A result arrives while the actor's parent has failed, and then the parent restarts and stops the
// actor.
func TestSpanOfAPostponedResultEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys, s := tracedSystem(t)
		ready := make(chan struct{})
		parent := spawn(t, sys, "parent", func(ctx *actor.Context) {
			if ctx.Message() == any("fail") {
				ctx.Fail(errors.New("boom"))
				return
			}
			child := spawn(t, ctx, "child", func(ctx *actor.Context) {
				actor.Await(ctx, func(context.Context) (int, error) { <-ready; return 0, nil }, func(int, error) { s.add("then") })
			})
			child.Tell(actor.WithTrace("m", "t"))
		}, actor.Supervise{Backoff: actor.Backoff{Min: time.Second}})
		parent.Tell("spawn")
		require.Equal(t, []any{"begin actor.Func m of t"}, s.next(t, 1))
		parent.Tell("fail")
		synctest.Wait()
		close(ready)
		synctest.Wait()
		require.Equal(t, 1, s.count())
		require.Equal(t, "end actor.Func m: "+actor.ErrStopped.Error(), s.next(t, 1)[1])
	})
}

func TestTracerSeesAsks(t *testing.T) {
	sys, s := tracedSystem(t)
	got := newRecorder()
	pid := spawn(t, sys, "x", func(ctx *actor.Context) {
		got.add(ctx.Trace())
		if ctx.Message() == any("refuse") {
			ctx.Reply(actor.Failure{Err: errors.New("no")})
			return
		}
		ctx.Reply("yes")
	})
	ctx := context.WithValue(context.Background(), spanKey{}, "outside")
	_, err := actor.AskAs[string](ctx, pid, "question")
	require.NoError(t, err)
	_, err = actor.AskAs[string](ctx, pid, actor.WithTrace("refuse", "t"))
	require.Error(t, err)
	_, err = actor.AskAs[string](ctx, pid, actor.WithTrace("skip", "t"))
	require.NoError(t, err)
	require.Equal(t, []any{actor.Trace("asked+"), actor.Trace("asked+"), actor.Trace("t")}, got.next(t, 3))
	var asks []any
	for _, line := range s.next(t, 8) {
		if line := line.(string); line[0] == 'a' {
			asks = append(asks, line)
		}
	}
	require.Equal(t, []any{
		`ask question from outside, own ""`, "answered question: false", `ask refuse from outside, own "t"`, "answered refuse: true",
	}, asks)
}

func TestTracerSeesAsksOfActors(t *testing.T) {
	for title, ask := range map[string]func(ctx *actor.Context, to actor.PID){
		"blocking": func(ctx *actor.Context, to actor.PID) { _, _ = actor.AskAs[int](ctx, to, any("question")) },
		"then":     func(ctx *actor.Context, to actor.PID) { actor.AskAsThen(ctx, to, any("question"), func(int, error) {}) },
	} {
		t.Run(title, func(t *testing.T) {
			sys, s := tracedSystem(t)
			nobody := sys.RefAt("", "/user/nobody")
			pid := spawn(t, sys, "", func(ctx *actor.Context) { ask(ctx, nobody) })
			pid.Tell(actor.WithTrace("m", "t"))
			want := []any{"begin actor.Func m of t", `ask question from actor.Func m, own ""`, "answered question: true", "end actor.Func m: <nil>"}
			require.ElementsMatch(t, want, s.next(t, 4))
		})
	}
}

// loopback is a link that delivers to its own system, as if that were another node.
type loopback struct {
	sys *actor.System
	to  actor.PID
}

func (w loopback) Send(msg any, from actor.PID, _ bool) (*actor.Latch, error) {
	plain, t := wire.Untrace(msg)
	var batch handle.Batch
	access.Port.Collect(&batch, w.to, access.Port.Arrived(w.sys, w.to, plain, actor.Trace(t)), from)
	access.Port.Flush(&batch)
	return nil, nil
}

func (loopback) SendSystem(byte, actor.PID) {}

func TestTracerSeesMessagesBetweenNodes(t *testing.T) {
	sys, s := tracedSystem(t)
	got := newRecorder()
	here := spawn(t, sys, "here", func(ctx *actor.Context) { got.add(ctx.Trace()) })
	err := access.Port.Attach(sys, "a:1", func(actor.Location) access.Link { return loopback{sys, here} })
	require.NoError(t, err)
	there := sys.RefOf(actor.Location{System: "test", Addr: "b:1", UID: 7, Path: "/user/there"})
	there.Tell(actor.WithTrace("m", "t"))
	require.Equal(t, []any{"send to /user/there of t", "deliver to /user/here of t>", "begin actor.Func m of t><", "end actor.Func m: <nil>"}, s.next(t, 4))
	require.Equal(t, []any{actor.Trace("t><+")}, got.next(t, 1))
}

func TestTracerMustNotBeNil(t *testing.T) {
	_, err := actor.NewSystem("x", actor.Config{Tracer: (*nilTracer)(nil)})
	require.ErrorContains(t, err, "Config.Tracer is a nil")
}

type nilTracer struct{ spans }
