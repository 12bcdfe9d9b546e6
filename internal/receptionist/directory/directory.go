package directory

import (
	"iter"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/actors/mistake"
	"github.com/troupe-go/troupe/internal/messaging/outgoing"
)

// Directory holds the service registrations and topic subscriptions that one actor system knows of.
// It is safe for concurrent use.
type Directory struct {
	sys *actor.System
	// receptionist is the actor that serves the directory. It is nil before that actor starts, or
	// if the program uses a receptionist of its own.
	receptionist atomic.Pointer[actor.PID]
	// check verifies that a message could be sent to another node. It is nil outside tests.
	check   mistake.SendCheck
	encoder *outgoing.Encoder

	mu      sync.Mutex
	types   matcher
	random  *rand.Rand
	entries map[Address][]*entry
	groups  map[string]*set[Address]   // subscriber groups of each topic, by topic name
	byActor map[actor.PID]*set[*entry] // entries in which each actor is registered or listens

	panicLogged time.Time

	work         work
	proxies      proxies
	replication  replication
	startup      startup
	unreplicated unreplicated
	streams      streams
	outlets      outlets
	unheard      unheard
}

// entry holds the actors that are registered under one [Key], and the listeners that are notified
// when those actors change. Keys whose Type fields differ have separate entries, even if they
// denote the same message type.
type entry struct {
	key       Key
	local     set[actor.PID]
	remote    []*remoteRefs  // actors on other nodes, sorted by node
	durable   []*durableRefs // registered entities and singletons, sorted by zone
	listeners set[actor.PID]
	// external holds those actors in local that run in another process, or forward to one.
	external map[actor.PID]struct{}
	// streams holds those refs in local that belong to a [Stream].
	streams set[actor.PID]
	// listings holds, for each listener, the function that converts the list of registered actors
	// into the message that the listener receives.
	listings map[actor.PID]func(Found) any
	// listed is set once the list of the actors under this key has been sent to any listener.
	listed bool
	// published is set once the name of this topic has been added to outlets.published, so that
	// further publications needn't hash it.
	published bool
}

func (e *entry) hasActors() bool { return e.local.size+len(e.remote)+len(e.durable) > 0 }

// Of returns the directory of a system.
func Of(sys *actor.System) (*Directory, error) {
	return actor.Extension(sys, func(sys *actor.System) (*Directory, error) {
		check := access.System(sys).Sendable
		encoder, err := outgoing.Of(sys)
		if err != nil {
			return nil, err
		}
		d := &Directory{
			sys: sys, check: check, encoder: encoder, random: sys.Rand("receptionist"),
			types:   matcher{sys.Registry(), map[goName]bool{}},
			entries: map[Address][]*entry{}, groups: map[string]*set[Address]{}, byActor: map[actor.PID]*set[*entry]{},
			proxies: proxies{
				families: map[string]*set[string]{}, uses: map[string]int{},
				singletons: map[string]actor.PID{}, nodes: map[string][]Node{},
			},
			streams: streams{
				topicOf: map[Stream]*topicStreams{}, byKey: map[Key]*topicStreams{},
				bySubscription: map[uint64]*topicStreams{}, publishers: map[uint64]*publisher{},
			},
			outlets:     outlets{bySeries: map[uint64]*outlet{}},
			unheard:     unheard{to: sys.NewRef("/system/receptionist", nil)},
			replication: replication{members: Members{Zones: []string{""}}},
		}
		d.startup.held = d.newHeld()
		return d, nil
	})
}

// Open returns the directory of sys, and starts its receptionist actor if necessary.
func Open(sys *actor.System) (*Directory, error) {
	d, err := Of(sys)
	if err != nil {
		return nil, err
	}
	if !d.IsOpen() {
		if err := d.startReceptionist(sys); err != nil {
			return nil, err
		}
	}
	if sys.Stopped().IsOpen() {
		return nil, actor.ErrStopped
	}
	return d, nil
}

// IsOpen reports whether [Open] has started the directory's receptionist. Until then, nothing is
// registered.
func (d *Directory) IsOpen() bool { return d.receptionist.Load() != nil }

// unlock releases d.mu, and then wakes the receptionist and the replicator if they have new work.
func (d *Directory) unlock() {
	serve, replicate := d.work.wake(), d.replication.wake()
	replicator := d.replication.replicator
	d.mu.Unlock()
	if serve {
		d.receptionist.Load().Tell(workDue{})
	}
	if replicate {
		replicator.Wake()
	}
}

// find returns the entry of exactly this key, or nil.
func (d *Directory) find(key Key) *entry {
	for _, e := range d.entries[key.Address] {
		if e.key.Type.identical(key.Type) {
			return e
		}
	}
	return nil
}

// matching yields the entries that have the address of key and a matching message type. The caller
// must hold d.mu.
func (d *Directory) matching(key Key) iter.Seq[*entry] {
	return func(yield func(*entry) bool) {
		d.types.note(key.Type)
		for _, e := range d.entries[key.Address] {
			if d.types.matches(key.Type, e.key.Type) && !yield(e) {
				return
			}
		}
	}
}

// groupsOf yields a key, with topic's message type, for each subscriber group that exists under
// topic's name.
func (d *Directory) groupsOf(topic Key) iter.Seq[Key] {
	return func(yield func(Key) bool) {
		if groups := d.groups[topic.Name]; groups != nil {
			for _, group := range groups.all() {
				if !yield(Key{group, topic.Type}) {
					return
				}
			}
		}
	}
}

// ensure returns the entry of exactly this key, which it creates if necessary.
func (d *Directory) ensure(key Key) *entry {
	if e := d.find(key); e != nil {
		return e
	}
	e := &entry{key: key}
	d.types.note(key.Type)
	d.entries[key.Address] = append(d.entries[key.Address], e)
	if key.Kind == Group {
		addTo(d.groups, key.Name, key.Address)
	}
	return e
}

// prune removes e if it has no actors and no listeners. It copies the slice of entries, so it is
// safe to call during an iteration.
func (d *Directory) prune(e *entry) {
	if e.hasActors() || e.listeners.size > 0 {
		return
	}
	at := e.key.Address
	if others := slices.DeleteFunc(slices.Clone(d.entries[at]), func(o *entry) bool { return o == e }); len(others) > 0 {
		d.entries[at] = others
		return
	}
	delete(d.entries, at)
	if at.Kind == Group {
		removeFrom(d.groups, at.Name, at)
	}
}

// addTo adds an element to the set under a key, and reports whether it has created the set.
func addTo[K, T comparable](sets map[K]*set[T], key K, element T) (created bool) {
	s := sets[key]
	created = s == nil
	if created {
		s = &set[T]{}
		sets[key] = s
	}
	s.add(element)
	return created
}

// removeFrom removes an element from the set under a key, and reports whether it was the last.
func removeFrom[K, T comparable](sets map[K]*set[T], key K, element T) (emptied bool) {
	s := sets[key]
	if s == nil || !s.remove(element) || s.size > 0 {
		return false
	}
	delete(sets, key)
	return true
}
