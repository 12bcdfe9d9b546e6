package logging

import (
	"context"
	"log/slog"
	"math"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/internal/base/opaque"
)

// Line has the fields of actor.LogLine.
type Line struct {
	Time    time.Time
	Level   zerolog.Level
	Message string
	Fields  []byte
}

// followers are functions that get the lines of a log.
type followers struct {
	env     Env
	changes sync.Mutex
	now     opaque.Pointer[followerSet]
	lines   lineCounts
}

// followerSet is who follows the log. It never changes; a new one replaces it.
type followerSet struct {
	from zerolog.Level // the lowest that somebody wants
	all  []*follower
}

type follower struct {
	from zerolog.Level
	f    func(Line)
}

// Follow calls f with every line of at least a level, until stop is called.
func (l *Log) Follow(from zerolog.Level, f func(Line)) (stop func()) {
	one := &follower{from, f}
	l.followers.change(func(all []*follower) []*follower { return append(all, one) })
	return func() {
		l.followers.change(func(all []*follower) []*follower {
			return slices.DeleteFunc(all, func(o *follower) bool { return o == one })
		})
	}
}

func (l *followers) change(edit func([]*follower) []*follower) {
	l.changes.Lock()
	defer l.changes.Unlock()
	next := &followerSet{from: math.MaxInt8}
	if now := opaque.Load(&l.now); now != nil {
		next.all = slices.Clone(now.all)
	}
	next.all = edit(next.all)
	for _, one := range next.all {
		next.from = min(next.from, one.from)
	}
	opaque.Store(&l.now, next)
}

// tap is a hook that counts the lines of a logger and shows them to the followers.
type tap struct {
	*followers
	handler slog.Handler // nil: it writes every line that gets here
}

// Run shows a line to those who want its level.
func (t *tap) Run(e *zerolog.Event, level zerolog.Level, message string) {
	if t.handler != nil && !t.handler.Enabled(context.Background(), slogLevel(level)) {
		return
	}
	t.lines.add(level)
	now := opaque.Load(&t.now)
	if now == nil || level < now.from {
		return
	}
	line := Line{t.env.Clock.Now(), level, message, fieldsOf(e)}
	for _, one := range now.all {
		if level >= one.from {
			_ = t.env.Isolate(func() { one.f(line) }) // a failure would be logged, and so fail again
		}
	}
}

// fieldsOf returns the fields that a line has so far. zerolog shows them to nobody else
// before the writer gets it, and a writer can't be taken from a logger.
func fieldsOf(e *zerolog.Event) []byte {
	buf := reflect.ValueOf(e).Elem().FieldByName("buf")
	if !buf.IsValid() || buf.Kind() != reflect.Slice {
		return []byte("{}")
	}
	return append(slices.Clone(buf.Bytes()), '}')
}

// tappedLogger is a logger, and the hook for those who follow it.
type tappedLogger struct {
	log zerolog.Logger
	tap *tap
}

// logger returns the logger with both. The hook has to be the last, because it sees only the
// fields before it.
func (o tappedLogger) logger(hooks ...zerolog.Hook) zerolog.Logger {
	return o.log.Hook(append(hooks, o.tap)...)
}
