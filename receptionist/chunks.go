package receptionist

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/ddata"
	"github.com/troupe-go/troupe/internal/receptionist/directory"
)

// A node stores its registrations in chunks: sets in the distributed data that only this node
// writes, each with at most maxChunk elements. A change then costs every node constant time. The
// slot of a removed registration is reused, whereas a separate key for each topic would stay in the
// distributed data for ever.
const (
	chunkPrefix = "node/"
	maxChunk    = 64
)

// The kinds of elements that a node stores in its replicated sets (chunks). Unknown kinds are
// ignored.
const (
	kindPresence    = "presence"    // the node runs the receptionist
	kindActor       = "actor"       // an actor of a service, with path and id
	kindSubscribers = "subscribers" // the node has subscribers of a topic or a group
	kindStreams     = "streams"     // the node has streams of a topic, with their number as the id
	kindCounts      = "counts"      // every node has it, or release 0.11 would assume that it counts no publications
	kindProxy       = "proxy"       // the node has a proxy for an entity type or a singleton
)

func chunkName(zone string, node directory.Node, number int) string {
	return fmt.Sprintf("%s%s/%x/%d/%s", chunkPrefix, zone, node.UID, number, node.Addr)
}

func parseChunkName(name string) (zone string, node directory.Node, ok bool) {
	parts := strings.SplitN(strings.TrimPrefix(name, chunkPrefix), "/", 4)
	if len(parts) < 4 {
		return "", node, false
	}
	uid, err := strconv.ParseUint(parts[1], 16, 64)
	return parts[0], directory.Node{Addr: parts[3], UID: uid}, err == nil
}

func presenceElement() string           { return directory.Quote(kindPresence, "", "") }
func countsElement() string             { return directory.Quote(kindCounts, "", "") }
func proxyElement(family string) string { return directory.Quote(kindProxy, family, "") }

func subscribersElement(key directory.Key) string {
	return directory.Quote(kindSubscribers, "", "") + " " + key.Encode()
}

func streamsElement(key directory.Key, subscription uint64) string {
	return directory.Quote(kindStreams, "", strconv.FormatUint(subscription, 10)) + " " + key.Encode()
}

func actorElement(key directory.Key, at actor.Location) string {
	return directory.Quote(kindActor, at.Path, strconv.FormatUint(at.ID, 10)) + " " + key.Encode()
}

// ownChunks assigns this node's encoded registrations (elements) to its bounded, replicated sets
// (chunks), and tracks the changes that haven't been written yet.
type ownChunks struct {
	zone string
	self directory.Node
	// next is the number that will name the next new chunk (replicated set of registrations).
	next int
	// places maps each encoded registration to its reference count and to the replicated set that
	// holds it.
	places map[string]*placement
	// shared holds the encoded form of each local registration. It is kept for the removal, because
	// a stopped actor may no longer have a location to encode.
	shared map[localEntry]string
	// spare lists the replicated sets that hold fewer than maxChunk registrations, and so can
	// accept more.
	spare []*chunk
	// dirty lists the sets of registrations whose changes haven't been written to the distributed
	// data yet.
	dirty  []*chunk
	byName map[string]*chunk
}

type localEntry struct {
	key *directory.Key
	ref actor.PID
}

// placement records which chunk holds an encoded registration, with a reference count. Different
// refs can have the same location, and therefore the same encoding.
type placement struct {
	chunk *chunk
	count int
}

type chunk struct {
	name string
	size int
	// pending holds the encoded registrations that have yet to be added to this replicated set
	// (true) or removed from it (false).
	pending map[string]bool
}

func newOwnChunks(zone string, self directory.Node) ownChunks {
	return ownChunks{zone: zone, self: self, places: map[string]*placement{}, shared: map[localEntry]string{}, byName: map[string]*chunk{}}
}

func (o *ownChunks) add(element string) {
	p := o.places[element]
	if p == nil {
		p = &placement{chunk: o.place(element)}
		o.places[element] = p
	}
	p.count++
}

