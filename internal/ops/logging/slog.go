package logging

import (
	"cmp"
	"context"
	"io"
	"log/slog"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/internal/base/concurrent"
)

// Slog returns a *slog.Logger for the actor at path, or for the system if path is empty. The logger
// obeys later changes of the levels. Unless trace is empty, it is added to each line of the actor.
func (l *Log) Slog(path, trace string) *slog.Logger { return NewSlog(slogSink{l, path, trace}) }

// slogSink writes records to the log of a system or of an actor.
type slogSink struct {
	log   *Log
	path  string // path of the actor that logs; empty for the system's log
	trace string
}

func (s slogSink) Enabled(ctx context.Context, level slog.Level) bool {
	l := s.log
	if least, set := concurrent.Load(&l.now).of(s.path); set {
		return ZerologLevel(level) >= least
	}
	if l.handler != nil {
		return l.handler.Enabled(ctx, level)
	}
	return ZerologSink{Log: l.given.log}.Enabled(ctx, level)
}

// Handle implements Sink. If Config.Logger is a *slog.Logger, its handler gets the
// record itself, with the exact level, the source and the types of the values.
func (s slogSink) Handle(ctx context.Context, record slog.Record) error {
	log, handler := s.logger(), s.log.handler
	if handler == nil {
		return ZerologSink{Log: log}.Handle(ctx, record)
	}
	whole := slog.NewRecord(s.log.env.Clock.Now(), record.Level, record.Message, record.PC)
	if s.path != "" {
		whole.AddAttrs(slog.String("actor", s.path))
	}
	if s.trace != "" {
		whole.AddAttrs(slog.String("trace", s.trace))
	}
	for attr := range record.Attrs {
		whole.AddAttrs(attr)
	}
	var refused error
	err := s.log.env.Isolate(func() {
		refused = handler.Handle(ctx, whole)
		// Only to count the line and notify the subscribers.
		_ = ZerologSink{Log: log.Output(io.Discard)}.Handle(ctx, record)
	})
	return cmp.Or(err, refused)
}

// logger returns the zerolog logger of the sink's actor or system, set to the current level.
func (s slogSink) logger() zerolog.Logger {
	now := concurrent.Load(&s.log.now)
	if s.path == "" {
		return now.log
	}
	own := s.log.logOf(now, s.path)
	if s.trace == "" {
		return own.log
	}
	return own.from.logger(traceField(s.trace))
}
