package core

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/ddata/internal/crdt"
	"github.com/troupe-go/troupe/ddata/internal/treap"
	"github.com/troupe-go/troupe/internal/wire"
)

// Record is the stored form of a key and its value.
type Record struct {
	Key string
	// Revision distinguishes this record from all other versions of the key's record. It is a
	// random positive number; 0 means that there is no record.
	Revision int64
	Value    []byte
}

// Replacement is a compare-and-swap write of one record.
type Replacement struct {
	// Record is the new record. If its Revision is 0, the key is removed.
	Record
	// Was is the revision that the existing record must have, or 0 if no record must exist.
	Was int64
}

// ErrNotStored means that the store had not confirmed the change by the deadline. The change is
// nevertheless in this node's data. It will be replicated, and is stored as soon as the store works
// again.
var ErrNotStored = codec.NewError("troupe.ddata.NotStored", "the change isn't stored yet")

// Limits for the store: the keys and bytes in one batch, the delay after a failed write, and the
// number of replies that may wait for writes.
const (
	saveKeys    = 1000
	saveBytes   = 1 << 20
	retryAfter  = time.Second
	maxDeferred = 10_000
)

// storeState tracks which versions of the durable keys are stored, and the pending writes.
type storeState struct {
	records  map[string]stored   // last known state of each key's stored record
	unsaved  treap.Map[struct{}] // keys that have changed since they were last stored
	writing  []writing           // batch that the store is writing; empty if none
	retry    time.Time           // when to write again after a failure
	failure  error               // last error of the store, until the affected keys are stored
	failed   map[string]bool     // keys whose write failed and hasn't succeeded since
	deferred []deferredReply
	stopped  error // error passed to Core.Stop or Core.LoseStore; nil until then

	// A single bad key may make the store refuse a whole batch. To let the other keys through, the
	// batch size is halved after a failure, and each batch starts after the last key of the
	// previous batch.
	limit  int // maximum keys per batch; 0 means saveKeys
	cursor string

	sets       map[uint64]storedSet // last known state of the record of each set of retired replicas
	nextSurvey time.Time            // when to next check whether a stored set has become unused

	removals
	writeStreak
}

type stored struct {
	revision  int64
	version   uint64   // latest entry.version that the stored record contains
	sets      []uint64 // sets of retired replicas that the stored value refers to
	inherited bool     // whether the record is unchanged since this node loaded it
}

type writing struct {
	key string
	stored
	value []byte
	item  Item // what value encodes; zero for a removal or a set of retired replicas
}

// deferredReply is a reply to another node that is held back until the listed versions of durable
// keys have been stored.
type deferredReply struct {
	versions []version
	send     Send
}

type version struct {
	key    string
	number uint64
}

// Load initialises the core with the records from the store. It must be called before any other
// method.
func (c *Core) Load(now time.Time, records []Record) error {
	c.store.loaded = now
	// Load the sets of retired replicas first, because a value that refers to an unknown set can't
	// be merged.
	for _, r := range records {
		if set, ok := setOf(r.Key); ok {
			if err := c.loadSet(r); err != nil {
				return err
			}
			c.store.sets[set] = storedSet{revision: r.Revision, since: now}
		}
	}
	var out Output
	for _, r := range records {
		if _, ok := setOf(r.Key); !ok {
			if _, err := c.loadRecord(now, r, &out); err != nil {
				return err
			}
			was := c.store.records[r.Key]
			was.inherited = true
			c.store.records[r.Key] = was
			if e, ok := c.entries.Get(r.Key); ok {
				e.loaded = true
			}
		}
	}
	return nil
}

// recordFormat is the version of the storage format. It is the first byte of every Record.Value.
const recordFormat = 1

func readRecord(r Record) *wire.Reader {
	reader := wire.NewReader(r.Value)
	if format := reader.Byte(); format != recordFormat {
		reader.Fail("format %d, want %d: it was stored by a newer version", format, recordFormat)
	}
	return reader
}

// record returns the stored form of e.
func (e *entry) record() []byte {
	// Growing the buffer step by step would allocate several times the size of a large value.
	return e.append(append(make([]byte, 0, 1+e.size+min(e.grown, e.size+saveBytes)), recordFormat))
}

func (c *Core) loadSet(r Record) error {
	reader := readRecord(r)
	c.retired.Add(readReplicas(reader))
	if err := reader.Done(); err != nil {
		return fmt.Errorf("the stored set %q: %w", r.Key, err)
	}
	return nil
}

// loadRecord merges the stored record r into its key. If the result differs from r, the key is
// marked as unsaved. It returns the item in r, or the zero Item after an error.
func (c *Core) loadRecord(now time.Time, r Record, out *Output) (Item, error) {
	// A record that another node has just written to a shared store hardly differs from this node's
	// value.
	var own crdt.Value
	if e, ok := c.entries.Get(r.Key); ok {
		own = e.Value
	}
	reader := readRecord(r)
	i := readItemLike(reader, own)
	err := reader.Done()
	if err == nil {
		err = c.merge(now, i, out)
	}
	if err != nil {
		return Item{}, fmt.Errorf("the stored key %q: %w", r.Key, err)
	}
	e, ok := c.entries.Get(r.Key) // ok is false if the key has expired
	was := stored{revision: r.Revision, version: c.store.records[r.Key].version, sets: setsOf(i.Value)}
	if !c.durable(r.Key) {
		c.store.orphans[r.Key] = true
	}
	if ok && e.equal(i) {
		was.version = e.version
		delete(c.store.failed, r.Key)
		c.store.unsaved = c.store.unsaved.Delete(r.Key)
	} else {
		c.store.unsaved = c.store.unsaved.Set(r.Key, struct{}{})
	}
	c.store.records[r.Key] = was
	return i, nil
}

