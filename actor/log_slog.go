package actor

import (
	"cmp"
	"context"
	"io"
	"log/slog"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/internal/base/opaque"
	"github.com/troupe-go/troupe/internal/base/slogbridge"
)

// Slog returns the system's log as a *slog.Logger. Unlike [System.Log], the logger follows
// [System.SetLogLevel], so it may be kept.
func (s *System) Slog() *slog.Logger { return slogbridge.New(slogSink{sys: s}) }

// Slog returns the actor's log as a *slog.Logger, which adds the actor's path to each line, and the
// trace of the message that is being handled, if it has one. The logger follows
// [System.SetLogLevel], and may be kept and used on any goroutine, such as that of [Go].
func (c *Context) Slog() *slog.Logger {
	c.onTurn()
	return slogbridge.New(slogSink{c.cell.sys, c.cell.path(), c.Trace()})
}

// LevelFromSlog converts a level of log/slog for [System.SetLogLevel], [System.FollowLog] and
// Config.LogLevels. A level between two named levels becomes the lower one, and a level below
// debug becomes trace.
func LevelFromSlog(level slog.Level) zerolog.Level { return slogbridge.Level(level) }

// slogSink writes records to the log of a system or of an actor.
type slogSink struct {
	sys   *System
	path  string // empty for the system
	trace Trace
}

func (s slogSink) Enabled(ctx context.Context, level slog.Level) bool {
	l := &s.sys.logging
	if least, set := opaque.Load(&l.now).of(s.path); set {
		return slogbridge.Level(level) >= least
	}
	if l.handler != nil {
		return l.handler.Enabled(ctx, level)
	}
	return slogbridge.Zerolog{Log: l.given.log}.Enabled(ctx, level)
}

// Handle implements slogbridge.Sink. If Config.Logger is a *slog.Logger, its handler gets the
// record itself, with the exact level, the source and the types of the values.
func (s slogSink) Handle(ctx context.Context, record slog.Record) error {
	log, handler := s.logger(), s.sys.logging.handler
	if handler == nil {
		return slogbridge.Zerolog{Log: log}.Handle(ctx, record)
	}
	whole := slog.NewRecord(s.sys.clock.Now(), record.Level, record.Message, record.PC)
	if s.path != "" {
		whole.AddAttrs(slog.String("actor", s.path))
	}
	if s.trace != "" {
		whole.AddAttrs(slog.String("trace", string(s.trace)))
	}
	for attr := range record.Attrs {
		whole.AddAttrs(attr)
	}
	var refused error
	err := isolated(func() {
		refused = handler.Handle(ctx, whole)
		_ = slogbridge.Zerolog{Log: log.Output(io.Discard)}.Handle(ctx, record) // for the counts and the followers
	})
	return cmp.Or(err, refused)
}

// logger returns the zerolog logger with the levels that are in force.
func (s slogSink) logger() zerolog.Logger {
	now := opaque.Load(&s.sys.logging.now)
	if s.path == "" {
		return now.log
	}
	own := s.sys.logOf(now, s.path)
	if s.trace == "" {
		return own.log
	}
	return own.from.logger(traceField(s.trace))
}
