package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/examples/grpc/counterv1"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/stream"
	oteltroupe "github.com/troupe-go/troupe/telemetry/otel"
	"github.com/troupe-go/troupe/testkit"
	"github.com/troupe-go/troupe/testkit/multinode"
)

func TestMain(m *testing.M) { multinode.Main(m, main) }

// window is the number of bytes that the client accepts on a stream before it reads them.
const window = 1 << 16

// client is a client of grpc-go.
type client struct{ *grpc.ClientConn }

func dial(t *testing.T, addr string) client {
	conn, err := grpc.NewClient("passthrough:///"+addr, grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithNoProxy(),
		grpc.WithStaticStreamWindowSize(window))
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	return client{conn}
}

func (c client) add(ctx context.Context, name string, amount int64) (int64, error) {
	var r counterv1.AddResponse
	err := c.Invoke(ctx, counterv1.CounterServiceAddProcedure, &counterv1.AddRequest{Name: name, Amount: amount}, &r)
	return r.GetValue(), err
}

func (c client) get(ctx context.Context, name string) (int64, error) {
	var r counterv1.GetResponse
	err := c.Invoke(ctx, counterv1.CounterServiceGetProcedure, &counterv1.GetRequest{Name: name}, &r)
	return r.GetValue(), err
}

// watch returns the function that receives the next value.
func (c client) watch(ctx context.Context, t *testing.T, name string) func() (int64, error) {
	s, err := c.NewStream(ctx, &grpc.StreamDesc{ServerStreams: true}, counterv1.CounterServiceWatchProcedure)
	require.NoError(t, err)
	require.NoError(t, s.SendMsg(&counterv1.WatchRequest{Name: name}))
	require.NoError(t, s.CloseSend())
	return func() (int64, error) {
		var r counterv1.WatchResponse
		err := s.RecvMsg(&r)
		return r.GetValue(), err
	}
}

// node is the service on loopback, with a client.
type node struct {
	client
	*troupe.Node
	spans *tracetest.SpanRecorder
	stop  func() error
}

// start runs a node. The interceptors see the messages of the counters.
func start(t *testing.T, intercept ...actor.SpawnOption) node { return join(t, nil, intercept...) }

func join(t *testing.T, seeds []string, intercept ...actor.SpawnOption) node {
	spans := tracetest.NewSpanRecorder()
	traces := sdk.NewTracerProvider(sdk.WithSpanProcessor(spans))
	var s troupe.Settings
	s.Cluster.Listen, s.HTTP.Listen, s.Management.Listen = "127.0.0.1:0", "127.0.0.1:0", troupe.None
	s.Cluster.Seeds = seeds
	s.System.Logger, s.System.Tracer, s.System.AskTimeout = testkit.Slog(t), oteltroupe.NewTracer(traces), time.Minute
	ctx, cancel := context.WithCancel(context.Background())
	up, ended := make(chan *troupe.Node, 1), make(chan error, 1)
	go func() {
		ended <- troupe.Run(ctx, "counters", troupe.Options{Settings: &s, Loaded: true}, func(n *troupe.Node) error {
			return errors.Join(setup(n, traces, intercept...), n.OnUp(func(context.Context) error { up <- n; return nil }))
		})
	}()
	stop := sync.OnceValue(func() error { cancel(); return <-ended })
	select {
	case n := <-up:
		t.Cleanup(func() { require.NoError(t, stop()) })
		return node{dial(t, n.HTTPAddr()), n, spans, stop}
	case err := <-ended:
		require.FailNow(t, "the node has ended", err)
		return node{}
	}
}

func requireValue(t *testing.T, want int64) func(int64, error) {
	return func(got int64, err error) {
		t.Helper()
		require.NoError(t, err)
		require.Equal(t, want, got)
	}
}

func requireCode(t *testing.T, want codes.Code) func(int64, error) {
	return func(_ int64, err error) {
		t.Helper()
		require.Equal(t, want, status.Code(err), err)
	}
}