// unsaved queues key for the next write to the store, if the store keeps that key.
func (c *Core) unsaved(key string) {
	if c.isKept(key) {
		c.store.unsaved = c.store.unsaved.Set(key, struct{}{})
	}
}

func (c *Core) durable(key string) bool { return c.cfg.Durable != nil && c.cfg.Durable(key) }

// isStored reports whether the given version of key has been stored. It is always true for a key
// that isn't durable.
func (c *Core) isStored(key string, version uint64) bool {
	return !c.durable(key) || c.store.records[key].version >= version
}

func (c *Core) version(key string) uint64 {
	if e, ok := c.entries.Get(key); ok {
		return e.version
	}
	return 0
}

// reply sends msg to the given node. The parameter about lists the items that msg confirms. If any
// of their keys are durable, the reply is held back until the current versions of those keys are
// stored.
func (c *Core) reply(to membership.Node, about []Item, msg Message, out *Output) {
	var wait []version
	for _, i := range about {
		if !c.durable(i.Key) {
			continue
		}
		if n := c.version(i.Key); !c.isStored(i.Key, n) {
			wait = append(wait, version{i.Key, n})
		}
	}
	if len(wait) == 0 {
		out.send(to, msg)
	} else if len(c.store.deferred) < maxDeferred { // otherwise drop the reply; the request will be resent
		c.store.deferred = append(c.store.deferred, deferredReply{wait, Send{to, msg}})
	}
}

// Save returns the next batch to write to the store, or nil if no write is due. The caller must
// report the result of the write to [Core.Saved]; until then, Save returns nil.
func (c *Core) Save(now time.Time) (batch []Replacement) {
	d := &c.store
	if c.cfg.Durable == nil || len(d.writing) > 0 || now.Before(d.retry) || now.Before(d.resume) || d.unsaved.Len() == 0 || d.stopped != nil {
		return nil
	}
	size, limit := 0, cmp.Or(d.limit, saveKeys)
	add := func(r Replacement, i Item, version uint64, sets []uint64) {
		batch, size = append(batch, r), size+len(r.Value)
		d.writing = append(d.writing, writing{r.Key, stored{revision: r.Revision, version: version, sets: sets}, r.Value, i})
	}
	added := map[uint64]bool{}
	addSet := func(set uint64, needed bool) {
		if !added[set] {
			added[set] = true
			add(c.setChange(now, set, needed), Item{}, 0, nil)
		}
	}
	for key := range d.roundRobin() {
		if len(batch) >= limit || size >= saveBytes {
			break
		}
		d.cursor = key
		if set, ok := setOf(key); ok {
			addSet(set, false)
			continue
		}
		r := Replacement{Record{Key: key}, d.records[key].revision}
		var item Item
		var sets []uint64
		if e, ok := c.entries.Get(key); ok && c.isKept(key) {
			sets = setsOf(e.Value)
			// The value must wait for a later batch. In this one, the store could skip the write of
			// a set and still write the value.
			if first := d.unrenewed(now, key, sets); len(first) > 0 {
				for _, set := range first {
					addSet(set, true)
				}
				continue
			}
			r.Revision, r.Value, item = c.newRevision(), e.record(), e.Item
		} else if !c.mayRemove(now, key) {
			d.postpone(key)
			continue
		}
		add(r, item, c.version(key), sets)
	}
	if len(batch) > 0 {
		d.beginWrite(now)
	}
	return batch
}

func (c *Core) newRevision() int64 { return 1 + c.cfg.Random.Int64N(1<<62) }

// roundRobin yields all unsaved keys in round-robin order, starting after d.cursor and wrapping around.
func (d *storeState) roundRobin() iter.Seq[string] {
	unsaved, cursor := d.unsaved, d.cursor
	return func(yield func(string) bool) {
		for key := range unsaved.From(cursor + "\x00") {
			if !yield(key) {
				return
			}
		}
		for key := range unsaved.All() {
			if key > cursor || !yield(key) {
				return
			}
		}
	}
}

