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

	"github.com/troupe-go/troupe/internal/base/concurrent"
)

// Line is one log line, as passed to the subscribers of [Log.Follow]. It has the same fields as
// actor.LogLine.
type Line struct {
	Time    time.Time
	Level   zerolog.Level
	Message string
	Fields  []byte
}

// subscribers manages the functions registered with [Log.Follow], and counts the logged lines.
type subscribers struct {
	env     Env
	changes sync.Mutex
	now     concurrent.Pointer[subscriberSet]
	lines   lineCounts
}

// subscriberSet is an immutable list of the log's subscribers. Each change replaces the whole set.
type subscriberSet struct {
	from zerolog.Level // lowest level that any subscriber has requested
	all  []*subscriber
}

type subscriber struct {
	from zerolog.Level
	f    func(Line)
}

// Follow calls f with every line that is logged at level from or above, until stop is called.
func (l *Log) Follow(from zerolog.Level, f func(Line)) (stop func()) {
	one := &subscriber{from, f}
	l.subscribers.change(func(all []*subscriber) []*subscriber { return append(all, one) })
	return func() {
		l.subscribers.change(func(all []*subscriber) []*subscriber {
			return slices.DeleteFunc(all, func(o *subscriber) bool { return o == one })
		})
	}
}

func (l *subscribers) change(edit func([]*subscriber) []*subscriber) {
	l.changes.Lock()
	defer l.changes.Unlock()
	next := &subscriberSet{from: math.MaxInt8}
	if now := concurrent.Load(&l.now); now != nil {
		next.all = slices.Clone(now.all)
	}
	next.all = edit(next.all)
	for _, one := range next.all {
		next.from = min(next.from, one.from)
	}
	concurrent.Store(&l.now, next)
}

// tap is a zerolog hook that counts a logger's lines and passes them to the subscribers.
type tap struct {
	*subscribers
	handler slog.Handler // if set, lines below this handler's level are ignored
}

// Run counts a line, and passes it to each subscriber whose minimum level it reaches.
func (t *tap) Run(e *zerolog.Event, level zerolog.Level, message string) {
	if t.handler != nil && !t.handler.Enabled(context.Background(), slogLevel(level)) {
		return
	}
	t.lines.add(level)
	now := concurrent.Load(&t.now)
	if now == nil || level < now.from {
		return
	}
	line := Line{t.env.Clock.Now(), level, message, fieldsOf(e)}
	for _, one := range now.all {
		if level >= one.from {
			// Ignore a failure, because logging it would call the failing subscriber again.
			_ = t.env.Isolate(func() { one.f(line) })
		}
	}
}

// fieldsOf returns the fields added to e so far, as a JSON object. It reads zerolog's private
// buffer by reflection, because zerolog exposes the fields only to the logger's writer, and the
// writer of a user's logger can't be retrieved and wrapped.
func fieldsOf(e *zerolog.Event) []byte {
	buf := reflect.ValueOf(e).Elem().FieldByName("buf")
	if !buf.IsValid() || buf.Kind() != reflect.Slice {
		return []byte("{}")
	}
	return append(slices.Clone(buf.Bytes()), '}')
}

// tappedLogger pairs a logger with the hook that passes its lines to subscribers. They are kept
// apart so that other hooks can be inserted before that hook.
type tappedLogger struct {
	log zerolog.Logger
	tap *tap
}

// logger returns o.log with the given hooks, followed by the hook for subscribers. That hook must
// be last, because it sees only the fields that were added before it.
func (o tappedLogger) logger(hooks ...zerolog.Hook) zerolog.Logger {
	return o.log.Hook(append(hooks, o.tap)...)
}