func TestCallsReachAnEntityOnAnotherNode(t *testing.T) {
	host, ctx := start(t), t.Context()
	requireValue(t, 2)(host.add(ctx, "apples", 2))
	n := join(t, []string{host.Cluster().Self().Addr})
	next := n.watch(ctx, t, "apples")
	requireValue(t, 2)(next())
	requireValue(t, 5)(n.add(ctx, "apples", 3))
	requireValue(t, 5)(next())
	requireCode(t, codes.FailedPrecondition)(n.add(ctx, "apples", -6))
	requireCode(t, codes.FailedPrecondition)(n.add(ctx, "apples", math.MaxInt64))
	requireValue(t, 5)(n.get(ctx, "apples"))
	requireCode(t, codes.InvalidArgument)(n.get(ctx, ""))
	requireCode(t, codes.InvalidArgument)(n.watch(ctx, t, "")())
}

func TestTheDeadlineReachesTheEntity(t *testing.T) {
	deadlines := make(chan time.Time, 1)
	n := start(t, actor.Intercept(func(ctx *actor.Context, msg any, next func(any)) {
		if _, is := msg.(Get); is {
			deadline, _ := ctx.Deadline()
			deadlines <- deadline
		}
		next(msg)
	}))
	ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
	defer cancel()
	requireValue(t, 0)(n.get(ctx, "apples"))
	require.WithinDuration(t, time.Now().Add(time.Hour), <-deadlines, time.Minute)
}

func TestACancellationEndsTheAskAndTheStream(t *testing.T) {
	seen := make(chan any, 10)
	n := start(t, actor.Intercept(func(_ *actor.Context, msg any, next func(any)) {
		if _, silent := msg.(Add); !silent {
			next(msg)
		}
		seen <- msg
	}))
	ctx, cancel := context.WithCancel(t.Context())
	next := n.watch(ctx, t, "apples")
	requireValue(t, 0)(next())
	require.IsType(t, Watch{}, <-seen)
	go func() {
		<-seen // Add
		cancel()
	}()
	requireCode(t, codes.Canceled)(n.add(ctx, "apples", 1))
	requireCode(t, codes.Canceled)(next())
	require.IsType(t, watcherLeft{}, <-seen)
	n.awaitSpan(t, "the cancelled ask", func(s sdk.ReadOnlySpan) bool {
		return strings.HasPrefix(s.Name(), "ask") && strings.Contains(s.Name(), "Add") && strings.Contains(s.Status().Description, "canceled")
	})
}

func (n node) awaitSpan(t *testing.T, what string, is func(sdk.ReadOnlySpan) bool) {
	testkit.Eventually(t, time.Minute, func() error {
		if slices.ContainsFunc(n.spans.Ended(), is) {
			return nil
		}
		return fmt.Errorf("no span of %s", what)
	})
}

func TestTheTraceReachesTheEntity(t *testing.T) {
	n := start(t)
	for id, call := range map[string]func(context.Context) (int64, error){
		strings.Repeat("1", 32): func(ctx context.Context) (int64, error) { return n.get(ctx, "apples") },
		strings.Repeat("2", 32): func(ctx context.Context) (int64, error) { return n.watch(ctx, t, "apples")() },
	} {
		requireValue(t, 0)(call(metadata.AppendToOutgoingContext(t.Context(), "traceparent", "00-"+id+"-00000000000000aa-01")))
		n.awaitSpan(t, "the entity in the trace "+id, func(s sdk.ReadOnlySpan) bool {
			return s.Name() == "process main.Counter" && s.SpanContext().TraceID().String() == id
		})
	}
}

func TestAShutdownEndsOpenStreamsAsUnavailable(t *testing.T) {
	n := start(t)
	next := n.watch(t.Context(), t, "apples")
	requireValue(t, 0)(next())
	require.NoError(t, n.stop(), "a stream that outlasts the grace is an error")
	_, err := next()
	require.Equal(t, codes.Unavailable, status.Code(err))
	require.ErrorContains(t, err, "repeat the call", "the status must come from the service, not from a broken connection")
}

