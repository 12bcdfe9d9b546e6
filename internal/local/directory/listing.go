package directory

import (
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/overload"
)

// A listing costs time in proportion to its size, so one for each change would make n registrations
// quadratic. Changes are combined if a key has more than maxExact actors, or if the receptionist is
// more than maxNotices listings behind. The delay grows with the size, which limits the share of
// time that listings take.
const (
	maxExact      = 64
	maxNotices    = 4096
	delayPerActor = 5 * time.Microsecond
	delayPerCopy  = 200 * time.Nanosecond // of one ref for one listener
)

// listener is an actor that gets listings, with the function that makes them.
type listener struct {
	ref     actor.PID
	listing func(Found) any
}

type notice struct {
	key      Key
	snapshot snapshot
	to       []listener
}

// Listen makes who receive the result of listing now and after each change of the key, until
// [Directory.Unlisten] or its end.
func (d *Directory) Listen(key Key, who actor.PID, listing func(Found) any) {
	if who.IsZero() || listing == nil {
		return
	}
	d.reportUnreplicated(key)
	watchable := who.IsWatchable()
	d.mu.Lock()
	defer d.unlock()
	e := d.ensure(key)
	if e.listeners.add(who) {
		if e.listings == nil {
			e.listings = map[actor.PID]func(Found) any{}
		}
		e.listings[who] = listing
		d.work.listened.add(e)
		if watchable {
			d.index(who, e)
		}
	}
	d.notify(e, []actor.PID{who})
}

// Unlisten ends the listings of a key for who.
func (d *Directory) Unlisten(key Key, who actor.PID) {
	d.mu.Lock()
	defer d.unlock()
	for e := range d.matching(key) {
		d.removeListener(e, who)
	}
}

func (d *Directory) removeListener(e *entry, who actor.PID) {
	if !e.listeners.remove(who) {
		return
	}
	delete(e.listings, who)
	if e.listeners.size == 0 {
		d.work.listened.remove(e)
		d.work.outdated.remove(e)
		d.startup.unlisted.remove(e)
	}
	d.unindex(who, e)
	d.prune(e)
}

// changed follows each change of the actors in an entry.
func (d *Directory) changed(e *entry) {
	for _, o := range d.entries[e.key.Address] {
		if o.listeners.size > 0 && d.types.matches(o.key.Type, e.key.Type) {
			d.announce(o)
		}
	}
	d.prune(e)
}

// reachabilityChanged announces the keys whose listings depend on other nodes.
func (d *Directory) reachabilityChanged() {
	for _, e := range d.work.listened.all() {
		for o := range d.matching(e.key) {
			if len(o.remote)+len(o.durable) > 0 {
				d.announce(e)
				break
			}
		}
	}
}

// announce arranges that all listeners of an entry get the current listing.
func (d *Directory) announce(e *entry) {
	w := &d.work
	if w.outdated.has(e) {
		return
	}
	if size := d.sizeOf(e.key); size > maxExact || len(w.notices) >= maxNotices {
		w.outdated.add(e)
		w.delay = max(w.delay, time.Duration(size+1)*(delayPerActor+time.Duration(e.listeners.size)*delayPerCopy))
		return
	}
	d.startup.unlisted.remove(e)
	d.notify(e, e.listeners.all())
}

func (d *Directory) sizeOf(key Key) (n int) {
	for e := range d.matching(key) {
		n += e.local.size
		for _, r := range e.remote {
			n += r.refs.size
		}
		for _, r := range e.durable {
			n += r.paths.size
		}
	}
	return n
}

// notify queues the current listing for some listeners. An empty listing waits until the entries of
// other nodes have arrived, unless it follows one that wasn't empty.
func (d *Directory) notify(e *entry, to []actor.PID) {
	n := notice{key: e.key, snapshot: d.snapshot(e.key)}
	if d.startup.active && n.snapshot.empty() && !e.listed {
		d.startup.unlisted.add(e)
		return
	}
	e.listed = true
	for _, ref := range to {
		n.to = append(n.to, listener{ref, e.listings[ref]})
	}
	d.work.notices = append(d.work.notices, n)
}

// announceOutdated queues the listings of the keys whose changes were combined.
func (d *Directory) announceOutdated() {
	d.mu.Lock()
	defer d.unlock()
	w := &d.work
	for _, e := range w.outdated.all() {
		d.startup.unlisted.remove(e)
		d.notify(e, e.listeners.all())
	}
	w.outdated, w.delay, w.timerSet = set[*entry]{}, 0, false
}

// listingKey identifies the listings of which a listener with a full mailbox gets only the latest.
type listingKey struct {
	key      Key
	listener actor.PID
}

// sendListing gives each listener its own copy, because a listing function may keep the slices.
func (d *Directory) sendListing(n notice, sender actor.PID) {
	for _, l := range n.to {
		func() {
			defer d.contain(l.ref, Found{})
			if msg := l.listing(d.found(n.snapshot)); msg != nil {
				_ = l.ref.Offer(overload.Notice{Msg: msg, Key: listingKey{n.key, l.ref}}, sender) // a drop has been counted
			}
		}()
	}
}
