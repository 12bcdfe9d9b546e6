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
	// RemoveRoutee stops a routee behind its mailbox, without replacing it.
	RemoveRoutee(routee actor.PID)
	// Drain stops all routees behind their mailboxes, and calls done when they have ended.
	Drain(done func())
}

// Refs is a [Source] that never changes. A routee that stops is removed.
type Refs []actor.PID

// Follow publishes the refs once.
func (r Refs) Follow(publish func([]actor.PID)) (func(), error) {
	publish(slices.Clone(r))
	return func() {}, nil
}

// RefsOf returns the source of refs for messages of type M.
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

// Group spawns a router over the existing actors that source provides, and returns its ref;
// see [Pool]. Until the source has published routees, up to [actor.StashMax] messages wait.
// A routee that stops is removed. Without routees the group carries on, and messages become
// dead letters.
//
// Group fails if the name is bad or taken, the parent has stopped, or a setting is invalid.
// Then nothing has been started.
func Group(parent actor.Spawner, name string, source Source, logic Logic, opts ...Option) (actor.PID, error) {
	if isNil(source) {
		return actor.PID{}, errors.New("spawn router: no source of routees")
	}
	return pidOf(spawn(parent, name, config{logic: logic, source: source}, opts))
}

// GroupTyped is [Group] for routees that accept messages of type M, which isn't checked.
// The ref accepts nothing else; its PID also accepts [Broadcast], [GetRoutees] and the
// other messages of this package.
func GroupTyped[M any](parent actor.Spawner, name string, source Source, logic Logic, opts ...Option) (actor.Ref[M], error) {
	pid, err := Group(parent, name, source, logic, opts...)
	return actor.Narrow[M](pid), err
}
