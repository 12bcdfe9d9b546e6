package ddata

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/ddata/internal/core"
	"github.com/troupe-go/troupe/ddata/internal/crdt"
)

// Data is one node's copy of the distributed data. Make it with [Start]. All methods are safe
// for concurrent use.
type Data struct {
	sys     *actor.System
	cluster *cluster.Cluster
	cfg     Config
	self    membership.Node
	env     env
	nameSum uint64    // a hash of the name
	pid     actor.PID // the replicator on this node

	mu             sync.Mutex // guards the fields below
	core           *core.Core
	waiting        map[uint64]*waiter // by operation
	watching       map[string][]*actor.Latch
	replicas       *core.Replicas
	ended          bool // the node has ended, so nothing waits for changes
	ticksPaused    bool // the next tick is that of the next round of gossip
	batching       batching
	indexes        map[string]*crdt.Index          // by key: of the version that was read last
	hasSubscribers bool                            // there are subscriptions, so the replicator wants to know what has changed
	renderers      map[string]func(crdt.Value) any // by type: how Value shows it

	sender sender
	counts counts
}

// waiter waits for the end of a read or a write.
type waiter struct {
	done      actor.Latch
	err       error
	item      core.Item // what a read has found
	survivors bool      // see [core.Result]
}

// Ready reports whether this node has received all data that existed when it joined. Until
// then a local read may find nothing. The first node of a zone copies the data from another zone,
// and gives up if none answers for a few seconds.
func (d *Data) Ready() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.core.Ready()
}

// Keys returns the names of all keys that begin with a prefix, sorted.
func (d *Data) Keys(prefix string) []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.core.Keys(prefix)
}

// driver returns the driver that a caller with this level is.
func (l Level) driver() driver {
	if core.Level(l).Local() {
		return byLocalCaller
	}
	return byQuorumCaller
}

// run runs f on the core and dispatches the output, with the core's buffer if [batching] says so.
func (d *Data) run(by driver, f func(c *core.Core, now time.Time) core.Output) {
	now := d.sys.Clock().Now()
	d.mu.Lock()
	out := f(d.core, now)
	unsent, awaited := d.core.Unsent()
	flush := d.batching.next(by, unsent, awaited)
	if flush == flushNow {
		out.Add(d.core.Flush(now))
	}
	out.Sends = d.replicas.Hold(out.Sends)
	d.finish(&out)
	batch := d.core.Save(now)
	if !d.hasSubscribers {
		out.Changed = nil
	}
	resume := d.ticksPaused && !d.isIdle()
	if resume {
		d.ticksPaused = false
	}
	d.mu.Unlock()
	d.dispatch(&out)
	if resume {
		d.pid.Tell(resumeTicks{})
	}
	if len(batch) > 0 {
		d.pid.Tell(save{batch})
	}
	if flush == wakeReplicator {
		d.pid.Tell(flushDeltas{})
	}
}

// isIdle reports whether the replicator needs no tick before the next round of gossip. The caller must hold mu.
func (d *Data) isIdle() bool { return d.core.Idle() && d.replicas.Settled() }

// finish wakes the callers that wait for operations or changes in out. The caller must hold
// mu.
func (d *Data) finish(out *core.Output) {
	for _, r := range out.Done {
		if w := d.waiting[r.Op]; w != nil {
			delete(d.waiting, r.Op)
			w.err, w.item, w.survivors = r.Err, r.Item, r.Survivors
			w.done.Open()
		}
	}
	for _, key := range out.Changed {
		for _, l := range d.watching[key] {
			l.Open()
		}
		delete(d.watching, key)
		if d.indexes[key] != nil && !d.core.Has(key) {
			delete(d.indexes, key)
		}
	}
}

func (d *Data) dispatch(out *core.Output) {
	if len(out.Sends) > 0 {
		out.Problems = append(out.Problems, d.sender.send(out.Sends)...)
	}
	for _, err := range out.Problems {
		d.pid.Tell(problem{err})
	}
	for _, l := range out.Large {
		d.pid.Tell(l)
	}
	if len(out.Changed) > 0 {
		d.pid.Tell(changed{out.Changed})
	}
}

func (d *Data) lookup(key string) (item core.Item, own uint64, ok bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.core.Get(key)
}

// read is lookup for callers of Get. It fails if the node has only a part of the value.
func (d *Data) read(key string) (core.Item, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	item, _, _ := d.core.Get(key)
	return item, d.core.Incomplete(key)
}

// index returns the index that was last made for a key, or nil.
func (d *Data) index(key string) *crdt.Index {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.indexes[key]
}

// keepIndex keeps an index, so that the next read only decodes new elements.
func (d *Data) keepIndex(key string, index *crdt.Index) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.core.Has(key) {
		d.indexes[key] = index
	}
}

