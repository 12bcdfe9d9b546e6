package ref

import (
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/contract"
)

// The types of the contract.
type (
	Ref         = contract.Ref[actor.PID, actor.Latch]
	Envelope    = contract.Envelope[actor.PID]
	Traits      = contract.Traits[actor.PID]
	Explanation = contract.Explanation[actor.PID]
)

// New returns a virtual ref that leads to r.
func New[R Ref](sys *actor.System, path string, r R) actor.PID {
	return sys.NewRef(path, handler[R]{r})
}

// Init is [New] for a ref that is part of its implementation. It allocates nothing if R is a pointer. The ref gets
// its path from Traits.Named.
func Init[R Ref](v *actor.VirtualRef, sys *actor.System, r R) { v.Init(sys, handler[R]{r}) }

// Of returns the implementation of a ref, or the zero value if that isn't an R.
func Of[R Ref](pid actor.PID) R {
	h, _ := actor.HandlerOf(pid).(handler[R])
	return h.ref
}

// handler carries a Ref through the exported API of package actor.
type handler[R Ref] struct{ ref R }

func (h handler[R]) Contract() Ref { return h.ref }

// Deliver serves programs that call the result of actor.HandlerOf.
func (h handler[R]) Deliver(msg any, from actor.PID) error {
	_, err := h.ref.Send(Envelope{Msg: msg, From: from})
	return err
}

// Explained returns the explanation of a ref with one next hop.
func Explained(next actor.PID, cause error) Explanation {
	return Explanation{Cause: cause, Hops: []actor.PID{next}}
}
