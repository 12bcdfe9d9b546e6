package logging

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"strings"
	"sync"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/internal/base/opaque"
)

// Clock is the time of a system.
type Clock interface{ Now() time.Time }

// Env is what a [Log] needs from its system.
type Env struct {
	Clock Clock
	// Isolate runs a program's handler or follower, and turns a panic or runtime.Goexit into an error.
	Isolate func(f func()) error
}

// Log is a system's log. Its levels change while the system runs. After [Log.Open], it is safe for concurrent use.
type Log struct {
	env       Env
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

// maxLogLevels limits how many paths may have a level of their own.
const maxLogLevels = 100

// Open sets the logger with which a system starts. given has passed [CheckLogger].
func (l *Log) Open(name string, given any, env Env) {
	l.env, l.followers.env = env, env
	l.given = tappedLogger{newLogger(name, given, env), &tap{followers: &l.followers}}
	l.anyway = l.given
	if s, ok := given.(*slog.Logger); ok {
		l.handler = s.Handler()
		l.given.tap = &tap{&l.followers, l.handler}
		l.anyway.log = zerolog.New(slogWriter{l.handler, env, true})
	}
	opaque.Store(&l.now, &levels{log: l.given.logger(), from: l.given})
}

// Logger returns the system's logger with the levels in force.
func (l *Log) Logger() *zerolog.Logger { return &opaque.Load(&l.now).log }

// at returns the outlet for lines of at least a level.
func (l *Log) at(level zerolog.Level) tappedLogger {
	return tappedLogger{l.anyway.log.Level(level), l.anyway.tap}
}

// SetLevel implements actor.System.SetLogLevel.
func (l *Log) SetLevel(path string, level zerolog.Level) error {
	path = strings.TrimSuffix(path, "/")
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
	if len(next.set) > maxLogLevels {
		return fmt.Errorf("set the log level of %.100q: %d paths have a level already; take one back", path, maxLogLevels)
	}
	if whole, ok := next.set[""]; ok {
		next.from = l.at(whole)
	}
	next.log = next.from.logger()
	opaque.Store(&l.now, next)
	return nil
}

// Level returns the level in force for an actor, or for the system if path is empty.
func (l *Log) Level(path string) zerolog.Level {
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

// Levels returns the levels that were set, by path.
func (l *Log) Levels() map[string]zerolog.Level {
	return maps.Clone(opaque.Load(&l.now).set)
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

// ActorLog is the logger of one actor, made of the levels that were in force.
type ActorLog struct {
	of   *levels
	log  zerolog.Logger
	from tappedLogger // to add hooks
}

func (l *Log) logOf(now *levels, path string) *ActorLog {
	from := now.from
	if level, ok := now.of(path); ok {
		from = l.at(level)
	}
	from.log = from.log.With().Str("actor", path).Logger()
	return &ActorLog{now, from.logger(), from}
}

// IsCurrent reports whether a has the levels in force. a may be nil.
func (l *Log) IsCurrent(a *ActorLog) bool { return a != nil && a.of == opaque.Load(&l.now) }

// ForActor returns the log of the actor with a path.
func (l *Log) ForActor(path string) *ActorLog { return l.logOf(opaque.Load(&l.now), path) }

// Logger returns the actor's logger, which adds a trace to each line unless the trace is empty.
func (a *ActorLog) Logger(trace string) *zerolog.Logger {
	if trace == "" {
		return &a.log
	}
	log := a.from.logger(traceField(trace))
	return &log
}
