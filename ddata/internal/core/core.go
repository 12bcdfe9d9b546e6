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

// Config configures a [Core]. All fields are required unless their comments describe the zero
// value.
type Config struct {
	Self membership.Node
	// GossipEvery is the interval at which this node compares its data with a random peer's.
	GossipEvery time.Duration
	// ResendEvery is how often a pending read or write repeats its requests.
	ResendEvery time.Duration
	// DeletedFor is how long a deleted key is remembered, so that no node brings it back.
	DeletedFor time.Duration
	// PruneAfter is how long after a node's removal the metadata about that node is pruned from the
	// values.
	PruneAfter time.Duration
	// Durable reports whether a key is saved in the store. If it is nil, no key is saved.
	Durable func(key string) bool
	// FormerNodes is the value of [Hello.FormerNodes] for this node's store.
	FormerNodes int
	// Expire lists the rules that limit the age or number of keys that hold registers. The first
	// rule that matches a key applies.
	Expire []Expiry
	// KeyBytes and AllBytes are the encoded sizes of one key, and of all keys together, at which
	// the core emits a [Large] warning.
	KeyBytes, AllBytes int
	// ItemBytes is the maximum encoded size of an item that is sent to other nodes. If it is 0, the
	// limit is the capacity of a message.
	ItemBytes int
	// ValueBytes is the encoded size beyond which a local change must not enlarge a value that other
	// nodes replicate. If it is 0, ItemBytes applies.
	ValueBytes int
	// SameType reports whether two different type names are aliases of one type. If it is nil,
	// different names always mean different types.
	SameType func(a, b string) bool
	Random   *rand.Rand
}

// Core is the replication state machine of one node. Its methods return an [Output] with the
// actions that the caller must perform. It isn't safe for concurrent use.
type Core struct {
	cfg     Config
	up      bool              // whether this node has reached the status Up
	peers   []membership.Node // other replicas of this zone that have been Up, sorted
	leaving []membership.Node // leaving nodes of all zones, possibly including this one
	weak    []membership.Node // replicas of this zone that aren't known to be Up yet
	// members lists, sorted, all nodes whose messages are accepted: the members of all zones that
	// have the data's role, including this node.
	members []membership.Node
	// These sorted lists hold the members that run no replicator, are unreachable, have sent a
	// [Hello], and support [Reconcile], respectively.
	absent, unreachable, greeted []membership.Node

	entries   treap.Mutable[*entry]
	slots     []slot              // all entries in a slice, for fast scans
	deletions treap.Map[struct{}] // tombstones in order of deletion; see deletionKey
	forgetAt  time.Time           // earliest time at which a tombstone may expire
	// omitted holds the keys whose values another node couldn't send, because they are too large.
	// It maps each key to the first node that has reported this.
	omitted map[string]membership.Node
	deltas  deltaBuffer  // local deltas that haven't been broadcast yet
	ops     []*operation // pending reads and writes, by ascending number
	unsent  []*operation // operations whose requests the next Flush sends
	// requests holds the requests that await replies from peers, by ascending number.
	requests []*request
	last     uint64    // latest number assigned to an operation or a request
	part     uint32    // hash partition of the keys that gossip compared last
	gossip   time.Time // when the next round of gossip is due
	// source is the peer from which this node copies the existing data after joining.
	source membership.Node
	// pulled is set once this node, after joining, has copied the existing data of its own zone.
	pulled bool
	// knownToPeer is set once a peer has sent this new node a page of the existing data, which
	// proves that the peer counts this node as a replica.
	knownToPeer bool
	zoneCopy    zoneCopy
	restart     restart
	// newPeers lists the peers from which this new node couldn't copy the existing data, because
	// they hadn't finished copying it themselves.
	newPeers []membership.Node
	// after is the last key that this node has received while copying the existing data from a
	// peer. The next page starts after this key.
	after string
	// asked is when this node last requested a page of the existing data, which a new node copies
	// from a peer.
	asked time.Time

	// firstAsked is when this node first requested the page that it is waiting for, while it copies
	// the existing data from a peer after joining.
	firstAsked time.Time
	// pulls is how often this node has requested the page that it is waiting for, while it copies
	// the existing data from a peer after joining.
	pulls int
	// pageTook is the time from first requesting the previous page of keys to receiving it, while
	// this new node copies the existing data from a peer.
	pageTook time.Duration

	// retired holds sets of removed nodes. To save space, a value can refer to one of these sets
	// instead of keeping metadata for each node in it.
	retired crdt.RetiredSets
	scan    replicaScan
	// round is this node's running check that all members have the same metadata about some removed
	// nodes, so that the metadata can be pruned. It is nil if no check is running.
	round *pruneRound
	// promised identifies the set of removed nodes in the last proposal to prune their metadata
	// that this node answered. The node obeys a [Prune] message only for this set.
	promised  uint64
	crossZone crossZone
	store     storeState
	limits    []*expiryState
	sizes     sizes
	partSums  partSums
	transfer  *transfer // transfer of this leaving node's data in progress, or nil
	closed    error     // error with which local changes fail; nil if allowed
	// sealed is set when this leaving node is about to transfer its data for the last time. From
	// then on, it refuses local changes if other replicas remain.
	sealed bool
	ended  error // why this node's membership ended; nil until then
}

