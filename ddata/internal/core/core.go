package core

import (
	"cmp"
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/ddata/internal/crdt"
	"github.com/troupe-go/troupe/ddata/internal/treap"
)

// Config configures a core. Fields are required unless they say otherwise.
type Config struct {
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
	// ItemBytes is the size of the largest item that is sent; 0: what fits into a message.
	ItemBytes int
	// SameType reports whether two different names mean one type; nil: they never do.
	SameType func(a, b string) bool
	Random   *rand.Rand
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
	// absent, unreachable, greeted and reconciling are sorted, see Members.
	absent, unreachable, greeted, reconciling []membership.Node

	entries   treap.Mutable[*entry]
	slots     []slot                     // the entries again, for scans
	deletions treap.Map[struct{}]        // the deleted keys, by deletionKey
	forgetAt  time.Time                  // no tombstone is due before
	omitted   map[string]membership.Node // keys that were too large to copy, and who said so
	deltas    deltaBuffer                // deltas not sent to the others yet
	ops       []*operation               // by ascending number
	unsent    []*operation               // those that Flush will ask other nodes about
	// requests are what other nodes were asked, by ascending number.
	requests []*request
	last     uint64          // the last number of an operation or a request
	part     uint32          // the part of the keys that was compared last
	gossip   time.Time       // when the next comparison is due
	source   membership.Node // the node from which a new node copies the data
	pulled   bool            // all data has been copied
	admitted bool            // a node that has the data has answered, so it knows of this one
	zoneCopy zoneCopy
	newPeers []membership.Node // peers that were as new as this node when it asked them
	after    string            // the last key copied so far
	asked    time.Time         // when the current page was requested

	firstAsked time.Time     // the first of the requests for the current page
	pulls      int           // how many there were
	pageTook   time.Duration // from the first request for the last page to its arrival

	retired   crdt.RetiredSets // the retired replicas to which values refer
	scan      replicaScan
	round     *pruneRound // nil: none
	promised  uint64      // the set of the last pruning round that this node has answered
	crossZone crossZone
	store     storeState
	limits    []*expiryState
	sizes     sizes
	partSums  partSums
	handOver  *handOver // nil: none
	closed    error     // why changes are refused; nil: they aren't
	sealed    bool      // see Seal
	ended     error     // why the node is no member any more; nil: it hasn't ended
}

// New returns the core of a node without data.
func New(cfg Config) *Core {
	c := &Core{cfg: cfg, store: storeState{records: map[string]stored{}, failed: map[string]bool{}}}
	c.store.removals = removals{orphans: map[string]bool{}, pause: cfg.PruneAfter}
	c.sizes.large, c.partSums.large = map[string]int{}, map[string]*entry{}
	c.cfg.ItemBytes = cmp.Or(cfg.ItemBytes, maxItem)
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
	// Problems are changes that could not be merged, sent or stored.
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
	// Survivors says that another node still has an entry that a write has removed. The entry is a concurrent
	// addition, or that node has missed the change that replaced it. A read removes the second kind.
	Survivors bool
}

// Add adds a later output.
func (o *Output) Add(later Output) {
	o.Sends, o.Done, o.Changed = append(o.Sends, later.Sends...), append(o.Done, later.Done...), append(o.Changed, later.Changed...)
	o.Problems, o.Large = append(o.Problems, later.Problems...), append(o.Large, later.Large...)
}

func (o *Output) send(to membership.Node, msg Message) { o.Sends = append(o.Sends, Send{to, msg}) }

// Errors of reads and writes.
var (
	// ErrTooFewNodes: there are fewer nodes than the level requires. A write has still
	// changed this node's data, and will spread.
	ErrTooFewNodes = codec.NewError("troupe.ddata.TooFewNodes", "there are too few nodes")
	// ErrNotEnough: too few nodes had answered at the deadline. A write has still changed
	// this node's data, and will spread.
	ErrNotEnough = codec.NewError("troupe.ddata.NotEnough", "not enough nodes have answered")
	// ErrDeleted: the key was deleted, and can't be used again for [Config.DeletedFor].
	ErrDeleted = errors.New("the key was deleted")
	// ErrNotJoined comes with ErrNotEnough if this node doesn't know the others yet.
	ErrNotJoined = errors.New("this node hasn't joined the cluster yet")
)

