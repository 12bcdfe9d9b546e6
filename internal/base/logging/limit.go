package logging

import (
	"sync"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"
	"github.com/rs/zerolog"
)

// Kind is a kind of log line that a single actor could flood the log with.
type Kind uint8

// The kinds have separate limits.
const (
	Failures Kind = iota
	Decisions
	Ends // supervision decisions that end the actor
	Unhandled
	logKinds
)

const (
	// In each logWindow, at most LinesPerSource lines are logged for one actor, and
	// linesPerSystem for all actors together: many actors may fail for the same reason.
	LinesPerSource = 10
	linesPerSystem = 100
	logWindow      = 10 * time.Second
	// maxLogSources is how many actors are remembered.
	maxLogSources = 1024
)

// Source identifies an actor by its place in the tree. An actor that is spawned
// repeatedly under the same name counts as one source.
type Source struct {
	Kind   Kind
	Parent uint64
	Name   string
}

// window counts the lines of one source, or of all together.
type window struct {
	begun            time.Time
	logged, unlogged int
}

// take reports whether one more line may be logged at now, when a window allows most
// lines, and how many lines were suppressed before it.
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

// windowCache hides a generic LRU cache from the packages that name an actor.System.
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

// Take reports whether a line about the actor should be logged. If so, unlogged adds the
// number of lines suppressed since the last one.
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