// New returns a Core that holds no keys yet.
func New(cfg Config) *Core {
	c := &Core{cfg: cfg, store: storeState{records: map[string]stored{}, sets: map[uint64]storedSet{}, failed: map[string]bool{}}}
	c.store.removals = removals{orphans: map[string]bool{}, pause: cfg.PruneAfter}
	c.restart.expected = cfg.FormerNodes
	c.sizes.large, c.partSums.large = map[string]int{}, map[string]*entry{}
	c.cfg.ItemBytes = cmp.Or(cfg.ItemBytes, ValueBytesMax)
	c.cfg.ValueBytes = cmp.Or(cfg.ValueBytes, c.cfg.ItemBytes)
	c.cfg.KeyBytes = min(cfg.KeyBytes, c.cfg.ItemBytes/2) // warn while the value can still be sent whole
	for _, e := range cfg.Expire {
		c.limits = append(c.limits, &expiryState{Expiry: e})
	}
	return c
}

// Output lists the actions and events that result from a call of a [Core] method. The caller must
// send the messages and deliver the results.
type Output struct {
	Sends []Send
	// Done holds the results of the operations that have completed or failed.
	Done []Result
	// Changed are the keys whose values have changed.
	Changed []string
	// Problems holds errors to log, about changes that could not be merged, sent or stored.
	Problems []error
	// Large holds warnings that one key, or the data as a whole, has become large.
	Large []Large
}

// Send is a message to another node.
type Send struct {
	To  membership.Node
	Msg Message
}

// Result is the outcome of a read, a write, or the transfer of a leaving node's data.
type Result struct {
	Op  uint64
	Err error // why the operation failed; nil if it succeeded
	// Item is the result of a read, and is zero if the key doesn't exist. This node's own value may
	// be newer, but can't be returned because too few nodes are known to have it.
	Item Item
	// Survivors is true if another node still has a set element or map entry that the write
	// removed. Either the element was added concurrently, or that node holds an outdated version of
	// it because it missed a change. A subsequent read removes outdated versions.
	Survivors bool
}

// Add appends the contents of later to o.
func (o *Output) Add(later Output) {
	o.Sends, o.Done, o.Changed = append(o.Sends, later.Sends...), append(o.Done, later.Done...), append(o.Changed, later.Changed...)
	o.Problems, o.Large = append(o.Problems, later.Problems...), append(o.Large, later.Large...)
}

func (o *Output) send(to membership.Node, msg Message) { o.Sends = append(o.Sends, Send{to, msg}) }

// Errors of reads and writes.
var (
	// ErrTooFewNodes means that there are fewer nodes than the level requires. A write has
	// nevertheless changed this node's data, and will be replicated.
	ErrTooFewNodes = codec.NewError("troupe.ddata.TooFewNodes", "there are too few nodes")
	// ErrNotEnough means that too few nodes had answered by the deadline. A write has nevertheless
	// changed this node's data, and will be replicated.
	ErrNotEnough = codec.NewError("troupe.ddata.NotEnough", "not enough nodes have answered")
	// ErrDeleted means that the key was deleted. It can't be used again for [Config.DeletedFor].
	ErrDeleted = errors.New("the key was deleted")
	// ErrNotJoined is wrapped together with ErrNotEnough if this node hasn't joined the cluster
	// yet.
	ErrNotJoined = errors.New("this node hasn't joined the cluster yet")
)

