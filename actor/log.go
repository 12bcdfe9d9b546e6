package actor

import (
	"log/slog"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/internal/ops/logging"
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
func LevelFromSlog(level slog.Level) zerolog.Level { return logging.ZerologLevel(level) }

// SetLogLevel changes the log level immediately. If path is empty, the level applies to the whole
// system. Otherwise it applies to the [Context.Log] of the actor with that path, such as
// "/user/shop", and of its descendants. The longest matching path wins. [zerolog.Disabled] turns
// logging off, and [zerolog.NoLevel] removes an earlier setting.
//
// The level overrides that of Config.Logger, and that of a log/slog handler unless the handler
// itself drops lines in Handle. Loggers that the program has derived from [System.Log] or
// [Context.Log] keep their level. At most 100 paths can have a level.
func (s *System) SetLogLevel(path string, level zerolog.Level) error {
	return s.logging.SetLevel(path, level)
}

// LogLevel returns the minimum level that is logged for the actor at path, or for the whole system
// if path is empty.
func (s *System) LogLevel(path string) zerolog.Level { return s.logging.Level(path) }

// LogLevels returns the levels that were set with [System.SetLogLevel], by path.
func (s *System) LogLevels() map[string]zerolog.Level { return s.logging.Levels() }

// LogLine is one line of a system's log, as passed to the callback of [System.FollowLog].
type LogLine struct {
	Time    time.Time
	Level   zerolog.Level
	Message string
	// Fields is a JSON object with everything but the message, such as "actor" and "error".
	Fields []byte
}

// FollowLog calls f for every new line in the system's log whose level is at least from, until stop
// is called. [System.SetLogLevel] determines which lines are written at all.
//
// The goroutines that log wait for f, and may call it concurrently. So f must be quick, and must
// not log. Lines of a level that no caller of FollowLog has requested are only counted, not
// captured. A nil f is ignored.
func (s *System) FollowLog(from zerolog.Level, f func(LogLine)) (stop func()) {
	if f == nil {
		return func() {}
	}
	return s.logging.Follow(from, func(line logging.Line) { f(LogLine(line)) })
}