// deadline returns the latest time at which a read or a write ends.
func (d *Data) deadline(ctx context.Context, now time.Time) time.Time {
	if at, ok := ctx.Deadline(); ok {
		return at
	}
	return now.Add(d.cfg.timeout())
}

// change merges a delta, and returns the item with it, without a key if it has expired at once. ok
// is false if another change was made on this node since own was read. partial says that the delta has
// only a part of the update, whose rest other nodes may lack. Then, or if the delta hasn't had its full effect on
// another node, a read makes sure that enough nodes have this node's value.
func (d *Data) change(ctx context.Context, delta core.Item, own uint64, level Level, partial bool) (item core.Item, ok bool, err error) {
	var op uint64
	var w *waiter
	d.run(level.driver(), func(c *core.Core, now time.Time) (out core.Output) {
		op, ok, out, err = c.Change(now, d.deadline(ctx, now), delta, own, core.Level(level))
		w = d.wait(op)
		if ok && err == nil {
			d.counts.updates.Add(1)
		}
		item, _, _ = c.Get(delta.Key)
		return out
	})
	if ok && err == nil {
		err = d.await(ctx, op, w)
	}
	if ok && err == nil && !core.Level(level).Local() && (partial || w.survivors) {
		_, err = d.query(ctx, delta.Key, level)
	}
	return item, ok, err
}

// wait returns the waiter for an operation, or nil if op is 0. The caller must hold mu.
func (d *Data) wait(op uint64) *waiter {
	if op == 0 {
		return nil
	}
	w := &waiter{}
	d.waiting[op] = w
	return w
}

// query merges the values that enough other nodes have for a key into this node's value, and
// returns the result, without a key if there is none.
func (d *Data) query(ctx context.Context, key string, level Level) (core.Item, error) {
	var op uint64
	var w *waiter
	d.run(level.driver(), func(c *core.Core, now time.Time) (out core.Output) {
		op, out = c.Query(now, d.deadline(ctx, now), key, core.Level(level))
		w = d.wait(op)
		return out
	})
	err := d.await(ctx, op, w)
	return w.item, err
}

// await waits for the end of an operation.
func (d *Data) await(ctx context.Context, op uint64, w *waiter) error {
	if w == nil {
		return nil
	}
	if err := d.sys.Wait(ctx, &w.done); err != nil {
		d.mu.Lock()
		delete(d.waiting, op)
		if !w.done.IsOpen() {
			w.err = fmt.Errorf("%w: %w", d.core.Explain(op), err)
			d.core.Cancel(op)
		}
		d.mu.Unlock()
	}
	if w.err != nil && errors.Is(w.err, core.ErrNotJoined) {
		if why := d.cluster.Ready(); why != nil {
			return fmt.Errorf("%w: %w", w.err, why)
		}
	}
	return w.err
}

func (d *Data) endError() error {
	if why := d.cluster.Err(); why != nil {
		return fmt.Errorf("%w: %w", actor.ErrStopped, why)
	}
	return fmt.Errorf("%w: the system has stopped: %s", actor.ErrStopped, d.sys.StopReason())
}

// end is called when the node is no member any more. It ends all waits for other nodes and for changes.
func (d *Data) end() { d.endWith((*core.Core).End) }

// stop is called when the replicator has stopped. It also ends the waits for the store.
func (d *Data) stop() { d.endWith((*core.Core).Stop) }

func (d *Data) endWith(end func(c *core.Core, now time.Time, why error) core.Output) {
	now, why := d.sys.Clock().Now(), d.endError()
	d.mu.Lock()
	defer d.mu.Unlock()
	out := end(d.core, now, why)
	d.ended, out.Changed = true, slices.Sorted(maps.Keys(d.watching))
	d.finish(&out)
}

func (d *Data) hasEnded() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.ended
}

// watch returns a latch that opens when the value of a key changes, or the node ends.
func (d *Data) watch(key string) (l *actor.Latch, stop func()) {
	l = new(actor.Latch)
	d.mu.Lock()
	defer d.mu.Unlock()
	d.watching[key] = append(d.watching[key], l)
	return l, func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		if left := slices.DeleteFunc(d.watching[key], func(o *actor.Latch) bool { return o == l }); len(left) > 0 {
			d.watching[key] = left
		} else {
			delete(d.watching, key)
		}
	}
}

func checkName(name string) error {
	if name == "" || len(name) > keyMax || strings.HasSuffix(name, "*") {
		return fmt.Errorf("key %.300q: want 1 to %d bytes, and no * at the end, which stands for a prefix", name, keyMax)
	}
	return nil
}

const keyMax = 1024

type counts struct{ updates, found, missing, failed atomic.Uint64 }

func (c *counts) countGet(found bool, err error) {
	switch {
	case err != nil && !errors.Is(err, ErrDeleted):
		c.failed.Add(1)
	case found:
		c.found.Add(1)
	default:
		c.missing.Add(1)
	}
}