// Ready reports whether this node has received all data that existed when it joined.
func (c *Core) Ready() bool { return c.pulled && c.zoneCopy.until.IsZero() }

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
	e, known := c.entries.Get(delta.Key)
	switch {
	case c.closed != nil:
		return 0, true, out, c.closed
	case known && e.own != own || !known && own != 0:
		return 0, false, out, nil
	case known && e.Value == nil && delta.Value != nil:
		return 0, true, out, ErrDeleted
	case known && e.Value == nil:
		delta.Deleted = e.Deleted
	case delta.Value == nil:
		delta.Deleted = now.UnixNano()
	}
	if err := c.mergeInto(now, e, delta, true, &out); err != nil {
		return 0, true, out, err
	}
	c.forward(c.cfg.Self, delta)
	if !level.Local() || c.durable(delta.Key) {
		op = c.begin(now, &operation{deadline: deadline, level: level, key: delta.Key, writing: true, version: c.version(delta.Key)}, &out)
	}
	c.buffer(delta)
	return op, true, out, nil
}

// Tick does everything that is due: timeouts, repeated requests and gossip.
func (c *Core) Tick(now time.Time) (out Output) {
	for _, o := range slices.Clone(c.ops) {
		if !now.Before(o.deadline) {
			c.end(o, c.explain(o), &out)
		}
	}
	for _, r := range c.requests {
		if now.Sub(r.sent) >= c.cfg.ResendEvery {
			c.ask(now, r, &out)
		}
	}
	c.pull(now, &out)
	c.pullFromZone(now, &out)
	c.export(&out)
	c.forgetDeletions(now)
	c.continueHandOver(now, &out)
	if !now.Before(c.gossip) {
		c.gossip = now.Add(c.cfg.GossipEvery)
		c.expireAll(now, &out)
		c.releaseObsolete(now)
		c.checkSizes(&out)
		c.scanReplicas(now, &out)
		c.compare(now, &out)
		c.compareZones(&out)
	}
	return out
}

// Idle reports whether Tick has nothing to do before the next round of gossip.
func (c *Core) Idle() bool {
	return len(c.ops)+len(c.requests) == 0 && c.Ready() && c.handOver == nil && c.crossZone.exports.Len() == 0 && c.store.unsaved.Len() == 0 &&
		(c.deletions.Len() == 0 || !c.forgetAt.Before(c.gossip))
}

// NextGossip returns when the next round of gossip is due.
func (c *Core) NextGossip() time.Time { return c.gossip }

// Step handles messages from another node. It ignores nodes that aren't members: see endPruning.
// Messages that come too early are sent again.
func (c *Core) Step(now time.Time, from membership.Node, msgs ...Message) (out Output) {
	if !contains(c.members, from) {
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
		if !c.writtenForHandOver(now, m, out) {
			c.written(now, from, m, out)
		}
	case Read:
		c.answerRead(from, m, out)
	case Found:
		c.found(now, from, m, out)
	case Digests:
		if m.Sum != 0 {
			c.answerSum(now, from, m, out)
		} else {
			c.answerDigests(now, from, m, out)
		}
	case Want:
		if !c.wantedByHandOver(now, from, m, out) {
			c.sendValues(from, m.Keys, out)
		}
	case Reconcile:
		c.reconcile(now, from, m, out)
	case Pull:
		out.send(from, c.page(m.After))
	case Page:
		if c.crossZone.has(from) {
			c.mergeZonePage(now, from, m, out)
		} else {
			c.mergePage(now, from, m, out)
		}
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

func compareOps(o *operation, n uint64) int { return cmp.Compare(o.number, n) }
