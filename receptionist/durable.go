package receptionist

import (
	"fmt"
	"hash/crc32"
	"iter"
	"maps"
	"slices"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/receptionist/directory"
)

// Registrations of entities and singletons belong to no node. They are hashed to a fixed number of
// buckets: sets in the distributed data that any node may write. All nodes choose the same bucket
// for a registration, so it exists only once, however many nodes have added it.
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
	}
	for _, name := range slices.Sorted(maps.Keys(byBucket)) {
		r.logUnshared(ctx, name, update(r.data, name, func(s elements) elements { return apply(s, byBucket[name]) }))
		r.readBucket(name, byBucket[name])
	}
}

// readBucket reads the named set of entity and singleton registrations, and applies its changes to
// the directory. written holds the changes that this node has just made to that set.
func (r *replicator) readBucket(name string, written map[string]bool) {
	value, err := read[elements](r.data, name)
	if err != nil {
		return
	}
	for element, present := range bucketChanges(r.buckets[name], value, written) {
		r.applyDurable(element, present)
	}
	r.buckets[name] = value
}

// bucketChanges yields the updates that bring the directory in line with a bucket, a replicated set
// of registrations. before and now are the bucket's previous and current values. It yields each
// differing element, and whether the current value contains it. The directory reflects the previous
// value plus this node's changes in written, which another node may have undone.
func bucketChanges(before, now elements, written map[string]bool) iter.Seq2[string, bool] {
	return func(yield func(string, bool) bool) {
		for element, added := range now.Since(before) {
			if _, own := written[element]; !own && !yield(element, added) {
				return
			}
		}
		for _, element := range slices.Sorted(maps.Keys(written)) {
			if present := now.Has(element); present != written[element] && !yield(element, present) {
				return
			}
		}
	}
}

func (r *replicator) applyDurable(element string, present bool) {
	var ref directory.Durable
	encoded, _ := directory.Unquote(element, &ref.Zone, &ref.Path)
	if key, ok := directory.Decode(encoded); ok && ref.Path != "" {
		r.dir.SetDurable(key, ref, present)
	}
}

// announceProxies tells the other nodes for which registered entities and singletons this node has a
// proxy, so that nodes without one can send through this node.
func (r *replicator) announceProxies() {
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
}
