package directory

import (
	"context"
	"slices"
	"strings"

	"github.com/troupe-go/troupe/actor"
)

// Found is the result of a look-up: the actors that are registered under a key.
type Found struct {
	// Refs are the reachable actors in this node's zone or, if there are none, those in the other
	// zones.
	Refs        []actor.PID
	Unreachable []actor.PID
	// Zones lists the reachable actors by zone. It is nil in a cluster without zones.
	Zones []Zone
}

// Zone lists the actors that a look-up has found in one zone.
type Zone struct {
	Name string
	Refs []actor.PID
}

// Counted holds the number of a topic's subscribers on this node, and the number of reachable nodes
// with subscribers.
type Counted struct{ Subscribers, Nodes int }

// snapshot holds the actors under a key at one moment. It is taken with Directory.mu held, and
// converted to a [Found] after the lock is released.
type snapshot struct {
	members     Members
	refs        []Zone // reachable actors; the slices are shared and read-only
	unreachable [][]actor.PID
	durable     []Durable
}

func (s snapshot) empty() bool { return len(s.refs)+len(s.unreachable)+len(s.durable) == 0 }

func (d *Directory) snapshot(key Key) snapshot {
	s := snapshot{members: d.replication.members}
	for e := range d.matching(key) {
		if e.local.size > 0 {
			s.refs = append(s.refs, Zone{s.members.zone(), e.local.all()})
		}
	}
	for e := range d.matching(key) {
		for _, r := range e.remote {
			if member, known := s.members.Nodes[r.node.UID]; member.Reachable {
				s.refs = append(s.refs, Zone{member.Zone, r.refs.all()})
			} else if known {
				s.unreachable = append(s.unreachable, r.refs.all())
			}
		}
	}
	s.durable = d.durablesOf(key)
	return s
}

// durablesOf returns the entities and singletons under a key in the zones that can be reached, each
// once.
func (d *Directory) durablesOf(key Key) (all []Durable) {
	entries := 0
	for e := range d.matching(key) {
		entries += min(len(e.durable), 1)
		for _, in := range e.durable {
			if slices.Contains(d.replication.members.Zones, in.zone) {
				for _, path := range in.paths.all() {
					all = append(all, Durable{in.zone, path})
				}
			}
		}
	}
	if entries > 1 {
		return distinct(all)
	}
	return all
}

// distinct removes repetitions in place, and keeps the order.
func distinct[T comparable](all []T) []T {
	seen := make(map[T]bool, len(all))
	return slices.DeleteFunc(all, func(e T) bool {
		repeated := seen[e]
		seen[e] = true
		return repeated
	})
}

// byZone returns the reachable actors in s, grouped by zone, and the unreachable ones. The caller
// must not hold d.mu.
func (d *Directory) byZone(s snapshot) (zones []Zone, unreachable []actor.PID) {
	refs := map[string][]actor.PID{}
	for _, z := range s.refs {
		refs[z.Name] = append(refs[z.Name], z.Refs...)
	}
	for _, part := range s.unreachable {
		unreachable = append(unreachable, part...)
	}
	for _, r := range s.durable {
		if ref, ok := d.resolve(r); ok {
			refs[r.Zone] = append(refs[r.Zone], ref)
		} else {
			unreachable = append(unreachable, ref)
		}
	}
	for _, name := range s.members.Zones {
		if len(refs[name]) > 0 {
			zones = append(zones, Zone{name, refs[name]})
		}
	}
	return zones, unreachable
}

func refsOf(zones []Zone) (refs []actor.PID) {
	for _, z := range zones {
		refs = append(refs, z.Refs...)
	}
	return refs
}

func (d *Directory) found(s snapshot) (f Found) {
	zones, unreachable := d.byZone(s)
	f.Unreachable = unreachable
	if s.members.Zoned {
		f.Zones = zones
	}
	if len(zones) > 0 && zones[0].Name == s.members.zone() {
		zones = zones[:1]
	}
	if len(zones) == 1 && f.Zones == nil {
		f.Refs = zones[0].Refs // already a copy
	} else {
		f.Refs = refsOf(zones)
	}
	return f
}

// Lookup returns the actors that are known under a key now.
func (d *Directory) Lookup(key Key) Found {
	d.mu.Lock()
	s := d.snapshot(key)
	d.mu.Unlock()
	return d.found(s)
}

// Find is like [Directory.Lookup], but first lets the receptionist remove the actors that are known
// to have stopped. If it finds nothing on a node that has just joined, it waits for the
// registrations of other nodes.
func (d *Directory) Find(ctx context.Context, key Key) (Found, error) {
	d.reportUnreplicated(key)
	return settled(ctx, d, func() (Found, bool) {
		f := d.Lookup(key)
		return f, len(f.Refs)+len(f.Unreachable) > 0
	})
}

