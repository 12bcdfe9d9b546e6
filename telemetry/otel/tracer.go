package oteltroupe

import (
	"context"
	"errors"
	"net"
	"reflect"
	"runtime"
	"strconv"
	"strings"
	"sync"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	semconv "go.opentelemetry.io/otel/semconv/v1.43.0"
	"go.opentelemetry.io/otel/trace"

	"github.com/troupe-go/troupe/actor"
)

// scope is the OpenTelemetry instrumentation scope of every span and metric from this package.
const scope = "github.com/troupe-go/troupe/telemetry/otel"

// Troupe's own span attributes, for which OpenTelemetry's semantic conventions have no key.
const (
	messageType = attribute.Key("troupe.message.type") // the Go type of the message
	actorPath   = attribute.Key("troupe.actor.path")   // path of the actor that receives the message
	// Persistence id of a trace's first event in a projected batch.
	persistenceID = attribute.Key("troupe.persistence.id")
)

var system = semconv.MessagingSystemKey.String("troupe")

type tracer struct {
	trace.Tracer
	classes sync.Map // cache from an actor's reflect.Type to its name in spans
}

// NewTracer returns a tracer for the Tracer field of [actor.Config]. The tracer creates spans with
// provider, or with the global provider if provider is nil.
func NewTracer(provider trace.TracerProvider) actor.Tracer {
	if provider == nil {
		provider = otel.GetTracerProvider()
	}
	return &tracer{Tracer: provider.Tracer(scope, trace.WithSchemaURL(semconv.SchemaURL))}
}

// Handle begins a span for a message, if its trace is sampled.
func (t *tracer) Handle(ctx *actor.Context, of any) *actor.Span {
	received := ctx.Trace()
	if !sampled(received) {
		return unsampledSpan(received)
	}
	parent := contextOf(received)
	if !trace.SpanContextFromContext(parent).IsValid() { // the trace isn't in W3C format
		return nil
	}
	class := t.class(of)
	values, span := t.Start(parent, "process "+class, trace.WithSpanKind(trace.SpanKindConsumer), trace.WithAttributes(
		system, semconv.MessagingOperationTypeProcess, semconv.MessagingOperationName("process"), semconv.MessagingDestinationName(class),
		messageType.String(typeName(ctx.Message())), actorPath.String(ctx.Self().Path()),
	))
	return &actor.Span{Trace: Trace(values), Values: values, End: func(err error) { end(span, err) }}
}

// Ask begins a span for an ask, if it is part of a sampled trace.
func (t *tracer) Ask(ctx context.Context, own actor.Trace, to actor.PID, msg any) (actor.Trace, func(error)) {
	a, inside := ctx.(*actor.Context)
	if inside && own == "" {
		own = a.Trace() // the actor may have changed its trace with SetTrace
	}
	if inside || own != "" {
		if !sampled(own) {
			return "", nil // the request carries the trace even without a span
		}
		ctx = contextOf(own)
	}
	parent := trace.SpanContextFromContext(ctx)
	if !parent.IsValid() {
		return "", nil
	}
	if !parent.IsSampled() {
		return Trace(ctx), nil
	}
	operation := "ask"
	// Implemented by the requests of package stream.
	if whole, ok := msg.(interface{ StreamSubject() any }); ok {
		operation, msg = "stream", whole.StreamSubject()
	}
	typ := typeName(msg)
	about := []attribute.KeyValue{system, semconv.MessagingOperationTypeSend, semconv.MessagingOperationName(operation), messageType.String(typ)}
	if !to.IsLocal() {
		about = append(about, server(to.Location().Addr)...)
	}
	values, span := t.Start(ctx, operation+" "+typ, trace.WithSpanKind(trace.SpanKindClient), trace.WithAttributes(about...))
	return Trace(values), func(err error) { end(span, err) }
}

// TraceOf returns the trace to attach to a tell that is sent with ctx, or "" if ctx has no span.
func (*tracer) TraceOf(ctx context.Context) actor.Trace {
	if !trace.SpanContextFromContext(ctx).IsValid() {
		return ""
	}
	return Trace(ctx)
}

// Send records a span for the moment at which a message leaves for another node.
func (t *tracer) Send(about actor.Trace, to actor.PID) actor.Trace {
	return t.moment(about, "send", trace.SpanKindProducer, append(server(to.Location().Addr), semconv.MessagingOperationTypeSend))
}

// Deliver records a span for the moment at which a message from another node enters a mailbox.
func (t *tracer) Deliver(about actor.Trace, to actor.PID) actor.Trace {
	return t.moment(about, "deliver", trace.SpanKindConsumer, []attribute.KeyValue{semconv.MessagingOperationTypeReceive, actorPath.String(to.Path())})
}

// moment records a span that ends immediately, and returns a trace that continues from that span.
// If the given trace isn't sampled, it records nothing and returns "".
func (t *tracer) moment(of actor.Trace, name string, kind trace.SpanKind, about []attribute.KeyValue) actor.Trace {
	if !sampled(of) {
		return ""
	}
	parent := contextOf(of)
	if !trace.SpanContextFromContext(parent).IsValid() {
		return ""
	}
	ctx, span := t.Start(parent, name, trace.WithSpanKind(kind), trace.WithAttributes(append(about, system, semconv.MessagingOperationName(name))...))
	span.End()
	return Trace(ctx)
}

func server(addr string) []attribute.KeyValue {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return nil
	}
	number, err := strconv.Atoi(port)
	if err != nil {
		return []attribute.KeyValue{semconv.ServerAddress(host)}
	}
	return []attribute.KeyValue{semconv.ServerAddress(host), semconv.ServerPort(number)}
}

func end(span trace.Span, err error) {
	if err != nil {
		var more []trace.EventOption
		if p, ok := errors.AsType[*actor.PanicError](err); ok {
			more = append(more, trace.WithAttributes(semconv.ExceptionStacktrace(string(p.Stack))))
		}
		span.RecordError(err, more...)
		span.SetAttributes(semconv.ErrorType(err))
		span.SetStatus(codes.Error, err.Error())
	}
	span.End()
}

// class returns the name under which an actor appears in spans: the name of its Go type, or of its
// function if it is an [actor.Func].
func (t *tracer) class(of any) string {
	if b, ok := of.(interface{ Behaviour() any }); ok { // name a persistent actor after its behaviour
		of = b.Behaviour()
	}
	if f, ok := of.(actor.Func); ok {
		name := runtime.FuncForPC(reflect.ValueOf(f).Pointer()).Name()
		return name[strings.LastIndexByte(name, '/')+1:]
	}
	typ := reflect.TypeOf(of)
	if name, ok := t.classes.Load(typ); ok {
		return name.(string)
	}
	name := strings.TrimPrefix(typ.String(), "*")
	t.classes.Store(typ, name)
	return name
}

func typeName(msg any) string {
	if msg == nil {
		return "nil"
	}
	return reflect.TypeOf(msg).String()
}
