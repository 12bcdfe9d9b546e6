package oteltroupe_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.opentelemetry.io/otel/attribute"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/sharding"
	oteltroupe "github.com/troupe-go/troupe/telemetry/otel"
)

type (
	save struct {
		actor.Returns[savings]
		Amount int
	}
	saved   struct{ Amount int }
	savings struct{ Sum int }
)

type piggy struct {
	persistence.Effects[savings, saved]
}

func (p piggy) Decide(_ savings, c save) persistence.Effect[savings, saved] {
	return p.Persist(saved{c.Amount}).Then(func(ctx *actor.Context, s savings) { actor.Reply(ctx, c, s) })
}

func (piggy) Evolve(s savings, e saved) savings { return savings{s.Sum + e.Amount} }

// journal is a store whose writes take a second and have a span, like those of drivers.
type journal struct {
	*persistence.Memory
	provider *sdk.TracerProvider
}

func (j journal) Append(ctx context.Context, id string, epoch actor.Epoch, events []persistence.Event) error {
	_, span := j.provider.Tracer("test").Start(ctx, "INSERT")
	defer span.End()
	time.Sleep(time.Second)
	return j.Memory.Append(ctx, id, epoch, events)
}

// TestTracesCrossNodes follows a trace from one node to an entity on another, and to its store.
func TestTracesCrossNodes(t *testing.T) {
	spans := tracetest.NewInMemoryExporter()
	provider := sdk.NewTracerProvider(sdk.WithSyncer(spans))
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		w.Configure = func(c *clustertest.Config) {
			c.System.Tracer = oteltroupe.NewTracer(provider)
			reg := c.System.Registry
			require.NoError(t, errors.Join(codec.Register[save](reg, "save"), codec.Register[saved](reg, "saved"), codec.Register[savings](reg, "savings")))
		}
		store := journal{persistence.NewMemory(), provider}
		var banks []*sharding.Sharding[save]
		for _, n := range w.Start("a:1", "b:2") {
			bank, err := sharding.Start(n, sharding.Config[save]{Name: "piggy", New: func(e *sharding.Entity) actor.Receiver[save] {
				return persistence.New(piggy{}, persistence.Config[savings]{ID: "piggy/" + e.ID(), Journal: store, Epoch: e.Epoch()})
			}})
			require.NoError(t, err)
			banks = append(banks, bank)
		}
		id := elsewhere(t, banks[0])
		spans.Reset()

		ctx, root := provider.Tracer("test").Start(t.Context(), "request")
		got, err := actor.Ask(ctx, banks[0].Ref(id), save{Amount: 5})
		require.NoError(t, err)
		require.Equal(t, savings{6}, got)
		root.End()
	})
	all := spans.GetSpans()
	require.Equal(t, []string{"request", "  ask oteltroupe_test.save", "    deliver", "      process oteltroupe_test.piggy", "        INSERT"}, tree(all))
	handled := all[slices.IndexFunc(all, func(s tracetest.SpanStub) bool { return strings.HasPrefix(s.Name, "process") })]
	require.Equal(t, time.Second, handled.EndTime.Sub(handled.StartTime), "handling a command includes the write")
}

// elsewhere returns the id of an entity on another node, which has saved 1.
func elsewhere(t *testing.T, bank *sharding.Sharding[save]) string {
	for id := range strings.SplitSeq("abcdefghijklmnopqrstuvwxyz", "") {
		_, err := actor.Ask(t.Context(), bank.Ref(id), save{Amount: 1})
		require.NoError(t, err)
		if !slices.Contains(bank.EntityIDs(bank.ShardOf(id)), id) {
			return id
		}
	}
	require.FailNow(t, "every entity is here")
	return ""
}

// The span of an ask to another node has the address of that node.
func TestAsksNameTheNode(t *testing.T) {
	spans := tracetest.NewInMemoryExporter()
	provider := sdk.NewTracerProvider(sdk.WithSyncer(spans))
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		w.Configure = func(c *clustertest.Config) { c.System.Tracer = oteltroupe.NewTracer(provider) }
		nodes := w.Start("a:1", "b:2")
		_, err := nodes[1].System().Spawn("echo", func() actor.Actor {
			return actor.Func(func(ctx *actor.Context) { ctx.Reply(ctx.Message()) })
		})
		require.NoError(t, err)
		ctx, root := provider.Tracer("test").Start(t.Context(), "request")
		_, err = actor.AskAs[string](ctx, nodes[0].System().RefAt("b:2", "/user/echo"), any("hello"))
		require.NoError(t, err)
		root.End()
	})
	for _, s := range spans.GetSpans() {
		if strings.HasPrefix(s.Name, "ask") {
			require.Subset(t, s.Attributes, []attribute.KeyValue{attribute.String("server.address", "b"), attribute.Int("server.port", 2)})
		}
	}
	require.Equal(t, []string{"request", "ask", "deliver", "process"}, kinds(spans.GetSpans()))
}

// Separate spans show how much time the network took, and how much the mailbox did.
func TestATellBetweenNodesIsSentDeliveredAndProcessed(t *testing.T) {
	spans := tracetest.NewInMemoryExporter()
	provider := sdk.NewTracerProvider(sdk.WithSyncer(spans))
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		w.Configure = func(c *clustertest.Config) { c.System.Tracer = oteltroupe.NewTracer(provider) }
		nodes := w.Start("a:1", "b:2")
		done := make(chan struct{})
		_, err := nodes[1].System().Spawn("store", func() actor.Actor { return actor.Func(func(*actor.Context) { close(done) }) })
		require.NoError(t, err)
		ctx, root := provider.Tracer("test").Start(t.Context(), "request")
		nodes[0].System().RefAt("b:2", "/user/store").Tell(actor.WithTrace("hello", oteltroupe.Trace(ctx)))
		<-done
		root.End()
	})
	require.Equal(t, []string{"request", "send", "deliver", "process"}, kinds(spans.GetSpans()))
}

// kinds returns the first word of each line of the tree.
func kinds(spans tracetest.SpanStubs) (all []string) {
	for _, line := range tree(spans) {
		all = append(all, strings.Fields(line)[0])
	}
	return all
}
