package management

import (
	"context"
	"iter"
	"net/url"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// yieldEvery is how many actors a walk visits before it lets other goroutines run.
const yieldEvery = 256

// walkDuration returns the time allowed for a request that walks the actor tree. It covers waiting
// for a walk in progress and then visiting millions of actors.
func walkDuration(url.Values) time.Duration { return 10 * time.Second }

// walker traverses a node's actor tree on behalf of requests. Visiting a million actors takes
// seconds, and one dashboard page sends many requests, so only one walk runs at a time, and all
// requests that arrive during it share the next walk. A walker is safe for concurrent use.
type walker struct {
	tree func() iter.Seq[actor.ActorInfo]

	// walking is held during each traversal of the actor tree, so that only one runs at a time. It
	// must be locked before walker.mu.
	walking sync.Mutex
	mu      sync.Mutex
	// next traversal of the actor tree, shared by the waiting requests; nil if no request is
	// waiting.
	next *walk
}

type walk struct {
	visitors []visitor
	done     chan struct{}
}

type visitor struct {
	ctx   context.Context
	visit func(actor.ActorInfo)
}

// each calls visit for every actor in tree order, possibly on another goroutine. If ctx is
// cancelled, the calls stop shortly afterwards. visit is never called after each has returned.
func (w *walker) each(ctx context.Context, visit func(actor.ActorInfo)) {
	next, isFirst := w.join(visitor{ctx, visit})
	if !isFirst {
		<-next.done
		return
	}
	defer close(next.done)
	w.walking.Lock()
	defer w.walking.Unlock()
	// Other requests could join while this one waited for the previous walk. From here on, they
	// must start a new walk, or they would miss the actors already visited.
	w.mu.Lock()
	w.next = nil
	w.mu.Unlock()
	w.run(next.visitors)
}

// join adds v to the next walk and returns that walk. If isFirst is true, v is its first visitor,
// and the caller must run the walk.
func (w *walker) join(v visitor) (_ *walk, isFirst bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.next == nil {
		w.next = &walk{done: make(chan struct{})}
	}
	w.next.visitors = append(w.next.visitors, v)
	return w.next, len(w.next.visitors) == 1
}

func (w *walker) run(visitors []visitor) {
	visited := 0
	for a := range w.tree() {
		if visited%yieldEvery == 0 {
			runtime.Gosched()
			visitors = slices.DeleteFunc(visitors, func(v visitor) bool { return v.ctx.Err() != nil })
		}
		if len(visitors) == 0 {
			return
		}
		for _, v := range visitors {
			v.visit(a)
		}
		visited++
	}
}
