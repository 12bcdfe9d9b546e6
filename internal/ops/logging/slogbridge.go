package logging

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"reflect"
	"slices"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/internal/base/jsonrules"
)

// Sink is a slog.Handler without WithAttrs and WithGroup. Each record that it receives already
// contains the attributes and groups of the logger.
type Sink interface {
	Enabled(ctx context.Context, level slog.Level) bool
	Handle(ctx context.Context, record slog.Record) error
}

// NewSlog returns a logger that writes to sink.
//
// Attributes keep their order, groups become nested objects, and a level becomes the zerolog level
// at or below it. The bridge adds no time, so the log of a simulation stays deterministic.
func NewSlog(sink Sink) *slog.Logger { return slog.New(handler{Sink: sink}) }

// handler adds WithAttrs and WithGroup to a sink.
type handler struct {
	Sink
	steps []step
}

// step records the arguments of one call of WithGroup or WithAttrs.
type step struct {
	group string
	attrs []slog.Attr
}

func (h handler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return handler{h.Sink, append(slices.Clip(h.steps), step{attrs: attrs})}
}

func (h handler) WithGroup(name string) slog.Handler {
	return handler{h.Sink, append(slices.Clip(h.steps), step{group: name})}
}

func (h handler) Handle(ctx context.Context, record slog.Record) error {
	if len(h.steps) == 0 {
		return h.Sink.Handle(ctx, record)
	}
	attrs := slices.Collect(record.Attrs)
	for _, s := range slices.Backward(h.steps) {
		if s.group == "" {
			attrs = slices.Concat(s.attrs, attrs)
		} else if len(attrs) > 0 {
			attrs = []slog.Attr{{Key: s.group, Value: slog.GroupValue(attrs...)}}
		}
	}
	whole := slog.NewRecord(record.Time, record.Level, record.Message, record.PC)
	whole.AddAttrs(attrs...)
	return h.Sink.Handle(ctx, whole)
}

// ZerologLevel returns the zerolog level at or below a level of log/slog. It is never above error,
// because zerolog's higher levels mean that the program ends.
func ZerologLevel(level slog.Level) zerolog.Level {
	switch {
	case level >= slog.LevelError:
		return zerolog.ErrorLevel
	case level >= slog.LevelWarn:
		return zerolog.WarnLevel
	case level >= slog.LevelInfo:
		return zerolog.InfoLevel
	case level >= slog.LevelDebug:
		return zerolog.DebugLevel
	}
	return zerolog.TraceLevel
}

// ZerologSink is the sink that writes to a zerolog logger.
type ZerologSink struct{ Log zerolog.Logger }

// Enabled implements [Sink].
func (z ZerologSink) Enabled(_ context.Context, level slog.Level) bool {
	return ZerologLevel(level) >= max(z.Log.GetLevel(), zerolog.GlobalLevel())
}

// Handle implements [Sink]. An attribute with the name of one of the line's own fields gets the
// suffix "_", so that it neither replaces that field nor gets lost.
func (z ZerologSink) Handle(ctx context.Context, record slog.Record) error {
	line := z.Log.WithLevel(ZerologLevel(record.Level))
	if line == nil {
		return nil
	}
	for _, attr := range normalize(slices.Collect(record.Attrs)) {
		switch attr.Key {
		case zerolog.LevelFieldName, zerolog.MessageFieldName, zerolog.TimestampFieldName:
			attr.Key += "_"
		}
		add(line, attr)
	}
	line.Ctx(ctx).Msg(record.Message)
	return nil
}

// normalize applies the rules of slog.Handler: it resolves values, inlines groups without a key,
// and leaves out empty attributes and empty groups.
func normalize(attrs []slog.Attr) (out []slog.Attr) {
	for _, attr := range attrs {
		attr.Value = attr.Value.Resolve()
		if attr.Value.Kind() != slog.KindGroup {
			if attr.Key != "" || attr.Value.Any() != nil {
				out = append(out, attr)
			}
		} else if members := normalize(attr.Value.Group()); attr.Key == "" {
			out = append(out, members...)
		} else if len(members) > 0 {
			out = append(out, slog.Attr{Key: attr.Key, Value: slog.GroupValue(members...)})
		}
	}
	return out
}

func add(line *zerolog.Event, attr slog.Attr) {
	switch key, value := attr.Key, attr.Value; value.Kind() {
	case slog.KindGroup:
		group := line.CreateDict()
		for _, member := range value.Group() {
			add(group, member)
		}
		line.Dict(key, group)
	case slog.KindString, slog.KindDuration:
		line.Str(key, value.String())
	case slog.KindInt64:
		line.Int64(key, value.Int64())
	case slog.KindUint64:
		line.Uint64(key, value.Uint64())
	case slog.KindFloat64:
		line.Float64(key, value.Float64())
	case slog.KindBool:
		line.Bool(key, value.Bool())
	case slog.KindTime:
		line.Str(key, value.Time().Format(time.RFC3339Nano))
	default:
		addAny(line, key, value.Any())
	}
}

// addAny adds value to line as JSON. It uses text for errors and fmt.Stringers without their own
// JSON encoding, and for values that can't be marshalled. The text is produced by package fmt,
// which recovers if a method panics on a nil pointer.
func addAny(line *zerolog.Event, key string, value any) {
	switch value.(type) {
	case error, fmt.Stringer:
		t := reflect.TypeOf(value)
		if at := (jsonrules.Place{Type: jsonrules.Indirect(t), Addressable: t.Kind() == reflect.Pointer}); !at.Writers().Has(jsonrules.JSONWriters) {
			line.Str(key, fmt.Sprint(value))
			return
		}
	}
	if encoded, err := json.Marshal(value); err == nil {
		line.RawJSON(key, encoded)
	} else {
		line.Str(key, fmt.Sprintf("%+v", value))
	}
}
