package core

import (
	"cmp"
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/ddata/internal/crdt"
	"github.com/troupe-go/troupe/ddata/internal/treap"
)

// Config configures a core. All fields are required.
type Config struct {
	// Self is this node.
	Self membership.Node
	// GossipEvery is the time between two comparisons with another node.
	GossipEvery time.Duration
	// ResendEvery is how often a pending read or write repeats its requests.
	ResendEvery time.Duration
	// DeletedFor is how long a deleted key is remembered, so that no node brings it back.
	DeletedFor time.Duration
	// PruneAfter is how long a node must have been gone before its traces are removed.
	PruneAfter time.Duration
	// Durable reports whether a key is kept in a store; nil: none is.
	Durable func(key string) bool
	// Expire limits keys with registers. Of several for a key, the first applies.
	Expire []Expiry
	// KeyBytes and AllBytes are the sizes of a key, and of all keys together, from which on
	// they are reported as large.
	KeyBytes, AllBytes int
	// SameType reports whether two different names mean one type; nil: they never do.
	SameType func(a, b string) bool
	// Random chooses the nodes to gossip with.
	Random *rand.Rand
}

// Core is the replicator of one node. Its methods return an [Output] for the caller to
// carry out.
type Core struct {
	cfg     Config
	up      bool              // this node is up
	peers   []membership.Node // the other nodes that are up, sorted
	leaving []membership.Node // the peers that are about to leave, and perhaps this node
	weak    []membership.Node // those that aren't up yet, as far as this node knows
	members []membership.Node // these and this node, those that aren't up yet, and those of other zones, sorted
	entries treap.Map[*entry]
	deltas  deltaBuffer  // deltas not sent to the others yet
	ops     []*operation // by ascending number
	unsent  []*operation // those that Flush will ask other nodes about
	// requests are what other nodes were asked, by ascending number.
	requests []*request
	last     uint64            // the last number of an operation or a request
	part     uint32            // the part of the keys that was compared last
	gossip   time.Time         // when the next comparison is due
	source   membership.Node   // the node from which a new node copies the data
	pulled   bool              // all data has been copied
	newPeers []membership.Node // peers that were as new as this node when it asked them
	after    string            // the last key copied so far
	asked    time.Time         // when the current page was requested

	retired   crdt.RetiredSets // the retired replicas to which values refer
	scan      replicaScan
	round     *pruneRound // nil: none
	promised  uint64      // the set of the last pruning round that this node has answered
	crossZone crossZone
	store     storeState
	limits    []*expiryState
	sizes     sizes
}

// New returns the core of a node without data.
func New(cfg Config) *Core {
	c := &Core{cfg: cfg, store: storeState{records: map[string]stored{}}}
	for _, e := range cfg.Expire {
		c.limits = append(c.limits, &expiryState{Expiry: e})
	}
	return c
}

// Output is what the caller of a method must do.
type Output struct {
	Sends []Send
	// Done are the reads and writes that have ended.
	Done []Result
	// Changed are the keys whose values have changed.
	Changed []string
	// Problems are messages that could not be merged.
	Problems []error
	// Large says that there is a lot of data, or a large key.
	Large []Large
}

// Send is a message to another node.
type Send struct {
	To  membership.Node
	Msg Message
}

// Result is the end of a read or a write.
type Result struct {
	Op  uint64
	Err error // nil: it has reached its level
	// Item is what a read has found, without a key if nothing. This node's own value may be
	// newer: then too few nodes have it to return it.
	Item Item
}

func (o *Output) send(to membership.Node, msg Message) { o.Sends = append(o.Sends, Send{to, msg}) }

// Errors of reads and writes.
var (
	// ErrTooFewNodes: there are fewer nodes than the level requires. A write has still
	// changed this node's data, and will spread.
	ErrTooFewNodes = errors.New("there are too few nodes")
	// ErrNotEnough: too few nodes had answered at the deadline. A write has still changed
	// this node's data, and will spread.
	ErrNotEnough = errors.New("not enough nodes have answered")
	// ErrDeleted: the key was deleted, and can't be used again for [Config.DeletedFor].
	ErrDeleted = errors.New("the key was deleted")
)

