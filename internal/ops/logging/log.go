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

	"github.com/troupe-go/troupe/internal/base/concurrent"
)

// Clock supplies the actor system's current time for log lines.
type Clock interface{ Now() time.Time }

// Env holds the services that the actor system provides to its [Log].
type Env struct {
	Clock Clock
	// Isolate runs f, which calls a user's log handler or subscriber, and turns a panic or
	// runtime.Goexit into an error.
	Isolate func(f func()) error
}

// Log is an actor system's log, whose levels can be changed at run time. After [Log.Open], it is
// safe for concurrent use.
type Log struct {
	env   Env
	given tappedLogger // the configured logger, with its own level
	// unfiltered is the configured logger, except that it ignores the level of a log/slog handler.
	// It is used where [Log.SetLevel] has overridden the level.
	unfiltered  tappedLogger
	handler     slog.Handler // handler of the configured *slog.Logger; nil for zerolog
	now         concurrent.Pointer[levels]
	changes     sync.Mutex
	subscribers subscribers
}

// levels is an immutable snapshot of the current log levels. [Log.SetLevel] replaces the whole
// snapshot.
type levels struct {
	log  zerolog.Logger           // logger for the lines of the system itself
	from tappedLogger             // base logger from which the actors' loggers are derived
	set  map[string]zerolog.Level // level overrides by actor path; "" means the whole system
}

// maxLogLevels limits how many paths may have a level of their own.
const maxLogLevels = 100

// Open initialises the log of the system with the given name. given is the value of
// actor.Config.Logger, and must have passed [CheckLogger].
func (l *Log) Open(name string, given any, env Env) {
	l.env, l.subscribers.env = env, env
	l.given = tappedLogger{newLogger(name, given, env), &tap{subscribers: &l.subscribers}}
	l.unfiltered = l.given
	if s, ok := given.(*slog.Logger); ok {
		l.handler = s.Handler()
		l.given.tap = &tap{&l.subscribers, l.handler}
		l.unfiltered.log = zerolog.New(slogWriter{l.handler, env, true})
	}
	concurrent.Store(&l.now, &levels{log: l.given.logger(), from: l.given})
}

// Logger returns the system's logger, set to the current level.
func (l *Log) Logger() *zerolog.Logger { return &concurrent.Load(&l.now).log }

// at returns a logger that writes the lines at level or above, regardless of the configured
// logger's own level.
func (l *Log) at(level zerolog.Level) tappedLogger {
	return tappedLogger{l.unfiltered.log.Level(level), l.unfiltered.tap}
}

// SetLevel overrides the log level for the actor at path and its descendants, or for the whole
// system if path is empty. zerolog.NoLevel removes the override. It implements
// actor.System.SetLogLevel.
func (l *Log) SetLevel(path string, level zerolog.Level) error {
	path = strings.TrimSuffix(path, "/")
	if path != "" && path[0] != '/' {
		return fmt.Errorf("set the log level of %.100q: want the path of an actor, such as /user/shop, or nothing for the whole system", path)
	}
	l.changes.Lock()
	defer l.changes.Unlock()
	next := &levels{from: l.given, set: maps.Clone(concurrent.Load(&l.now).set)}
	if next.set == nil {
		next.set = map[string]zerolog.Level{}
	}
	next.set[path] = level
	if level == zerolog.NoLevel {
		delete(next.set, path)
	}
	if len(next.set) > maxLogLevels {
		return fmt.Errorf("set the log level of %.100q: %d paths have a level already; reset one of them", path, maxLogLevels)
	}
	if whole, ok := next.set[""]; ok {
		next.from = l.at(whole)
	}
	next.log = next.from.logger()
	concurrent.Store(&l.now, next)
	return nil
}

// Level returns the effective log level of the actor at path, or of the system if path is empty.
func (l *Log) Level(path string) zerolog.Level {
	now := concurrent.Load(&l.now)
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

// Levels returns a copy of the level overrides, keyed by actor path.
func (l *Log) Levels() map[string]zerolog.Level {
	return maps.Clone(concurrent.Load(&l.now).set)
}

// of returns the level override for path or for its closest ancestor. ok is false if there is none.
func (l *levels) of(path string) (level zerolog.Level, ok bool) {
	for {
		if level, ok = l.set[path]; ok || path == "" {
			return level, ok
		}
		path = path[:max(0, strings.LastIndexByte(path, '/'))]
	}
}

// ActorLog is the logger of one actor. It reflects the log levels at the time of its creation;
// [Log.IsCurrent] reports whether they still apply.
type ActorLog struct {
	of   *levels
	log  zerolog.Logger
	from tappedLogger // the actor's logger in a form to which hooks can be added
}

func (l *Log) logOf(now *levels, path string) *ActorLog {
	from := now.from
	if level, ok := now.of(path); ok {
		from = l.at(level)
	}
	from.log = from.log.With().Str("actor", path).Logger()
	return &ActorLog{now, from.logger(), from}
}

// IsCurrent reports whether the log levels are unchanged since a was created. It returns false if a
// is nil.
func (l *Log) IsCurrent(a *ActorLog) bool { return a != nil && a.of == concurrent.Load(&l.now) }

// ForActor returns a logger for the actor at path, based on the current levels.
func (l *Log) ForActor(path string) *ActorLog { return l.logOf(concurrent.Load(&l.now), path) }

// Logger returns the actor's logger. Unless trace is empty, the logger adds it to each line as the
// field "trace".
func (a *ActorLog) Logger(trace string) *zerolog.Logger {
	if trace == "" {
		return &a.log
	}
	log := a.from.logger(traceField(trace))
	return &log
}
