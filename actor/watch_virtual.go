package actor

import (
	"sync"

	"github.com/troupe-go/troupe/internal/base/contract"
)

// IsWatchable reports whether a watch on the ref lasts until an actor stops. It is false for the
// zero Ref, and for a virtual ref without an actor behind it, such as the ref of an entity: a
// watch on such a ref ends at once, although messages to the ref still arrive.
func (r Ref[M]) IsWatchable() bool {
	if r.p == nil {
		return false
	}
	t, virtual := r.p.t.(*virtualTarget)
	return !virtual || t.watches != nil || t.behind() != nil
}

type watches struct {
	handler contract.Watchable

	mu  sync.Mutex
	all watcherSet
}

// signal adds or removes a watcher. It returns false if there is nothing to watch.
func (w *watches) signal(s signal) bool {
	who := watcher{s.from, s.as}
	w.mu.Lock()
	defer w.mu.Unlock()
	at := w.all.find(who)
	switch {
	case s.kind == signalWatch && at < 0:
		if w.all.len() == 0 && !w.handler.Watched(true) {
			return false
		}
		w.all.add(who)
	case s.kind == signalUnwatch && at >= 0:
		w.all.remove(who)
		if w.all.len() == 0 {
			w.handler.Watched(false)
		}
	}
	return s.kind == signalWatch || s.kind == signalUnwatch
}

// RefEnded tells the watchers of a ref made by [System.NewRef] that what it leads to has
// stopped. It has an effect only if the ref's handler has a method Watched(yes bool) bool,
// which learns whether the ref has watchers.
//
// RefEnded is for Troupe's own packages. It keeps working, but programs don't need it.
func (s *System) RefEnded(ref PID) {
	if ref.p == nil {
		return
	}
	t, ok := ref.p.t.(*virtualTarget)
	if !ok || t.watches == nil {
		return
	}
	t.watches.mu.Lock()
	all := t.watches.all.take()
	t.watches.mu.Unlock()
	for _, w := range all {
		w.who.t.signal(signal{kind: signalTerminated, from: w.as})
	}
}