// Members are the nodes that have the data. All but Zones belong to the zone of this node.
type Members struct {
	// Up says that this node is up.
	Up bool
	// Peers are the other nodes that are up, until they are removed.
	Peers []membership.Node
	// Leaving are the Peers that are about to leave, and perhaps this node.
	Leaving []membership.Node
	// Weak are nodes that are weakly up. They get changes, but don't count for a [Level].
	Weak []membership.Node
	// Joining are all others. They get changes, too: they may be up already, and have copied the
	// data, before this node hears of it.
	Joining []membership.Node
	// Zones are the other zones.
	Zones []Zone
	// Gateways are the nodes that exchange data with them, oldest first.
	Gateways []membership.Node
	// ZonesUnknown says that there are other zones, but that this node hasn't heard of any yet.
	ZonesUnknown bool
}

// SetMembers sets the members.
func (c *Core) SetMembers(now time.Time, m Members) (out Output) {
	c.up, c.peers, c.leaving, c.weak = m.Up, slices.Clone(m.Peers), slices.Clone(m.Leaving), slices.Concat(m.Weak, m.Joining)
	slices.SortFunc(c.peers, membership.Node.Compare)
	exports := c.crossZone.exports
	c.crossZone = crossZoneOf(m)
	c.crossZone.exports = exports
	c.members = slices.Concat(m.Peers, m.Weak, m.Joining, []membership.Node{c.cfg.Self}, c.crossZone.nodes)
	slices.SortFunc(c.members, membership.Node.Compare)
	c.round = nil
	if !slices.Contains(c.peers, c.source) {
		c.source = membership.Node{}
	}
	if c.up && len(c.peers) == 0 {
		c.pulled = true // no other node could have data
	}
	c.pull(now, &out)
	c.checkAll(now, &out)
	return out
}

// Ready reports whether this node has received all data that existed when it joined.
func (c *Core) Ready() bool { return c.pulled }

// Get returns this node's value of a key. own counts the changes made on this node. Pass it
// to Change, which then makes a change based on this value only if there was no other in
// between.
func (c *Core) Get(key string) (item Item, own uint64, ok bool) {
	e, ok := c.entries.Get(key)
	if !ok {
		return Item{}, 0, false
	}
	return e.Item, e.own, true
}

// Has reports whether a key has a value.
func (c *Core) Has(key string) bool {
	e, ok := c.entries.Get(key)
	return ok && e.Value != nil
}

// Keys returns the keys that begin with a prefix and aren't deleted, sorted.
func (c *Core) Keys(prefix string) (keys []string) {
	for key, e := range c.entries.From(prefix) {
		if len(key) < len(prefix) || key[:len(prefix)] != prefix {
			break
		}
		if e.Value != nil {
			keys = append(keys, key)
		}
	}
	return keys
}

// Change merges a delta made on this node into its key. Flush sends it to the others. ok is
// false if another change was made on this node since own was read; then Change does
// nothing. The operation ends when as many nodes have the change as the level requires.
func (c *Core) Change(now, deadline time.Time, delta Item, own uint64, level Level) (op uint64, ok bool, out Output, err error) {
	if e, known := c.entries.Get(delta.Key); known && e.own != own || !known && own != 0 {
		return 0, false, out, nil
	} else if known && e.Value == nil && delta.Value != nil {
		return 0, true, out, ErrDeleted
	}
	if err := c.merge(now, delta, true, &out); err != nil {
		return 0, true, out, err
	}
	c.forward(c.cfg.Self, delta)
	if !level.Local() || c.durable(delta.Key) {
		op = c.begin(now, &operation{deadline: deadline, level: level, key: delta.Key, writing: true, version: c.version(delta.Key)}, &out)
	}
	c.buffer(delta)
	return op, true, out, nil
}

// Unsent reports whether Flush has something to send, and whether an operation waits for it.
func (c *Core) Unsent() (any, awaited bool) {
	awaited = len(c.unsent) > 0
	return awaited || len(c.deltas.items) > 0, awaited
}

