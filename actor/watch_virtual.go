package actor

import (
	"sync"

	"github.com/troupe-go/troupe/internal/actors/handle"
)

// IsWatchable reports whether watching r is meaningful, so that [Terminated] arrives only when an
// actor stops. It is false for the zero Ref, and for a virtual ref that isn't tied to one actor,
// such as the ref of an entity. Watching such a virtual ref delivers Terminated at once, although
// the ref still accepts messages.
func (r Ref[M]) IsWatchable() bool {
	if r.p == nil {
		return false
	}
	t, virtual := r.p.t.(*virtualTarget)
	return !virtual || t.watches != nil || t.behind() != nil
}

// watches holds the watchers of a virtual ref whose handler supports watching.
type watches struct {
	handler handle.Watchable

	mu  sync.Mutex
	all watcherSet
}

// signal adds or removes a watcher, according to s. It returns false if the handler refuses the
// watch, or if s is neither a watch nor an unwatch.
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

// Ended implements handle.Refs.
func (runtimeOf) Ended(ref PID) {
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