func (o *ownChunks) place(element string) *chunk {
	if len(o.spare) == 0 {
		c := &chunk{name: chunkName(o.zone, o.self, o.next)}
		o.next, o.spare, o.byName[c.name] = o.next+1, append(o.spare, c), c
	}
	c := o.spare[len(o.spare)-1]
	c.size++
	if c.size == maxChunk {
		o.spare = o.spare[:len(o.spare)-1]
	}
	o.note(c, element, true)
	return c
}

func (o *ownChunks) remove(element string) {
	p := o.places[element]
	p.count--
	if p.count > 0 {
		return
	}
	delete(o.places, element)
	if p.chunk.size == maxChunk {
		o.spare = append(o.spare, p.chunk)
	}
	p.chunk.size--
	o.note(p.chunk, element, false)
}

// note records that element must be added to c, or removed if add is false. Additions and removals
// of an element alternate, so a second pending change cancels the first.
func (o *ownChunks) note(c *chunk, element string, add bool) {
	if c.pending == nil {
		c.pending, o.dirty = map[string]bool{}, append(o.dirty, c)
	}
	if _, opposite := c.pending[element]; opposite {
		delete(c.pending, element)
		return
	}
	c.pending[element] = add
}

// rewrite schedules all of this node's registrations to be written to the distributed data again.
// No other change may be pending, or be made before they are written, because two changes of one
// registration cancel out.
func (o *ownChunks) rewrite() {
	for _, element := range slices.Sorted(maps.Keys(o.places)) {
		o.note(o.places[element].chunk, element, true)
	}
}

// evacuate moves this node's registrations from the named chunk (one of the replicated sets that
// store them) to other chunks. It is needed when another node has deleted that chunk because it
// never learned that this node is a member.
func (o *ownChunks) evacuate(name string) {
	deleted := o.byName[name]
	if deleted == nil {
		return
	}
	delete(o.byName, name)
	o.spare = slices.DeleteFunc(o.spare, func(c *chunk) bool { return c == deleted })
	clear(deleted.pending)
	for _, element := range slices.Sorted(maps.Keys(o.places)) {
		if p := o.places[element]; p.chunk == deleted {
			p.chunk = o.place(element)
		}
	}
}

// share records c, a local registration or deregistration, so that writeChunks replicates it to the
// other nodes.
func (r *replicator) share(ctx *actor.Context, c directory.Change) {
	entry := localEntry{c.Key, c.Ref}
	if !c.Add {
		if element, ok := r.own.shared[entry]; ok {
			delete(r.own.shared, entry)
			r.own.remove(element)
			r.withdraw(ctx, element)
		}
		return
	}
	if size := len(c.Key.Name) + len(c.Key.Group); size > directory.KeyMax {
		if c.Subscription == 0 { // a stream is also a subscriber, and is logged as that
			r.logUnshared(ctx, c.Key.Text(), fmt.Errorf("the name has %d bytes, so only this node knows the entry; choose one of at most %d", size, directory.KeyMax))
		}
		return
	}
	element := ""
	if c.Subscription != 0 {
		element = streamsElement(*c.Key, c.Subscription)
	} else if c.Ref.IsZero() {
		element = subscribersElement(*c.Key)
	} else if at := c.Ref.Location(); at.Addr == r.self.Addr {
		element = actorElement(*c.Key, at)
	} else {
		return // a virtual ref that only this process can use
	}
	r.own.shared[entry] = element
	r.own.add(element)
}

func (r *replicator) writeChunks(ctx *actor.Context) {
	for len(r.own.dirty) > 0 {
		c := r.own.dirty[0]
		changes := c.pending
		r.own.dirty, c.pending = r.own.dirty[1:], nil
		if len(changes) == 0 {
			continue
		}
		err := update(r.data, c.name, func(s elements) elements { return apply(s, changes) })
		if errors.Is(err, ddata.ErrDeleted) {
			r.own.evacuate(c.name)
			continue
		}
		r.logUnshared(ctx, c.name, err)
	}
}
