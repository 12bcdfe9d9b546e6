package directory

import (
	"github.com/troupe-go/troupe/actor"
)

// Register adds ref under the key, until it is deregistered or stops. Adding it again has no effect.
func (d *Directory) Register(key Key, ref actor.PID) error { return d.update(key, ref, true) }

// Deregister removes ref from the key.
func (d *Directory) Deregister(key Key, ref actor.PID) error { return d.update(key, ref, false) }

func (d *Directory) update(key Key, ref actor.PID, add bool) error {
	if ref.IsZero() {
		return nil
	}
	d.reportUnreplicated(key)
	var at actor.Location
	if _, _, isActor := ref.Pending(); !isActor || isSingletonName(ref.Name()) {
		at = ref.Location()
		if durable, ok := d.durableAt(at); ok {
			return d.updateDurable(key, durable, ref, add)
		}
	}
	watchable := ref.IsWatchable()
	d.mu.Lock()
	if !ref.IsLocal() && d.ownedElsewhere(key, ref, at) {
		replicator := d.replication.replicator
		d.unlock()
		replicator.Forward(key, ref, add)
		return nil
	}
	defer d.unlock()
	if add {
		d.addLocal(key, ref, watchable)
		return nil
	}
	for e := range d.matching(key) {
		d.removeLocal(e, ref)
	}
	return nil
}

// ownedElsewhere reports whether a registration or deregistration of the remote actor ref must be
// forwarded to that actor's own node. If several nodes changed the same registration, an older
// registration could undo a deregistration. As an exception, this node keeps the topic
// subscriptions of actors whose process doesn't run the cluster's receptionist.
func (d *Directory) ownedElsewhere(key Key, ref actor.PID, at actor.Location) bool {
	if d.replication.replicator == nil || d.hasLocal(key, ref) {
		return false
	}
	member, known := d.replication.members.Nodes[at.UID]
	return !key.IsSubscription() || known && !member.NoReceptionist
}

func (d *Directory) hasLocal(key Key, ref actor.PID) bool {
	for e := range d.matching(key) {
		if e.local.has(ref) {
			return true
		}
	}
	return false
}

func (d *Directory) addLocal(key Key, ref actor.PID, watchable bool) {
	if d.hasLocal(key, ref) {
		return
	}
	e := d.ensure(key)
	e.local.add(ref)
	if !ref.IsLocal() {
		e.markExternal(ref)
	}
	if watchable {
		d.index(ref, e)
	}
	d.recordLocal(e, ref, true)
	d.changed(e)
}

func (d *Directory) removeLocal(e *entry, ref actor.PID) {
	if !e.local.remove(ref) {
		return
	}
	delete(e.external, ref)
	e.streams.remove(ref)
	d.unindex(ref, e)
	d.recordLocal(e, ref, false)
	d.changed(e)
}

// index records that the actor who is registered in e or listens to it. The receptionist watches an
// actor as long as it is in any entry.
func (d *Directory) index(who actor.PID, e *entry) {
	if addTo(d.byActor, who, e) {
		d.work.watches.add(who)
	}
}

func (d *Directory) unindex(who actor.PID, e *entry) {
	if !e.local.has(who) && !e.listeners.has(who) && removeFrom(d.byActor, who, e) {
		d.work.watches.add(who)
	}
}

// terminated removes an actor that has stopped from all its entries.
func (d *Directory) terminated(who actor.PID) {
	d.mu.Lock()
	defer d.unlock()
	in := d.byActor[who]
	if in == nil {
		return
	}
	delete(d.byActor, who)
	for _, e := range in.all() { // listeners first, so that the stopped actor isn't sent a listing
		d.removeListener(e, who)
	}
	for _, e := range in.all() {
		d.removeLocal(e, who)
	}
}
