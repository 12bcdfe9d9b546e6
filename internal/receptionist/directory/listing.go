package directory

import (
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/load/overload"
)

// Limits for batching listings, the messages that tell listeners which actors a key has. Building
// one takes time in proportion to its size, so a listing for each change would make n registrations
// quadratic. Changes are therefore batched if a key has more than maxExact actors, or if maxNotices
// listings are waiting to be sent. The batching delay grows with the size of the listing, which
// limits the share of time spent on listings.
const (
	maxExact      = 64
	maxNotices    = 4096
	delayPerActor = 5 * time.Microsecond
	delayPerCopy  = 200 * time.Nanosecond // extra batching delay per listed actor and listener
)

// listener is an actor that is notified of the changes of a key, with the function that builds its
// messages.
type listener struct {
	ref     actor.PID
	listing func(Found) any
}

// notice is a pending notification that tells the listeners of a key which actors are registered
// under it. The receptionist actor sends it.
type notice struct {
	key      Key
	snapshot snapshot
	to       []listener
}

// Listen subscribes who to the actors under key. Now and after each change, who receives the
// message that listing builds, until [Directory.Unlisten] is called or who stops.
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

// Unlisten cancels the subscription to key that [Directory.Listen] has created for who.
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

// changed must be called after the actors in e have changed. It schedules listings for the affected
// listeners, and removes e if it is empty.
func (d *Directory) changed(e *entry) {
	for _, o := range d.entries[e.key.Address] {
		if o.listeners.size > 0 && d.types.matches(o.key.Type, e.key.Type) {
			d.announce(o)
		}
	}
	d.prune(e)
}

// reachabilityChanged schedules new listings for the keys that have remote actors, entities or
// singletons, whose reachability may have changed.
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

// announce schedules a listing of the current actors for all listeners of e.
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

// notify queues a listing of the current actors of e for the listeners in to. If the first listing
// would be empty, it is postponed until the registrations of other nodes have arrived.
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

// announceOutdated queues the current list of registered actors for the listeners of each key whose
// notification was postponed in order to batch changes.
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

// listingKey identifies the listings of one key for one listener. If the listener's mailbox is
// full, only the latest listing with each listingKey is kept.
type listingKey struct {
	key      Key
	listener actor.PID
}

// sendListing sends the listing n to its listeners. Each receives its own copy, because a listing
// function may keep the slices.
func (d *Directory) sendListing(n notice, sender actor.PID) {
	for _, l := range n.to {
		func() {
			defer d.contain(l.ref, Found{})
			if msg := l.listing(d.found(n.snapshot)); msg != nil {
				// A failed send is counted as a dead letter.
				_ = l.ref.Offer(overload.Notice{Msg: msg, Key: listingKey{n.key, l.ref}}, sender)
			}
		}()
	}
}
