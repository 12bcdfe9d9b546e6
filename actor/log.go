package actor

import (
	"log/slog"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/internal/base/logging"
	"github.com/troupe-go/troupe/internal/base/slogbridge"
)

// Log returns the system's logger. Don't keep it: [System.SetLogLevel] replaces it.
// Prefer [System.Slog], unless the program already uses zerolog.
func (s *System) Log() *zerolog.Logger { return s.logging.Logger() }

// Slog returns the system's log as a *slog.Logger. Unlike [System.Log], the logger follows
// [System.SetLogLevel], so it may be kept.
func (s *System) Slog() *slog.Logger { return s.logging.Slog("", "") }

// Slog returns the actor's log as a *slog.Logger, which adds the actor's path to each line, and the
// trace of the message that is being handled, if it has one. The logger follows
// [System.SetLogLevel], and may be kept and used on any goroutine, such as that of [Go].
func (c *Context) Slog() *slog.Logger {
	c.onTurn()
	return c.cell.sys.logging.Slog(c.cell.path(), string(c.Trace()))
}

// LevelFromSlog converts a level of log/slog for [System.SetLogLevel], [System.FollowLog] and
// Config.LogLevels. A level between two named levels becomes the lower one, and a level below
// debug becomes trace.
func LevelFromSlog(level slog.Level) zerolog.Level { return slogbridge.Level(level) }

// SetLogLevel changes the level of the log at once: for the whole system if path is empty,
// otherwise for what the actor with this path, such as "/user/shop", and those below it write
// to their [Context.Log]. [zerolog.Disabled] turns the log off, and [zerolog.NoLevel] takes
// back what was set. The longest path wins.
//
// The level replaces the one that Config.Logger came with, also that of a log/slog handler,
// unless the handler itself drops lines in Handle. Loggers that the program has derived from
// [System.Log] or [Context.Log] keep theirs. At most 100 paths can have a level.
func (s *System) SetLogLevel(path string, level zerolog.Level) error {
	return s.logging.SetLevel(path, level)
}

// LogLevel returns the level from which on an actor's lines are logged, or those of the whole
// system if path is empty.
func (s *System) LogLevel(path string) zerolog.Level { return s.logging.Level(path) }

// LogLevels returns what was set with [System.SetLogLevel], by path.
func (s *System) LogLevels() map[string]zerolog.Level { return s.logging.Levels() }

// LogLine is a line of a system's log, for those who follow it.
type LogLine struct {
	Time    time.Time
	Level   zerolog.Level
	Message string
	// Fields is a JSON object with everything but the message, such as "actor" and "error".
	Fields []byte
}

// FollowLog calls f with every line of at least a level that the system's log writes from now on,
// until stop is called. [System.SetLogLevel] decides which lines are written at all.
//
// The goroutines that log wait for f, also several at a time. So it must be quick,
// and must not log. While nobody follows a level, its lines are only counted.
func (s *System) FollowLog(from zerolog.Level, f func(LogLine)) (stop func()) {
	return s.logging.Follow(from, func(line logging.Line) { f(LogLine(line)) })
}
