package directory

import (
	"slices"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/wire"
)

// Relayed delivers msg, a publication from another node, to the local subscribers. key is a
// result of [RelayKey]. The publisher itself sends to subscribed entities and singletons.
func (d *Directory) Relayed(key string, msg any) {
	k, _ := Decode(key) // a malformed key matches no subscription
	d.relayed(k, msg, key)
}

// RelayedCounted is like [Directory.Relayed] for a publication with a stamp. If the stamp shows that
// an earlier publication is missing, it first ends the topic's streams.
func (d *Directory) RelayedCounted(key string, msg any, stamp *Stamp) {
	if k, known := d.checkStamp(stamp); known {
		d.relayed(k, msg, "") // the key is known from the stamp, which saves parsing it
		return
	}
	d.Relayed(key, msg)
}

// relayed delivers msg to the local subscribers of k. uncountedKey is the key that has arrived with
// msg, or empty if msg has a stamp that was checked.
func (d *Directory) relayed(k Key, msg any, uncountedKey string) {
	plain, _ := wire.Split(msg)
	var candidates []actor.PID // for a group, one local subscriber of each matching entry
	var local [][]actor.PID
	var missing []Stream // streams that must end, because they don't receive msg
	why := "a node that doesn't know of this stream yet has published"
	mismatch := false
	d.mu.Lock()
	for _, e := range d.entries[k.Address] {
		if e.key.Type.portable() != k.Type {
			continue
		}
		if !e.key.Type.accepts(plain) {
			mismatch = true
			continue
		}
		if e.local.size > 0 && k.Kind == Group {
			candidates = append(candidates, e.local.pick(d.random))
		} else if e.local.size > 0 {
			refs, withhold := e.local.all(), false
			if e.streams.size > 0 && uncountedKey != "" {
				withhold, missing = d.streams.checkUncounted(k, uncountedKey)
			}
			if withhold {
				refs = slices.DeleteFunc(slices.Clone(refs), e.streams.has)
			}
			local = append(local, refs)
		}
	}
	if mismatch && len(local) == 0 && d.streams.byKey[k] != nil {
		missing, why = d.streams.byKey[k].open.all(), "another node has published a message that isn't of the topic's type on this node"
	}
	var chosen target
	if len(candidates) > 0 {
		chosen.ref = candidates[d.random.IntN(len(candidates))]
	}
	d.mu.Unlock()

	m := delivery{d: d, key: k, msg: msg}
	if k.Kind == Group {
		m.delivered = len(candidates) > 0 && (m.offer(chosen) || m.sendToOne(k, reach{local: true}))
		m.finish(actor.DropNoRecipient)
		return
	}
	interrupt(missing, why)
	d.deliverLocally(local, msg)
	if mismatch && len(local) == 0 {
		d.sys.Drop(*d.receptionist.Load(), msg, actor.PID{}, actor.DropNoRecipient)
	}
}
