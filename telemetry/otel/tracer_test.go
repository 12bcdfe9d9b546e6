package oteltroupe_test

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"

	"github.com/troupe-go/troupe/actor"
	oteltroupe "github.com/troupe-go/troupe/telemetry/otel"
)

type (
	order  struct{ actor.Returns[string] }
	pay    struct{}
	ship   struct{}
	parcel struct{}
)

// shop handles orders. It asks for payments, and sends parcels with Tell.
type shop struct{ till, store actor.PID }

func (s *shop) Receive(ctx *actor.Context) {
	if _, ok := ctx.Message().(order); !ok {
		ctx.Unhandled()
		return
	}
	actor.AskAsThen(ctx, s.till, any(pay{}), func(_ string, err error) {
		if err != nil {
			ctx.Reply(actor.Failure{Err: err})
			return
		}
		ctx.Tell(s.store, ship{})
		ctx.Reply("on its way")
	})
}

func till(ctx *actor.Context) { ctx.Reply("paid") }

// shipped receives a value when a store has handled a message.
var shipped = make(chan struct{}, 1)

func store(*actor.Context) { shipped <- struct{}{} }

func TestMessagesBecomeSpans(t *testing.T) {
	w := newWorld(t)
	s := &shop{w.spawn(t, "till", till), w.spawn(t, "store", store)}
	pid, err := w.Spawn("shop-7", func() actor.Actor { return s })
	require.NoError(t, err)
	pid.Tell(parcel{}) // belongs to no trace

	ctx, root := w.begin("request")
	answer, err := actor.Ask(ctx, pid, order{})
	require.NoError(t, err)
	require.Equal(t, "on its way", answer)
	root.End()
	<-shipped // a stop would drop the message

	require.Equal(t, []string{
		"request",
		"  ask oteltroupe_test.order",
		"    process oteltroupe_test.shop",
		"      ask oteltroupe_test.pay",
		"        process otel_test.till",
		"      process otel_test.store",
	}, w.tree(t))
	for _, span := range w.spans.GetSpans() {
		if span.Name == "process oteltroupe_test.shop" {
			require.Equal(t, trace.SpanKindConsumer, span.SpanKind)
			require.ElementsMatch(t, []attribute.KeyValue{
				attribute.String("messaging.system", "troupe"),
				attribute.String("messaging.operation.type", "process"),
				attribute.String("messaging.operation.name", "process"),
				attribute.String("messaging.destination.name", "oteltroupe_test.shop"),
				attribute.String("troupe.message.type", "oteltroupe_test.order"),
				attribute.String("troupe.actor.path", "/user/shop-7"),
			}, span.Attributes)
		}
	}
}

func TestFailuresAreRecorded(t *testing.T) {
	w := newWorld(t)
	pid := w.spawn(t, "x", func(ctx *actor.Context) {
		switch ctx.Message() {
		case any("panic"):
			panic("boom")
		case any("fail"):
			ctx.Fail(errors.New("no stock"))
		case any("refuse"):
			ctx.Reply(actor.Failure{Err: errors.New("too expensive")})
		}
	})
	ctx, root := w.begin("request")
	pid.Tell(actor.WithTrace("panic", oteltroupe.Trace(ctx)))
	pid.Tell(actor.WithTrace("fail", oteltroupe.Trace(ctx)))
	_, err := actor.AskAs[string](ctx, pid, "refuse")
	require.ErrorContains(t, err, "too expensive")
	root.End()
	w.tree(t)

	got := map[string]string{}
	for _, span := range w.spans.GetSpans() {
		if span.Status.Code == codes.Error {
			require.Len(t, span.Events, 1)
			stack := false
			for _, a := range span.Events[0].Attributes {
				stack = stack || a.Key == "exception.stacktrace" && a.Value.AsString() != ""
			}
			got[span.Status.Description] = span.Name
			require.Equal(t, span.Status.Description == "panic: boom", stack)
		}
	}
	require.Len(t, got, 3)
	require.Contains(t, got, "panic: boom")
	require.Contains(t, got, "no stock")
	require.Equal(t, "ask string", got[err.Error()])
}

