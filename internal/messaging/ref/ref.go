package ref

import (
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/actors/handle"
)

// The generic types of package handle, instantiated with the types of package actor.
type (
	Ref         = handle.Ref[actor.PID, actor.Latch]
	Envelope    = handle.Envelope[actor.PID]
	Traits      = handle.Traits[actor.PID]
	Explanation = handle.Explanation[actor.PID]
)

// New returns a virtual ref with the given path whose messages are handled by r.
func New[R Ref](sys *actor.System, path string, r R) actor.PID {
	return sys.NewRef(path, handler[R]{r})
}

// Init is like [New], for a ref pid that access.Direct.AllocRefs has allocated together with its
// implementation r. It allocates nothing if R is a pointer. The ref's path is provided by
// Traits.Named.
func Init[R Ref](sys *actor.System, pid actor.PID, r R) {
	access.Direct.BindRef(sys, pid, handler[R]{r})
}

// Of returns the implementation of a ref, or the zero value if that isn't an R.
func Of[R Ref](pid actor.PID) R {
	h, _ := access.Direct.HandlerOf(pid).(handler[R])
	return h.ref
}

// handler wraps a [Ref] so that it can be passed to the exported API of package actor.
type handler[R Ref] struct{ ref R }

func (h handler[R]) Contract() Ref { return h.ref }

// Deliver sends msg through the wrapped ref. It exists to implement actor.Handler; the
// runtime calls the ref itself.
func (h handler[R]) Deliver(msg any, from actor.PID) error {
	_, err := h.ref.Send(Envelope{Msg: msg, From: from})
	return err
}

// Explained returns the [Explanation] for a ref that forwards to the single receiver next. cause is
// the reason why messages are delayed, or nil.
func Explained(next actor.PID, cause error) Explanation {
	return Explanation{Cause: cause, Hops: []actor.PID{next}}
}

// RunsLocally reports whether pid is the ref of an entity, a singleton or a daemon's worker whose
// actor currently runs on this node.
func RunsLocally(pid actor.PID) bool {
	own, ok := access.Direct.HandlerOf(pid).(handle.OwnRef[actor.PID, actor.Latch])
	if !ok {
		return false
	}
	traits := own.Contract().Traits()
	if traits.Locator == nil || traits.ByMessage {
		return false
	}
	// A worker's ref leads to the ref of its entity.
	next := traits.Locator.LocalActor(nil)
	if access.Direct.HandlerOf(next) != nil {
		return RunsLocally(next)
	}
	return !next.IsZero()
}