func TestAClientThatDoesNotReadDoesNotBlockTheShutdown(t *testing.T) {
	const size = 15 // size of a response with the greatest value, including its prefix
	var sent atomic.Int64
	n := start(t, actor.Intercept(func(ctx *actor.Context, msg any, _ func(any)) {
		stream.Reply(ctx, msg.(Watch), stream.Values(func(yield func(int64) bool) {
			for yield(math.MaxInt64) {
				sent.Add(1)
			}
		}))
	}))
	n.watch(t.Context(), t, "apples")
	var before int64
	testkit.Eventually(t, time.Minute, func() error {
		if now := sent.Load(); now < window/size || now > before {
			before = now
			return fmt.Errorf("the producer isn't blocked after %d elements", now)
		}
		return nil
	})
	require.NoError(t, n.stop())
}

func TestAFailureOfTheEntityEndsItsStreamsAsUnavailable(t *testing.T) {
	n := start(t, actor.Intercept(func(ctx *actor.Context, msg any, next func(any)) {
		next(msg)
		if _, is := msg.(Get); is {
			ctx.Fail(errors.New("planned"))
		}
	}))
	next := n.watch(t.Context(), t, "apples")
	requireValue(t, 0)(next())
	requireValue(t, 0)(n.get(t.Context(), "apples"))
	requireCode(t, codes.Unavailable)(next())
}

func TestARefusalOfTheCallItselfIsUnavailable(t *testing.T) {
	for _, refusal := range []error{
		&actor.DeadLetterError{Reason: actor.DropMailboxFull}, &actor.DeadLetterError{Reason: actor.DropOverloaded}, persistence.ErrUnavailable,
	} {
		code, _ := statusOf(refusal, false)
		require.EqualValues(t, codes.Unavailable, code, refusal)
	}
}

func TestOnlyCallsThatAreSafeToRepeatAreUnavailable(t *testing.T) {
	failures := make(chan error, 1)
	n := start(t, actor.Intercept(func(ctx *actor.Context, _ any, _ func(any)) { ctx.Reply(actor.Failure{Err: <-failures}) }))
	for _, c := range []struct {
		err      error
		add, get codes.Code
	}{
		// A handler that passes a refusal on has already received the request.
		{&actor.DeadLetterError{Reason: actor.DropMailboxFull}, codes.Unknown, codes.Unavailable},
		{&actor.DeadLetterError{Reason: actor.DropOverloaded}, codes.Unknown, codes.Unavailable},
		{persistence.ErrUnavailable, codes.Unknown, codes.Unavailable},
		{&actor.DeadLetterError{Reason: actor.DropBackpressure, Answer: true}, codes.Unknown, codes.Unavailable},
		{&actor.DeadLetterError{Reason: actor.DropUnreachable}, codes.Unknown, codes.Unavailable},
		{errors.Join(persistence.ErrInDoubt, persistence.ErrUnavailable), codes.Unknown, codes.Unavailable},
		{actor.ErrStopped, codes.Unknown, codes.Unavailable},
		{errors.Join(actor.ErrTimeout, persistence.ErrUnavailable), codes.DeadlineExceeded, codes.DeadlineExceeded},
		{&actor.DeadLetterError{Reason: actor.DropTooLarge}, codes.ResourceExhausted, codes.ResourceExhausted},
		{persistence.ErrRepeated, codes.AlreadyExists, codes.AlreadyExists},
		{errors.New("a secret"), codes.Internal, codes.Internal},
	} {
		failures <- c.err
		_, err := n.add(t.Context(), "apples", 1)
		require.Equal(t, c.add, status.Code(err), c.err)
		require.NotContains(t, status.Convert(err).Message(), c.err.Error())
		failures <- c.err
		requireCode(t, c.get)(n.get(t.Context(), "apples"))
	}
}

func TestTheCommandServesAndStops(t *testing.T) {
	p := multinode.New(t, multinode.Config{}).Start("node", multinode.Self("-listen", "127.0.0.1:0", "-http", "127.0.0.1:0", "-management", "none"))
	c := dial(t, p.ErrLine(`http://([\d.:]+)`))
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	next := c.watch(ctx, t, "apples")
	requireValue(t, 0)(next())
	require.Equal(t, 0, p.Stop(os.Interrupt))
	requireCode(t, codes.Unavailable)(next())
}
