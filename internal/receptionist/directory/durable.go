package directory

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/troupe-go/troupe/actor"
)

// Durable identifies an entity or a singleton in the directory. Such a recipient belongs to no
// node, so its registrations outlive the node that made them, and last until they are deregistered.
// Each zone has its own instance.
type Durable struct {
	Zone string
	// Path is the ref path of the entity or singleton. It is valid on every node of the zone that
	// has a proxy for it.
	Path string
}

// The path prefixes of refs to entities and singletons. entityRoot and singletonRoot are part of
// the wire format.
const (
	entityRoot        = "/sharding/"
	singletonRoot     = "/system/singleton-"
	zoneEntityRoot    = "/sharding-in/"
	zoneSingletonRoot = "/singleton-proxy/"
)

// KeyMax is the maximum combined length, in bytes, of the name and group of a key that is
// replicated to other nodes.
const KeyMax = 4096

// durableRefs holds the entities and singletons of one zone that are registered under a key.
type durableRefs struct {
	zone  string
	paths set[string]
}

// proxies records which nodes can forward messages to the registered entities and singletons. It
// does so per family, which is one singleton or one entity type; see [Durable.Family].
type proxies struct {
	// families holds the paths of this zone's entities and singletons that are registered under a
	// service or topic, grouped by entity type or singleton.
	families map[string]*set[string]
	// uses maps the path of an entity or singleton to the number of services and topics under which
	// it is registered.
	uses       map[string]int
	singletons map[string]actor.PID // singleton refs that the program has registered, by path
	nodes      map[string][]Node    // sorted nodes with a proxy, by singleton or entity type
}

// Family identifies the proxy that is needed to reach r. For a singleton it returns the path, and
// for an entity the path prefix that all entities of its type share.
func (r Durable) Family() string {
	if strings.HasPrefix(r.Path, entityRoot) {
		return r.Path[:strings.LastIndexByte(r.Path, '/')+1]
	}
	return r.Path
}

// declared returns the kind and the name of the clusteraccess.Declaration of r's entity type or singleton.
func (r Durable) declared() (kind, name string) {
	if rest, ok := strings.CutPrefix(r.Path, entityRoot); ok {
		name, _, _ = strings.Cut(rest, "/")
		return "sharding", name
	}
	return "singleton", strings.TrimPrefix(r.Path, singletonRoot)
}

func isSingletonName(name string) bool { return strings.HasPrefix(name, "singleton-") }

