package router

import (
	"errors"
	"slices"

	"github.com/troupe-go/troupe/actor"
)

// Source provides the routees of a group: [Refs], [Paths], a [Service], or your own.
type Source interface {
	// Follow calls publish with all routees soon, and again after each change, until cancel
	// is called. The source must not change a slice that it has published. The order of the
	// routees doesn't matter. Follow and cancel run on a turn of the router and must not
	// block. publish doesn't block and may be called from any goroutine, even inside
	// Follow; after cancel it does nothing. Several routers may follow one Source.
	Follow(publish func(routees []actor.PID)) (cancel func(), err error)
}

// poolSource is a Source that starts and stops its routees, as in the pools of package
// cluster/clusterrouter. It publishes nil while it has no routee but is starting one; messages then
// wait. Its methods run on turns of the router.
type poolSource interface {
	Source
	// RemoveRoutee stops routee after it has emptied its mailbox, and doesn't replace it.
	RemoveRoutee(routee actor.PID)
	// Drain stops all routees after they have emptied their mailboxes, and calls done when all have
	// stopped.
	Drain(done func())
}

// Refs is a [Source] that never changes. A routee that stops is removed.
type Refs []actor.PID

// Follow publishes the refs once.
func (r Refs) Follow(publish func([]actor.PID)) (func(), error) {
	publish(slices.Clone(r))
	return func() {}, nil
}

// RefsOf converts typed refs to a [Refs] source.
func RefsOf[M any](refs ...actor.Ref[M]) Refs {
	pids := make(Refs, len(refs))
	for i, r := range refs {
		pids[i] = r.PID()
	}
	return pids
}

// Paths returns a source of actors of sys by path, such as "/user/worker". A message goes
// to the actor that has the path when it is sent; if there is none, the message becomes a
// dead letter.
func Paths(sys *actor.System, paths ...string) Refs {
	refs := make(Refs, len(paths))
	for i, p := range paths {
		refs[i] = sys.RefAt("", p)
	}
	return refs
}

// Group spawns a router over the existing actors that source provides, and returns its ref. The
// other parameters are as for [Pool]. Until the source has published routees, up to
// [actor.StashMax] messages wait. A routee that stops is removed. A group without routees keeps
// running, and its messages become dead letters.
//
// Group returns an error, and starts nothing, if the name is invalid or in use, the parent has
// stopped, or a setting is invalid.
func Group(parent actor.Spawner, name string, source Source, logic Logic, opts ...Option) (actor.PID, error) {
	if isNil(source) {
		return actor.PID{}, errors.New("spawn router: no source of routees")
	}
	return pidOf(spawn(parent, name, config{logic: logic, source: source}, opts))
}

// GroupTyped is like [Group], but returns a ref for messages of type M. It doesn't check that the
// routees accept that type. Use the ref's PID to send [Broadcast], [GetRoutees] and the other
// messages of this package.
func GroupTyped[M any](parent actor.Spawner, name string, source Source, logic Logic, opts ...Option) (actor.Ref[M], error) {
	pid, err := Group(parent, name, source, logic, opts...)
	return actor.Narrow[M](pid), err
}
