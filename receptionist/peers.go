package receptionist

import (
	"errors"
	"slices"
	"strconv"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/ddata"
	"github.com/troupe-go/troupe/internal/receptionist/directory"
)

// peer is another node whose replicated registrations (chunks) this node has received.
type peer struct {
	node directory.Node
	zone string
	// chunks maps the name of each replicated set in which the peer publishes registrations to the
	// elements that this node last read from that set.
	chunks map[string][]string
	// counts holds a reference count for each of the peer's registrations: one for each replicated
	// set that contains it, and one if the peer has also announced it directly with a [pin].
	// Counting is needed because, when a registration moves between sets, the removal and the
	// addition can arrive in either order.
	counts map[string]int
	// pins holds the expiry time of each subscription that the node has asked this node to honour
	// regardless of the distributed data; see announce.go.
	pins map[string]time.Time
}

// readChunk reads the named chunk, one of a node's replicated sets of registrations, and applies
// its changes to the directory.
func (r *replicator) readChunk(ctx *actor.Context, name string) {
	zone, node, ok := parseChunkName(name)
	if !ok {
		return
	}
	value, err := read[elements](r.data, name)
	deleted := errors.Is(err, ddata.ErrDeleted)
	if node == r.self && deleted {
		r.own.evacuate(name)
	}
	p := r.peers[node.UID]
	if node == r.self || err != nil && !deleted || deleted && p == nil {
		return
	}
	if p == nil {
		p = &peer{node: node, zone: zone, chunks: map[string][]string{}, counts: map[string]int{}, pins: map[string]time.Time{}}
		r.peers[node.UID] = p
		r.endProbe(ctx, node.UID)
	}
	before, now := p.chunks[name], slices.Collect(value.All())
	// Count up before counting down, so that an unchanged element never reaches zero and drops out
	// of the directory for a moment.
	for _, element := range now {
		r.count(p, element, +1)
	}
	for _, element := range before {
		r.count(p, element, -1)
	}
	p.chunks[name] = now
	if deleted {
		delete(p.chunks, name)
		if len(p.chunks) == 0 {
			r.expirePins(p, ctx.Now().Add(pinLasts))
			delete(r.peers, node.UID)
		}
	}
}

// count adds change, which is 1 or -1, to the reference count of p's registration element. The
// registration is added to the directory when the count leaves zero, and removed when it returns to
// zero.
func (r *replicator) count(p *peer, element string, change int) {
	before := p.counts[element]
	p.counts[element] += change
	if p.counts[element] == 0 {
		delete(p.counts, element)
		r.applyElement(p, element, false)
	} else if before == 0 {
		r.applyElement(p, element, true)
	}
}

func (r *replicator) applyElement(p *peer, element string, present bool) {
	var kind, path, id string
	encoded, _ := directory.Unquote(element, &kind, &path, &id)
	key, hasKey := directory.Decode(encoded)
	at := actor.Location{System: r.sys.Name(), Addr: p.node.Addr, UID: p.node.UID, Path: path}
	switch {
	case kind == kindProxy:
		r.dir.SetProxy(path, p.node, present)
	case kind == kindSubscribers && hasKey:
		at.Path = relayPath
		r.dir.SetRemote(key, directory.Remote{Node: p.node, Ref: r.sys.RefOf(at), RelayKey: directory.RelayKey(encoded, r.self.UID)}, present)
	case kind == kindStreams && hasKey:
		if subscription, err := strconv.ParseUint(id, 10, 64); err == nil {
			r.applyStreams(p, key, subscription, present)
		}
	case kind == kindActor && hasKey:
		var err error
		if at.ID, err = strconv.ParseUint(id, 10, 64); err == nil {
			r.dir.SetRemote(key, directory.Remote{Node: p.node, Ref: r.sys.RefOf(at)}, present)
		}
	}
}

// applyStreams records whether p has streams of the topic key. That also makes p a subscriber,
// because its element for that may be in a chunk that arrives later, and a pin has no such element.
func (r *replicator) applyStreams(p *peer, key directory.Key, subscription uint64, present bool) {
	if present {
		r.count(p, subscribersElement(key), +1)
	}
	r.dir.SetRemoteStreams(key, p.node, subscription, present)
	if !present {
		r.count(p, subscribersElement(key), -1)
	}
}