// Saved processes the result of writing the batch that [Core.Save] returned. err is the store's
// error. others holds the current records of the keys whose compare-and-swap failed, typically
// because another node shares the store. These records are merged into the local values.
func (c *Core) Saved(now time.Time, others []Record, err error) (out Output) {
	d := &c.store
	written := d.writing
	if len(written) == 0 {
		return out
	}
	before := d.failure
	d.writing = nil
	if now.Sub(d.began) >= renewedFor {
		// The store has ignored its timeout, or the process was paused. The values may have arrived
		// after another node had deleted their sets.
		for _, w := range written {
			for _, set := range w.sets {
				c.restoreSet(set)
			}
		}
	}
	if err != nil {
		d.failure, d.retry, d.limit = err, now.Add(retryAfter), max(len(written)/2, 1)
		for _, w := range written {
			if _, set := setOf(w.key); !set {
				d.failed[w.key] = true
			}
		}
		return out
	}
	d.limit = min(2*d.limit, saveKeys)
	if len(c.members) > 1 {
		d.endWrite(now, len(others) == len(written))
	}
	there := map[string]Record{}
	for _, r := range others {
		there[r.Key] = r
	}
	for _, w := range written {
		r, skipped := there[w.key]
		if set, ok := setOf(w.key); ok {
			c.savedSet(now, set, w, r, skipped)
			continue
		}
		if skipped && w.value != nil && r.Revision != 0 && bytes.Equal(r.Value, w.value) {
			// Another node has stored the same value first, which is usual in a shared store.
			w.revision = r.Revision
		} else if skipped {
			c.noteContained(w, c.mergeConflict(now, r, &out))
			continue
		}
		delete(d.failed, w.key)
		d.records[w.key] = w.stored
		if w.revision == 0 {
			delete(d.records, w.key)
			delete(d.orphans, w.key)
		}
		// A key that changed during the write must be written again.
		if c.version(w.key) == w.version {
			d.unsaved = d.unsaved.Delete(w.key)
		}
	}
	if len(d.failed) == 0 {
		d.failure = nil
	}
	if d.failure != nil && (before == nil || before.Error() != d.failure.Error()) {
		out.Problems = append(out.Problems, d.failure)
	}
	c.release(now, &out)
	return out
}

// mergeConflict handles a write that the store skipped because the key's record had an unexpected
// revision. It merges r, the store's current record, into the local data, and remembers r's
// revision for the next attempt. It returns the item in r, or the zero Item if that wasn't merged.
func (c *Core) mergeConflict(now time.Time, r Record, out *Output) Item {
	d := &c.store
	if r.Revision == 0 { // the record was deleted; write it again
		d.records[r.Key] = stored{version: d.records[r.Key].version}
		return Item{}
	}
	i, err := c.loadRecord(now, r, out)
	for _, set := range d.records[r.Key].sets {
		// A record that an earlier release has stored may refer to a set that had been deleted.
		if d.sets[set].revision == 0 {
			c.restoreSet(set)
		}
	}
	if unknown, ok := errors.AsType[*crdt.UnknownSetError](err); ok { // read that set, and then this record again
		d.unsaved = d.unsaved.Set(setKey(unknown.Set), struct{}{})
	} else if err != nil { // don't overwrite the record: a newer release may have written it
		d.failure, d.retry, d.failed[r.Key] = err, now.Add(retryAfter), true
	}
	return i
}

// release sends the replies, and completes the operations, that were waiting for versions which are
// now stored.
func (c *Core) release(now time.Time, out *Output) {
	var left []deferredReply
	for _, h := range c.store.deferred {
		h.versions = slices.DeleteFunc(h.versions, func(v version) bool { return c.isStored(v.key, v.number) })
		if len(h.versions) == 0 {
			out.Sends = append(out.Sends, h.send)
		} else {
			left = append(left, h)
		}
	}
	c.store.deferred = left
	c.checkAll(now, out)
}

// LoseStore tells the core that it may never write to the store. Operations that wait for the
// store fail with the error why, now and in future.
func (c *Core) LoseStore(now time.Time, why error) (out Output) {
	c.store.stopped = why
	c.checkAll(now, &out)
	return out
}

// StoreLost returns why nothing can be stored any more, or nil.
func (c *Core) StoreLost() error { return c.store.stopped }

// StoreFailure returns the store's last error, or nil once all keys that it affected have been
// stored.
func (c *Core) StoreFailure() error { return c.store.failure }

// notStored returns the error for a change that waits for the store.
func (c *Core) notStored() error {
	if c.store.failure != nil {
		return fmt.Errorf("%w: %w", ErrNotStored, c.store.failure)
	}
	return fmt.Errorf("%w: the store hasn't answered", ErrNotStored)
}

// Unsaved returns an error if any changes have not been stored yet.
func (c *Core) Unsaved() error {
	if n := c.store.unsaved.Len(); n > 0 {
		return fmt.Errorf("%d keys: %w", n, c.notStored())
	}
	return nil
}

// Verify compares the durable keys with records, the full contents of the store. It marks missing
// or differing keys as unsaved, so that they are written again. A store can lose keys, for example
// when it is restored from a backup.
func (c *Core) Verify(records []Record) {
	there := make(map[string][]byte, len(records))
	for _, r := range records {
		there[r.Key] = r.Value
	}
	for _, s := range c.slots {
		if !c.durable(s.Key) {
			continue
		}
		if !bytes.Equal(there[s.Key], s.record()) {
			c.unsaved(s.Key)
		}
		for _, set := range setsOf(s.Value) {
			if there[setKey(set)] == nil {
				c.restoreSet(set)
			}
		}
	}
}