// buffer adds a delta to those that Flush sends.
func (c *Core) buffer(delta Item) {
	if len(c.peers)+len(c.weak)+len(c.unsent) == 0 {
		return // nodes that come later copy everything
	}
	c.deltas.add(delta, &c.retired)
}

// Flush sends everything that is new: the deltas to all nodes, and the reads.
func (c *Core) Flush(now time.Time) (out Output) {
	items, from := c.deltas.take(), 0
	var b []byte // measures them
	for at, i := range items {
		// Answers about durable keys wait for the store, so these travel apart.
		if at > from && (len(b) >= pageBytes || c.durable(i.Key) != c.durable(items[from].Key)) {
			c.broadcast(now, items[from:at:at], &out)
			from, b = at, b[:0]
		}
		b = i.append(b)
	}
	if from < len(items) {
		c.broadcast(now, items[from:], &out)
	}
	for _, o := range c.unsent {
		if !o.writing && !o.ended {
			r := c.request(o)
			r.msg = Read{r.number, o.key}
			c.ask(now, r, &out)
		}
	}
	c.unsent = nil
	return out
}

// broadcast sends deltas, sorted by key, to all nodes. If an operation waits for one of them, they
// are acknowledged.
func (c *Core) broadcast(now time.Time, items []Item, out *Output) {
	var waiting []*operation
	for _, o := range c.unsent {
		if o.writing && !o.ended && o.request == nil && o.key <= items[len(items)-1].Key {
			waiting = append(waiting, o)
		}
	}
	unacknowledged := c.weak
	if len(waiting) > 0 {
		r := c.request(waiting...)
		r.msg = Write{r.number, items}
		c.ask(now, r, out)
	} else {
		unacknowledged = slices.Concat(c.peers, c.weak)
	}
	for _, peer := range unacknowledged {
		out.send(peer, Changes{items})
	}
}

// merge merges an item into its key. own says that the change was made on this node.
func (c *Core) merge(now time.Time, i Item, own bool, out *Output) error {
	e, known := c.entries.Get(i.Key)
	l := c.limit(i.Key)
	if l != nil && !own && l.refuses(i.Value, now) {
		return nil
	}
	if !known {
		e = &entry{Item: i, version: c.store.records[i.Key].version + 1}
		if i.Value == nil {
			e.deleted = now
		} else if whole, err := crdt.Whole(i.Value, &c.retired); err != nil {
			return err
		} else {
			e.Value = whole
		}
		if own {
			e.own = 1
		}
		c.set(i.Key, e)
		out.Changed = append(out.Changed, i.Key)
		if l != nil {
			if l.keys++; l.KeysMax > 0 && l.keys > l.KeysMax+l.KeysMax/8+1 { // otherwise it waits for forget
				c.expire(now, l, out)
			}
		}
		return nil
	}
	if i.Type != e.Type && i.Value != nil && c.cfg.SameType != nil && c.cfg.SameType(i.Type, e.Type) {
		if i.Type = min(i.Type, e.Type); i.Type != e.Type { // all nodes choose the same name, or digests would differ
			e.Type = i.Type
			e.version++
			c.unsaved(i.Key)
		}
	}
	changed, err := e.merge(i, now, &c.retired)
	if own && err == nil {
		e.own++
	}
	if changed {
		c.unsaved(i.Key)
		out.Changed = append(out.Changed, i.Key)
	}
	return err
}

// mergeRemote merges an item from another node.
func (c *Core) mergeRemote(now time.Time, from membership.Node, i Item, out *Output) error {
	changed := len(out.Changed)
	err := c.merge(now, i, false, out)
	if len(out.Changed) > changed {
		c.forward(from, i)
	}
	return err
}

