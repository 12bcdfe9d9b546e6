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

// walkDuration allows for the wait for another walk, and a walk through millions of actors.
func walkDuration(url.Values) time.Duration { return 10 * time.Second }

// walker visits the actors of a node. A million actors take seconds, and one page of the dashboard sends many requests. So one walk
// runs at a time, and all requests that arrive meanwhile share the next walk. A walker is safe for concurrent use.
type walker struct {
	tree func() iter.Seq[actor.ActorInfo]

	walking sync.Mutex // taken before mu
	mu      sync.Mutex
	next    *walk // nil: no request waits
}

type walk struct {
	visitors []visitor
	done     chan struct{}
}

type visitor struct {
	ctx   context.Context
	visit func(actor.ActorInfo)
}

// each calls visit for the actors in the order of the tree, perhaps on another goroutine. The calls stop soon after ctx has
// ended, and before each returns.
func (w *walker) each(ctx context.Context, visit func(actor.ActorInfo)) {
	next, isFirst := w.join(visitor{ctx, visit})
	if !isFirst {
		<-next.done
		return
	}
	defer close(next.done)
	w.walking.Lock()
	defer w.walking.Unlock()
	w.mu.Lock()
	w.next = nil
	w.mu.Unlock()
	w.run(next.visitors)
}

// join adds a visitor to the next walk. The first visitor has to run that walk.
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
