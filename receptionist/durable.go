package receptionist

import (
	"fmt"
	"hash/crc32"
	"maps"
	"slices"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/directory"
)

// The entries of entities and singletons belong to no node. They are spread over a fixed number of
// buckets, keys of the distributed data that every node writes. All nodes put an entry in the same
// bucket, so it exists once however many have added it.
const (
	bucketPrefix = "durable/"
	bucketCount  = 256
)

func durableElement(key directory.Key, ref directory.Durable) string {
	return directory.Quote(ref.Zone, ref.Path) + " " + key.Encode()
}

func bucketOf(element string) string {
	return fmt.Sprintf("%s%02x", bucketPrefix, crc32.ChecksumIEEE([]byte(element))%bucketCount)
}

func (r *replicator) writeBuckets(ctx *actor.Context, changes []directory.Change) {
	byBucket := map[string]map[string]bool{}
	for _, c := range changes {
		element := durableElement(*c.Key, c.Durable)
		name := bucketOf(element)
		if byBucket[name] == nil {
			byBucket[name] = map[string]bool{}
		}
		byBucket[name][element] = c.Add
		r.setKnown(name, element, c.Add)
	}
	for _, name := range slices.Sorted(maps.Keys(byBucket)) {
		r.logUnshared(ctx, name, update(r.data, name, func(s elements) elements { return apply(s, byBucket[name]) }))
		r.changed[name] = true
	}
}

func (r *replicator) setKnown(bucket, element string, present bool) {
	switch known := r.buckets[bucket]; {
	case present && known == nil:
		r.buckets[bucket] = map[string]bool{element: true}
	case present:
		known[element] = true
	default:
		if delete(known, element); len(known) == 0 {
			delete(r.buckets, bucket)
		}
	}
}

func (r *replicator) readBucket(ctx *actor.Context, name string) {
	value, err := read[elements](r.data, name)
	if err != nil {
		return
	}
	removed := maps.Clone(r.buckets[name])
	for element := range value.All() {
		if !removed[element] {
			r.applyDurable(ctx, name, element, true)
		}
		delete(removed, element)
	}
	for _, element := range slices.Sorted(maps.Keys(removed)) {
		r.applyDurable(ctx, name, element, false)
	}
}

func (r *replicator) applyDurable(ctx *actor.Context, bucket, element string, present bool) {
	r.setKnown(bucket, element, present)
	var ref directory.Durable
	encoded, _ := directory.Unquote(element, &ref.Zone, &ref.Path)
	if key, ok := directory.Decode(encoded); ok && ref.Path != "" {
		r.dir.SetDurable(key, ref, present)
		r.mirrorSoon(ctx, key)
	}
}

// announceProxies tells the other nodes for which registered entities and singletons this node has a
// proxy, so that nodes without one can send through this node.
func (r *replicator) announceProxies(ctx *actor.Context) {
	before, now := r.proxies, r.dir.LocalProxies()
	if slices.Equal(before, now) {
		return
	}
	for _, family := range now {
		if !slices.Contains(before, family) {
			r.own.add(proxyElement(family))
			r.dir.SetProxy(family, r.self, true)
		}
	}
	for _, family := range before {
		if !slices.Contains(now, family) {
			r.own.remove(proxyElement(family))
			r.dir.SetProxy(family, r.self, false)
		}
	}
	r.proxies = now
	r.mirrorAll(ctx)
}