// Ready reports whether this node has received all data that existed when it joined.
func (c *Core) Ready() bool { return c.pulled && c.zoneCopy.until.IsZero() }

// Get returns this node's item for key; ok is false if the key is unknown. own is the number of
// changes that this node has made to the key. Pass it to [Core.Change], which uses it to detect a
// concurrent local change.
func (c *Core) Get(key string) (item Item, own uint64, ok bool) {
	e, ok := c.entries.Get(key)
	if !ok {
		return Item{}, 0, false
	}
	return e.Item, e.own, true
}

// WasLoaded reports whether [Core.Load] has found key in the store.
func (c *Core) WasLoaded(key string) bool {
	e, ok := c.entries.Get(key)
	return ok && e.loaded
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

// Change merges a local delta into its key, and buffers the delta for [Core.Flush]. A delta without
// a value deletes the key.
//
// own is the count of local changes that [Core.Get] returned. If the key was changed locally since
// then, Change does nothing and ok is false. op identifies an operation that completes when as many
// nodes have the change as level requires. It is 0 if there is nothing to wait for.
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
	if err := c.checkChange(e, delta); err != nil {
		return 0, true, out, err
	}
	if err := c.mergeInto(now, e, delta, true, &out); err != nil {
		return 0, true, out, err
	}
	c.forward(c.cfg.Self, delta, &out)
	c.reserveDelta(now, delta, &out)
	if !level.Local() || c.durable(delta.Key) {
		op = c.begin(now, &operation{deadline: deadline, level: level, key: delta.Key, writing: true, version: c.version(delta.Key)}, &out)
	}
	c.buffer(delta)
	return op, true, out, nil
}

// Tick does the timed work that is due at now. It fails overdue operations, repeats unanswered
// requests, sends changes to other zones and drops old tombstones. Every Config.GossipEvery, it
// also expires keys, checks for metadata to prune, and starts a round of gossip.
func (c *Core) Tick(now time.Time) (out Output) {
	c.endRestart(now, &out)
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
	c.continueTransfer(now, &out)
	if !now.Before(c.gossip) {
		c.gossip = now.Add(c.cfg.GossipEvery)
		c.expireAll(now, &out)
		c.releaseObsolete(now)
		c.checkSizes(&out)
		c.scanReplicas(now, &out)
		c.compare(now, &out)
		c.compareZones(&out)
		c.remindOfOmissions(&out)
	}
	return out
}

// Idle reports whether Tick has nothing to do before the next round of gossip.
func (c *Core) Idle() bool {
	return len(c.ops)+len(c.requests) == 0 && c.Ready() && c.transfer == nil && c.crossZone.exports.Len() == 0 && c.store.unsaved.Len() == 0 &&
		(c.deletions.Len() == 0 || !c.forgetAt.Before(c.gossip))
}

// NextGossip returns when the next round of gossip is due.
func (c *Core) NextGossip() time.Time { return c.gossip }

// Step handles msgs, a batch of messages from another node. It ignores non-members, because a
// removed node must not add changes once its metadata may have been pruned. Ignoring a new member
// that this node doesn't know yet is harmless, because the protocol retries.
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
		exports, size := c.crossZone.exports, c.crossZone.exportBytes
		c.mergeAll(now, from, m.Items, out)
		c.crossZone.exports, c.crossZone.exportBytes = exports, size // don't export changes that came from another zone
	case Sums:
		c.answerSums(now, from, m, out)
	case Write:
		c.write(now, from, m, out)
	case Written:
		if !c.writtenForTransfer(now, m, out) {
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
		if !c.wantedByTransfer(now, from, m, out) {
			c.answerWant(from, m, out)
		}
	case Reconcile:
		c.reconcile(now, from, m, out)
	case Pull:
		c.answerPull(now, from, m, out)
	case Page:
		switch {
		case m.isOmissionReport():
			c.noteOmissions(from, m.Omitted, out)
		case c.crossZone.has(from):
			c.mergeZonePage(now, from, m, out)
		default:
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
		c.sendRetired(from, m.Set, out)
	case Retired:
		c.retired.Add(m.Replicas)
	}
}

func compareOps(o *operation, n uint64) int { return cmp.Compare(o.number, n) }
