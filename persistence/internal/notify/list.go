package notify

import (
	"slices"
	"sync"
)

// List holds the functions to call after a commit. The zero List is empty and ready for use; it
// must not be copied.
type List struct {
	mu   sync.Mutex
	all  []*func()
	busy sync.RWMutex // read-locked while listeners run, so that a removal can wait for them
}

// Add adds f and returns a function that removes it and waits until running calls of f are
// over. A nil f is ignored.
func (l *List) Add(f func()) (stop func()) {
	if f == nil {
		return func() {}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	entry := &f
	l.all = append(l.all, entry)
	return func() {
		l.mu.Lock()
		// Copy the slice, because Tell may be iterating over it without the lock.
		l.all = slices.DeleteFunc(slices.Clone(l.all), func(e *func()) bool { return e == entry })
		l.mu.Unlock()
		l.busy.Lock()
		defer l.busy.Unlock() // no calls of f are running any more
	}
}

// Tell calls all registered functions.
func (l *List) Tell() {
	l.busy.RLock()
	defer l.busy.RUnlock()
	l.mu.Lock()
	all := l.all
	l.mu.Unlock()
	for _, f := range all {
		(*f)()
	}
}