// Count counts the subscribers of topic. Entities and singletons count as subscribers on this node.
// Like [Directory.Find], it may wait for the registrations of other nodes.
func (d *Directory) Count(ctx context.Context, topic Key) (Counted, error) {
	return settled(ctx, d, func() (Counted, bool) {
		c := d.count(topic)
		return c, c.Nodes > 0
	})
}

// CountTopics returns the number of topics with subscribers on any node. Like [Directory.Find], it
// may wait for the registrations of other nodes.
func (d *Directory) CountTopics(ctx context.Context) (int, error) {
	return settled(ctx, d, func() (int, bool) {
		n := d.countTopics()
		return n, n > 0
	})
}

// settle waits until the receptionist has handled its pending messages.
func (d *Directory) settle(ctx context.Context) error {
	_, err := actor.AskAs[barrier](ctx, *d.receptionist.Load(), any(barrier{}))
	return err
}

// settled calls read once the receptionist has handled its pending messages, so that stopped actors
// have been removed. If read finds nothing and the registrations of other nodes haven't arrived
// yet, settled waits for them and calls read again.
func settled[T any](ctx context.Context, d *Directory, read func() (result T, found bool)) (result T, err error) {
	if err = d.settle(ctx); err != nil {
		return result, err
	}
	// Check before reading. Otherwise the registrations could arrive between the two steps, and a
	// stale empty result would be taken as final.
	starting := d.starting()
	result, found := read()
	if found || !starting {
		return result, nil
	}
	if err = d.awaitSynchronized(ctx); err != nil {
		return result, err
	}
	result, _ = read()
	return result, nil
}

func (d *Directory) count(topic Key) (c Counted) {
	d.mu.Lock()
	defer d.mu.Unlock()
	nodes := map[uint64]bool{}
	for _, key := range slices.AppendSeq([]Key{topic}, d.groupsOf(topic)) {
		c.Subscribers += len(d.durablesOf(key))
		for e := range d.matching(key) {
			c.Subscribers += e.local.size
			for _, r := range e.remote {
				if d.replication.members.Nodes[r.node.UID].Reachable {
					nodes[r.node.UID] = true
				}
			}
		}
	}
	c.Nodes = len(nodes) + min(c.Subscribers, 1)
	return c
}

func (d *Directory) countTopics() (n int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for at := range d.entries { //det:ok it counts
		if at.Kind == Topic && d.groups[at.Name] == nil {
			n += d.countTypes(at.Name)
		}
	}
	for name := range d.groups { //det:ok it counts
		n += d.countTypes(name)
	}
	return n
}

func (d *Directory) countTypes(name string) int {
	topic, types := Key{Address: Address{Kind: Topic, Name: name}}, make([]Type, 0, 2)
	add := func(at Address) {
		for _, e := range d.entries[at] {
			if e.hasActors() && !slices.ContainsFunc(types, func(t Type) bool { return d.types.matches(t, e.key.Type) }) {
				types = append(types, e.key.Type)
			}
		}
	}
	add(topic.Address)
	for group := range d.groupsOf(topic) {
		add(group.Address)
	}
	return len(types)
}

// Listed holds the actors under one key. Key is the key's [Key.Text] without the kind.
type Listed struct {
	Key  string
	Refs []actor.PID
}

// List returns a page of the keys of one kind that have actors: at most limit keys that sort after
// the key after, in order. It doesn't start a receptionist, and blocks like [actor.Ask].
func List(ctx context.Context, sys *actor.System, kind Kind, after string, limit int) (page []Listed, err error) {
	d, err := Of(sys)
	if err != nil || !d.IsOpen() {
		return nil, err
	}
	if err := d.settle(ctx); err != nil {
		return nil, err
	}
	for _, text := range d.Keys() {
		if key, ok := strings.CutPrefix(text, string(kind)+" "); ok && key > after && len(page) < limit {
			page = append(page, Listed{key, d.everywhere(ParseText(text))})
		}
	}
	return page, nil
}

// Keys returns all keys that have actors, sorted and in the form of [Key.Text].
func (d *Directory) Keys() (texts []string) {
	var keys []*Key
	d.mu.Lock()
	for _, entries := range d.entries { //det:ok sorted below
		for _, e := range entries {
			if e.hasActors() {
				keys = append(keys, &e.key)
			}
		}
	}
	d.mu.Unlock()
	for _, key := range keys {
		texts = append(texts, key.Text())
	}
	slices.Sort(texts)
	return slices.Compact(texts)
}

// everywhere returns the reachable actors under key in all zones. For a topic or group, the
// subscribers on each other node are represented by the one actor that relays publications to them.
func (d *Directory) everywhere(key Key) []actor.PID {
	d.mu.Lock()
	s := d.snapshot(key)
	d.mu.Unlock()
	zones, _ := d.byZone(s)
	return refsOf(zones)
}