// durableAt returns the entity or singleton that the location at refers to, or false if it refers
// to neither within this cluster.
func (d *Directory) durableAt(at actor.Location) (Durable, bool) {
	if rest, ok := strings.CutPrefix(at.Path, zoneEntityRoot); ok {
		zone, entity, _ := strings.Cut(rest, "/")
		return Durable{zone, entityRoot + entity}, true
	}
	if rest, ok := strings.CutPrefix(at.Path, zoneSingletonRoot); ok {
		zone, name, _ := strings.Cut(rest, "/")
		return Durable{zone, singletonRoot + name}, true
	}
	name, singleton := strings.CutPrefix(at.Path, singletonRoot)
	if !strings.HasPrefix(at.Path, entityRoot) && (!singleton || strings.Contains(name, "/")) {
		return Durable{}, false
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	members := d.replication.members
	if member, ok := members.Nodes[at.UID]; ok {
		return Durable{member.Zone, at.Path}, true
	}
	foreign := at.Addr != "" && at.Addr != d.sys.Addr() // the ref belongs to a process outside the cluster
	return Durable{members.zone(), at.Path}, !foreign
}

func (d *Directory) updateDurable(key Key, r Durable, ref actor.PID, add bool) error {
	if size := len(key.Name) + len(key.Group); add && size > KeyMax {
		return fmt.Errorf("the name has %d bytes; for an entity or a singleton, choose one of at most %d", size, KeyMax)
	}
	d.mu.Lock()
	defer d.unlock()
	d.startup.deferRemoval(key, r, !add)
	if !add {
		d.removeMatchingDurable(key, r)
		return nil
	}
	if _, isActor := d.sys.Info(ref); isActor {
		d.proxies.singletons[r.Path] = ref
	}
	key.Type = key.Type.portable()
	d.recordDurable(key, r, true) // even if already registered, so that it wins over a concurrent removal
	d.addDurable(key, r)
	return nil
}

func (d *Directory) removeMatchingDurable(key Key, r Durable) {
	for e := range d.matching(key) {
		if d.removeDurable(e, r) {
			d.recordDurable(e.key, r, false)
		}
	}
}

// SetDurable applies another node's registration of the entity or singleton r under key, or its
// deregistration if present is false. It does nothing if this node has its own change to that
// registration that isn't replicated yet.
func (d *Directory) SetDurable(key Key, r Durable, present bool) {
	d.mu.Lock()
	defer d.unlock()
	switch e := d.find(key); {
	case d.replication.unshared[durableEntry{key, r}]:
	case present:
		d.addDurable(key, r)
	case e != nil:
		d.removeDurable(e, r)
	}
}

func (e *entry) durableIn(zone string) (at int, ok bool) {
	return slices.BinarySearchFunc(e.durable, zone, func(r *durableRefs, zone string) int { return cmp.Compare(r.zone, zone) })
}

func (d *Directory) addDurable(key Key, r Durable) {
	e := d.ensure(key)
	at, ok := e.durableIn(r.Zone)
	if !ok {
		e.durable = slices.Insert(e.durable, at, &durableRefs{zone: r.Zone})
	}
	if !e.durable[at].paths.add(r.Path) {
		return
	}
	if r.Zone == d.replication.members.zone() {
		d.proxies.uses[r.Path]++
		addTo(d.proxies.families, r.Family(), r.Path)
	}
	d.changed(e)
}

func (d *Directory) removeDurable(e *entry, r Durable) bool {
	at, ok := e.durableIn(r.Zone)
	if !ok || !e.durable[at].paths.remove(r.Path) {
		return false
	}
	if e.durable[at].paths.size == 0 {
		e.durable = slices.Delete(e.durable, at, at+1)
	}
	if r.Zone == d.replication.members.zone() {
		d.proxies.uses[r.Path]--
		if d.proxies.uses[r.Path] <= 0 {
			delete(d.proxies.uses, r.Path)
			removeFrom(d.proxies.families, r.Family(), r.Path)
		}
	}
	d.changed(e)
	return true
}

// LocalProxies returns the singletons and entity types that have registrations and for which this
// node has a proxy, as sorted results of [Durable.Family].
func (d *Directory) LocalProxies() (families []string) {
	var samples []Durable
	d.mu.Lock()
	for _, family := range slices.Sorted(maps.Keys(d.proxies.families)) {
		samples = append(samples, Durable{Path: d.proxies.families[family].pick(d.random)})
	}
	d.mu.Unlock()
	for _, r := range samples {
		if _, ok := d.localProxy(r.Path); ok {
			families = append(families, r.Family())
		}
	}
	return families
}

// SetProxy records whether node has a proxy for family, which names a singleton or an entity type;
// see [Durable.Family].
func (d *Directory) SetProxy(family string, node Node, present bool) {
	d.mu.Lock()
	defer d.unlock()
	nodes := d.proxies.nodes[family]
	switch at, known := slices.BinarySearchFunc(nodes, node, Node.Compare); {
	case present && !known:
		d.proxies.nodes[family] = slices.Insert(nodes, at, node)
	case !present && known && len(nodes) == 1:
		delete(d.proxies.nodes, family)
	case !present && known:
		d.proxies.nodes[family] = slices.Delete(nodes, at, at+1)
	}
	d.reachabilityChanged()
}

// forwarder returns the node through which nodes without a proxy send messages to r, or false if
// none is reachable. All nodes with the same view choose the same node every time, so that each
// sender's messages stay in order.
func (d *Directory) forwarder(r Durable) (Node, bool) {
	for _, node := range d.proxies.nodes[r.Family()] {
		if member := d.replication.members.Nodes[node.UID]; member.Reachable && member.Zone == r.Zone {
			return node, true
		}
	}
	return Node{}, false
}

// localProxy returns the local ref of the entity or singleton at path. ok reports whether this node
// has a proxy for it. The caller must not hold d.mu.
func (d *Directory) localProxy(path string) (ref actor.PID, ok bool) {
	if strings.HasPrefix(path, entityRoot) {
		ref = d.sys.RefOf(actor.Location{System: d.sys.Name(), Path: path})
		// If the entity type is unknown here, RefOf returns a watchable path ref.
		return ref, !ref.IsWatchable()
	}
	d.mu.Lock()
	ref = d.proxies.singletons[path]
	d.mu.Unlock()
	if _, _, ok = ref.Pending(); !ok {
		ref = d.sys.RefAt("", path)
		_, _, ok = ref.Pending()
	}
	return ref, ok
}

// resolve returns a ref for sending to the entity or singleton r. If no reachable node has a proxy
// for r, ok is false, and the ref serves only to identify r. The caller must not hold d.mu.
func (d *Directory) resolve(r Durable) (ref actor.PID, ok bool) {
	d.mu.Lock()
	own := r.Zone == d.replication.members.zone()
	node, found := d.forwarder(r)
	d.mu.Unlock()
	if own {
		if ref, ok = d.localProxy(r.Path); ok {
			return ref, true
		}
	}
	switch {
	case found && node.UID != d.sys.UID():
		return d.sys.RefOf(actor.Location{System: d.sys.Name(), Addr: node.Addr, UID: node.UID, Path: r.Path}), true
	case own:
		return ref, false
	}
	path := zoneEntityRoot + r.Zone + "/" + strings.TrimPrefix(r.Path, entityRoot)
	if name, singleton := strings.CutPrefix(r.Path, singletonRoot); singleton {
		path = zoneSingletonRoot + r.Zone + "/" + name
	}
	return d.sys.RefOf(actor.Location{System: d.sys.Name(), Path: path}), false
}
