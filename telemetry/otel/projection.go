package oteltroupe

import (
	"context"

	"go.opentelemetry.io/otel"
	semconv "go.opentelemetry.io/otel/semconv/v1.43.0"
	"go.opentelemetry.io/otel/trace"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence/projection"
)

// Projection wraps target so that a projection continues the traces that are stored with its
// events. For each sampled trace in a batch, it creates a span that lasts while target handles the
// batch. The handler's context contains the first of these spans. If provider is nil, the global
// tracer provider is used.
//
// Events have a trace if their actors were configured with StoreTraces.
func Projection(target projection.Target, provider trace.TracerProvider) projection.Target {
	if provider == nil {
		provider = otel.GetTracerProvider()
	}
	return tracedTarget{target, provider.Tracer(scope, trace.WithSchemaURL(semconv.SchemaURL))}
}

type tracedTarget struct {
	projection.Target
	tracer trace.Tracer
}

func (t tracedTarget) Apply(ctx context.Context, name string, epoch actor.Epoch, events []projection.Event, from, to projection.Progress) error {
	var spans []trace.Span
	handling, begun := ctx, map[actor.Trace]bool{}
	for _, e := range events {
		of := e.Trace()
		if !sampled(of) || begun[of] {
			continue
		}
		begun[of] = true
		parent := trace.SpanContextFromContext(contextOf(of))
		if !parent.IsValid() {
			continue
		}
		child, span := t.tracer.Start(trace.ContextWithRemoteSpanContext(ctx, parent), "project "+name, trace.WithSpanKind(trace.SpanKindConsumer), trace.WithAttributes(
			system, semconv.MessagingOperationTypeProcess, semconv.MessagingOperationName("project"), persistenceID.String(e.PersistenceID),
		))
		if len(spans) == 0 {
			handling = child
		}
		spans = append(spans, span)
	}
	err := t.Target.Apply(handling, name, epoch, events, from, to)
	for _, span := range spans {
		end(span, err)
	}
	return err
}
