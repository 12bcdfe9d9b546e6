package logging

import (
	"sync"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"
	"github.com/rs/zerolog"
)

// Kind is a kind of log line that a single actor could flood the log with.
type Kind uint8

// The kinds of log lines. Each kind has its own rate limit.
const (
	Failures Kind = iota
	Decisions
	Ends // supervision decisions that stop the actor
	Unhandled
	logKinds
)

const (
	// In each logWindow, at most LinesPerSource lines are logged for one actor, and
	// linesPerSystem for all actors together: many actors may fail for the same reason.
	LinesPerSource = 10
	linesPerSystem = 100
	logWindow      = 10 * time.Second
	// maxLogSources is the maximum number of actors whose logged lines a [Limiter] counts.
	maxLogSources = 1024
)

// Source is the key of a rate limit: a kind of line, and an actor identified by its parent's id and
// its own name. An actor that is spawned repeatedly under the same name therefore counts as one
// source.
type Source struct {
	Kind   Kind
	Parent uint64
	Name   string
}

// window counts the logged and the suppressed lines in the current rate-limit period, for one actor
// or for all actors.
type window struct {
	begun            time.Time
	logged, unlogged int
}

// take reports whether another line may be logged at now, given a limit of most lines per
// logWindow. If so, unlogged is the number of lines suppressed since the last logged one.
func (w *window) take(now time.Time, most int) (due bool, unlogged int) {
	if now.Sub(w.begun) >= logWindow {
		w.begun, w.logged = now, 0
	}
	if w.logged >= most {
		w.unlogged++
		return false, 0
	}
	unlogged, w.unlogged = w.unlogged, 0
	w.logged++
	return true, unlogged
}

// windowCache is an LRU cache of rate-limit windows. It is an interface so that packages that refer
// to actor.System needn't compile the generic cache type.
type windowCache interface {
	Get(Source) (*window, bool)
	Add(Source, *window) (evicted bool)
	Len() int
}

// Limiter keeps the log short when an actor keeps failing, or keeps receiving messages
// that it doesn't handle.
type Limiter struct {
	mu  sync.Mutex
	of  windowCache
	all [logKinds]window
}

// Take reports whether a line from the source key should be logged. If so, unlogged is a function
// that adds the numbers of previously suppressed lines to the log event.
func (f *Limiter) Take(key Source, now time.Time) (due bool, unlogged func(*zerolog.Event)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.of == nil {
		f.of, _ = simplelru.NewLRU[Source, *window](maxLogSources, nil) // fails only for sizes below 1
	}
	w, known := f.of.Get(key)
	if !known {
		w = &window{begun: now}
		f.of.Add(key, w)
	}
	due, left := w.take(now, LinesPerSource)
	if !due {
		return false, nil
	}
	due, leftOfAll := f.all[key.Kind].take(now, linesPerSystem)
	if !due {
		w.unlogged += left + 1
		return false, nil
	}
	return true, func(e *zerolog.Event) {
		if left > 0 {
			e.Int("unlogged", left)
		}
		if leftOfAll > 0 {
			e.Int("unlogged_of_all", leftOfAll)
		}
	}
}
