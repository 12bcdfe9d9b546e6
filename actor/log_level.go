package actor

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"strings"
	"sync"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/internal/base/opaque"
)

// logging is a system's log. Its levels change while it runs.
type logging struct {
	given     tappedLogger // as configured
	anyway    tappedLogger // the same, without the level of a log/slog handler
	handler   slog.Handler // nil: the logger isn't from log/slog
	now       opaque.Pointer[levels]
	changes   sync.Mutex
	followers followers
}

// levels are the levels in force. They never change; new ones replace them.
type levels struct {
	log  zerolog.Logger           // of the system itself
	from tappedLogger             // for loggers of actors
	set  map[string]zerolog.Level // by path; "" is the whole system
}

// logLevelsMax limits how many paths may have a level of their own.
const logLevelsMax = 100

// open sets the logger with which a system starts.
func (l *logging) open(name string, given any, clock Clock) {
	l.followers.clock = clock
	l.given = tappedLogger{newLogger(name, given, clock), &tap{followers: &l.followers}}
	l.anyway = l.given
	if s, ok := given.(*slog.Logger); ok {
		l.handler = s.Handler()
		l.given.tap = &tap{&l.followers, l.handler}
		l.anyway.log = zerolog.New(slogWriter{l.handler, clock, true})
	}
	opaque.Store(&l.now, &levels{log: l.given.logger(), from: l.given})
}

// at returns the outlet for lines of at least a level.
func (l *logging) at(level zerolog.Level) tappedLogger {
	return tappedLogger{l.anyway.log.Level(level), l.anyway.tap}
}

// SetLogLevel changes the level of the log at once: for the whole system if path is empty,
// otherwise for what the actor with this path, such as "/user/shop", and those below it write
// to their [Context.Log]. [zerolog.Disabled] turns the log off, and [zerolog.NoLevel] takes
// back what was set. The longest path wins.
//
// The level replaces the one that Config.Logger came with, also that of a log/slog handler,
// unless the handler itself drops lines in Handle. Loggers that the program has derived from
// [System.Log] or [Context.Log] keep theirs. At most 100 paths can have a level.
func (s *System) SetLogLevel(path string, level zerolog.Level) error {
	l, path := &s.logging, strings.TrimSuffix(path, "/")
	if path != "" && path[0] != '/' {
		return fmt.Errorf("set the log level of %.100q: want the path of an actor, such as /user/shop, or nothing for the whole system", path)
	}
	l.changes.Lock()
	defer l.changes.Unlock()
	next := &levels{from: l.given, set: maps.Clone(opaque.Load(&l.now).set)}
	if next.set == nil {
		next.set = map[string]zerolog.Level{}
	}
	next.set[path] = level
	if level == zerolog.NoLevel {
		delete(next.set, path)
	}
	if len(next.set) > logLevelsMax {
		return fmt.Errorf("set the log level of %.100q: %d paths have a level already; take one back", path, logLevelsMax)
	}
	if whole, ok := next.set[""]; ok {
		next.from = l.at(whole)
	}
	next.log = next.from.logger()
	opaque.Store(&l.now, next)
	return nil
}

// LogLevel returns the level from which on an actor's lines are logged, or those of the whole
// system if path is empty.
func (s *System) LogLevel(path string) zerolog.Level {
	l := &s.logging
	now := opaque.Load(&l.now)
	if level, ok := now.of(strings.TrimSuffix(path, "/")); ok {
		return level
	}
	if l.handler == nil {
		return now.log.GetLevel()
	}
	for level := zerolog.TraceLevel; level <= zerolog.ErrorLevel; level++ {
		if l.handler.Enabled(context.Background(), slogLevel(level)) {
			return level
		}
	}
	return zerolog.Disabled
}

// LogLevels returns what was set with [System.SetLogLevel], by path.
func (s *System) LogLevels() map[string]zerolog.Level {
	return maps.Clone(opaque.Load(&s.logging.now).set)
}

// of returns the level that was set for a path, or for the closest one above it.
func (l *levels) of(path string) (level zerolog.Level, ok bool) {
	for {
		if level, ok = l.set[path]; ok || path == "" {
			return level, ok
		}
		path = path[:max(0, strings.LastIndexByte(path, '/'))]
	}
}

// actorLog is the logger of one actor, made of the levels that were in force.
type actorLog struct {
	of   *levels
	log  zerolog.Logger
	from tappedLogger // to add hooks
}

func (s *System) logOf(now *levels, path string) *actorLog {
	from := now.from
	if level, ok := now.of(path); ok {
		from = s.logging.at(level)
	}
	from.log = from.log.With().Str("actor", path).Logger()
	return &actorLog{now, from.logger(), from}
}