// Spans that other libraries start in a handler are children of the handler's span.
func TestHandlersSeeTheirSpan(t *testing.T) {
	w := newWorld(t)
	work := func(ctx context.Context, name string) {
		_, span := w.provider.Tracer("test").Start(ctx, name)
		span.End()
	}
	done := make(chan struct{})
	pid := w.spawn(t, "x", func(ctx *actor.Context) {
		work(ctx, "in the handler")
		actor.Go(ctx, func(ctx context.Context) (int, error) { work(ctx, "elsewhere"); return 0, nil }, func(int, error) {
			work(ctx, "afterwards")
			close(done)
		})
	})
	ctx, root := w.begin("request")
	pid.Tell(actor.WithTrace("m", oteltroupe.Trace(ctx)))
	root.End()
	<-done
	require.Len(t, w.tree(t), 5)
	for _, name := range []string{"in the handler", "elsewhere", "afterwards"} {
		require.Contains(t, w.tree(t), "    "+name)
	}
}

// The sampling decision travels with the messages, and no actor makes a new one.
func TestUnsampledTracesStayUnsampled(t *testing.T) {
	w := newWorld(t, sdk.WithSampler(sdk.ParentBased(sdk.NeverSample())))
	got := make(chan trace.SpanContext, 3)
	last := w.spawn(t, "last", func(ctx *actor.Context) {
		got <- trace.SpanContextFromContext(ctx)
		if ctx.Message() == any("asked") {
			ctx.Reply(1)
		}
	})
	first := w.spawn(t, "first", func(ctx *actor.Context) {
		ctx.Tell(last, "told")
		actor.AskAsThen(ctx, last, any("asked"), func(int, error) {})
	})
	ctx, _ := w.begin("request")
	want := trace.SpanContextFromContext(ctx)
	require.False(t, want.IsSampled())
	first.Tell(actor.WithTrace("m", oteltroupe.Trace(ctx)))
	require.True(t, (<-got).Equal(want.WithRemote(true)))
	require.True(t, (<-got).Equal(want.WithRemote(true)))
	_, err := actor.AskAs[int](ctx, last, any("asked"))
	require.NoError(t, err)
	require.True(t, (<-got).Equal(want.WithRemote(true)))
	require.Empty(t, w.tree(t))
}

func TestNonW3CTracesArriveUnchangedAndCreateNoSpans(t *testing.T) {
	w := newWorld(t)
	got := make(chan actor.Trace, 1)
	pid := w.spawn(t, "x", func(ctx *actor.Context) {
		require.False(t, trace.SpanContextFromContext(ctx).IsValid())
		got <- ctx.Trace()
	})
	for _, text := range []actor.Trace{"order 7", "00-00000000000000000000000000000000-0000000000000000-01", "not a trace, but as long as one, and its flags are odd 1"} {
		pid.Tell(actor.WithTrace("m", text))
		require.Equal(t, text, <-got)
	}
	require.Empty(t, w.tree(t))
}

// Messages and asks that follow SetTrace("") have no trace.
func TestAnActorCanLeaveATrace(t *testing.T) {
	w := newWorld(t)
	got := make(chan actor.Trace, 2)
	last := w.spawn(t, "last", func(ctx *actor.Context) { got <- ctx.Trace() })
	first := w.spawn(t, "first", func(ctx *actor.Context) {
		ctx.SetTrace("")
		ctx.Tell(last, "told")
		actor.AskAsThen(ctx, last, any("asked"), func(int, error) {})
	})
	ctx, root := w.begin("request")
	first.Tell(actor.WithTrace("m", oteltroupe.Trace(ctx)))
	require.Empty(t, <-got)
	require.Empty(t, <-got)
	root.End()
	require.Len(t, w.tree(t), 2)
}
