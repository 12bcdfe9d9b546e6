package directory

import (
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/wire"
)

// Relayed delivers msg, a publication from another node, to the local subscribers. key is a
// result of [Key.Encode]. The publisher itself sends to subscribed entities and singletons.
func (d *Directory) Relayed(key string, msg any) {
	k, _ := Decode(key) // a malformed key matches no subscription
	plain, _ := wire.Split(msg)
	var candidates []actor.PID // for a group, one local subscriber of each matching entry
	var local [][]actor.PID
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
			local = append(local, e.local.all())
		}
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
	d.deliverLocally(local, msg)
	if mismatch && len(local) == 0 {
		d.sys.Drop(*d.receptionist.Load(), msg, actor.PID{}, actor.DropNoRecipient)
	}
}
