package directory

import (
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/wire"
)

// Relayed delivers msg, a publication from another node, to the local subscribers. key is normally
// a result of [Key.Encode].
//
// During a rolling update, the publisher may run an older release that doesn't send to subscribed
// entities and singletons. Such a publisher is recognised by its key, which is a result of
// [Key.Text]. Relayed then also delivers msg to the entities and singletons for which this node
// forwards messages.
func (d *Directory) Relayed(key string, msg any) {
	k, encoded := Decode(key)
	if !encoded {
		k = ParseText(key)
	}
	plain, _ := wire.Split(msg)
	var targets []target
	var local [][]actor.PID
	var durable []Durable
	mismatch := false
	d.mu.Lock()
	for _, e := range d.entries[k.Address] {
		if encoded && e.key.Type.portable() != k.Type || !encoded && e.key.Type.Short != k.Type.Short {
			continue
		}
		if !e.key.Type.accepts(plain) {
			mismatch = true
			continue
		}
		if e.local.size > 0 && k.Kind == Group {
			targets = append(targets, target{ref: e.local.pick(d.random)})
		} else if e.local.size > 0 {
			local = append(local, e.local.all())
		}
		if !encoded {
			durable = append(durable, d.forwardedHere(e)...)
		}
	}
	for _, r := range distinct(durable) {
		targets = append(targets, target{durable: r})
	}
	if k.Kind == Group && len(targets) > 0 {
		targets = []target{targets[d.random.IntN(len(targets))]}
	}
	d.mu.Unlock()

	m := delivery{d: d, key: k, msg: msg}
	if k.Kind == Group {
		m.delivered = len(targets) > 0 && (m.offer(targets[0]) || m.sendToOne(k, reach{local: true}))
		m.finish(actor.DropNoRecipient)
		return
	}
	d.deliverAll(local, targets, msg, false)
	if mismatch && len(local)+len(targets) == 0 {
		d.sys.Drop(*d.receptionist.Load(), msg, actor.PID{}, actor.DropNoRecipient)
	}
}