// mergeAll merges items from another node. complete is false if some of them must be sent
// again.
func (c *Core) mergeAll(now time.Time, from membership.Node, items []Item, out *Output) (complete bool) {
	complete = true
	for _, i := range items {
		var unknown *crdt.UnknownSetError
		err := c.mergeRemote(now, from, i, out)
		switch {
		case !errors.As(err, &unknown):
			if err != nil {
				out.Problems = append(out.Problems, err)
			}
		case complete:
			complete = false
			requestRetired(from, err, out)
		}
	}
	return complete
}

// Tick does everything that is due: timeouts, repeated requests and gossip.
func (c *Core) Tick(now time.Time) (out Output) {
	for _, o := range slices.Clone(c.ops) {
		if !now.Before(o.deadline) {
			c.timeOut(o, &out)
		}
	}
	for _, r := range c.requests {
		if now.Sub(r.sent) >= c.cfg.ResendEvery {
			c.ask(now, r, &out)
		}
	}
	c.pull(now, &out)
	c.export(&out)
	if !now.Before(c.gossip) {
		c.gossip = now.Add(c.cfg.GossipEvery)
		c.forget(now, &out)
		c.checkSizes(&out)
		c.scanReplicas(now, &out)
		c.compare(now, &out)
		c.compareZones(&out)
	}
	return out
}

// forget drops keys that were deleted long ago, or have expired.
func (c *Core) forget(now time.Time, out *Output) {
	for key, e := range c.entries.All() {
		if e.Value == nil && now.Sub(e.deleted) >= c.cfg.DeletedFor {
			c.drop(key)
		}
	}
	for _, l := range c.limits {
		c.expire(now, l, out)
	}
}

// Step handles messages from another node. It ignores nodes that aren't members: see endPruning.
// Messages that come too early are sent again.
func (c *Core) Step(now time.Time, from membership.Node, msgs ...Message) (out Output) {
	if _, ok := slices.BinarySearchFunc(c.members, from, membership.Node.Compare); !ok {
		return out
	}
	for _, msg := range msgs {
		c.step(now, from, msg, &out)
	}
	c.forwardImports(&out)
	return out
}

func (c *Core) step(now time.Time, from membership.Node, msg Message, out *Output) {
	switch m := msg.(type) {
	case Changes:
		c.mergeAll(now, from, m.Items, out)
	case Imports:
		exports := c.crossZone.exports
		c.mergeAll(now, from, m.Items, out)
		c.crossZone.exports = exports // other zones have sent them
	case Sums:
		c.answerSums(now, from, m, out)
	case Write:
		c.write(now, from, m, out)
	case Written:
		c.written(now, from, m, out)
	case Read:
		if !c.pulled {
			return // the other node will ask again
		}
		answer := Found{Request: m.Request}
		if e, ok := c.entries.Get(m.Key); ok {
			answer.Known, answer.Item = true, e.Item
		}
		c.reply(from, []Item{{Key: m.Key}}, answer, out)
	case Found:
		c.found(now, from, m, out)
	case Digests:
		c.answerDigests(now, from, m, out)
	case Want:
		out.send(from, Changes{c.items(m.Keys)})
	case Pull:
		out.send(from, c.page(m.After))
	case Page:
		c.mergePage(now, from, m, out)
	case Count:
		c.answerCount(from, m, out)
	case Counted:
		c.counted(from, m, out)
	case Prune:
		if m.Set == c.promised {
			c.prune(m.Set)
		}
	case WantRetired:
		if replicas, err := c.retired.Get(m.Set); err == nil {
			out.send(from, Retired{replicas})
		}
	case Retired:
		c.retired.Add(m.Replicas)
	}
}

// items returns the whole values of keys, up to the size of one message.
func (c *Core) items(keys []string) (items []Item) {
	size := 0
	for _, key := range keys {
		if e, ok := c.entries.Get(key); ok {
			e.sum()
			if items, size = append(items, e.Item), size+e.size; size >= pageBytes {
				break
			}
		}
	}
	return items
}

func (c *Core) isPeer(peer membership.Node) bool {
	_, ok := slices.BinarySearchFunc(c.peers, peer, membership.Node.Compare)
	return ok
}

func compareOps(o *operation, n uint64) int { return cmp.Compare(o.number, n) }
