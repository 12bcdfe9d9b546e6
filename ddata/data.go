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

// renderer converts the value of an item for [Data.Value].
type renderer func(core.Item) (any, error)

// Data is one node's copy of the distributed data. Create it with [Start]. All methods are safe for
// concurrent use.
type Data struct {
	sys     *actor.System
	cluster *cluster.Cluster
	cfg     Config
	self    membership.Node
	env     env
	nameSum uint64    // hash of Config.Name, from which Key.origin is derived
	pid     actor.PID // the replicator on this node

	mu      sync.Mutex // guards the fields below, up to sender
	core    *core.Core
	waiting map[uint64]*waiter // blocked callers, by operation number
	// watching holds, for each key, the latches to open at the key's next change.
	watching map[string][]*actor.Latch
	replicas *core.Replicas
	// ended is set once the node has left the cluster or stopped. [Key.Changes] then doesn't wait
	// for further changes.
	ended bool
	// ticksPaused is set while the replicator is idle and skips its ticks until the next round of
	// gossip.
	ticksPaused bool
	batching    batching
	// indexes caches, for each key, the [crdt.Index] of the version that was read last. The index
	// maps the key's elements to this release's encoding. For a [singleValue], it only records the
	// version that was last found to be decodable.
	indexes map[string]*crdt.Index
	// hasSubscribers is set while any actor is subscribed. Only then is the replicator told which
	// keys have changed.
	hasSubscribers bool
	// renderers maps a type name to the function that converts values of that type for
	// [Data.Value].
	renderers map[string]renderer

	sender sender
	counts counts
	copied actor.Latch // opens when this node is [Data.Ready], has left the cluster or has stopped
	owned  atomic.Bool // set once the store is known to name this cluster as the owner of the keys
}

// waiter passes the result of a pending read or write to the blocked caller. The result is valid
// once done is open.
type waiter struct {
	done actor.Latch
	err  error
	item core.Item // key and value that a read has found
	// survivors is set if another node still has a set element or map entry that the write removed;
	// see [core.Result].
	survivors bool
}

// Ready reports whether this node has received all data that existed when it joined. Until
// then [Key.Peek] and [Data.Keys] may find nothing, and [Key.Get] asks other nodes.
//
// The nodes of a new zone copy the data from another zone. They continue without it if they find no
// reachable zone with distributed data within a few seconds, or if such a zone is silent for 15 s.
func (d *Data) Ready() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.core.Ready()
}

// awaitCopy waits until this node is ready. It returns false if ctx or the node's membership ends
// first.
func (d *Data) awaitCopy(ctx context.Context) bool {
	return d.Ready() || d.sys.Wait(ctx, &d.copied) == nil && d.Ready()
}

// Keys returns the names of all keys that begin with a prefix, sorted.
func (d *Data) Keys(prefix string) []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.core.Keys(prefix)
}

// driver returns whether a caller with the consistency level l works locally (byLocalCaller) or
// waits for other nodes (byQuorumCaller). [batching] uses the result to decide when to send
// buffered messages.
func (l Level) driver() driver {
	if core.Level(l).Local() {
		return byLocalCaller
	}
	return byQuorumCaller
}

// run calls f with the protocol core while holding d.mu, and then performs the actions that f
// returns: it wakes blocked callers, sends messages and starts writes to the store. It also flushes
// the core's buffered messages if [batching] allows that; the parameter by identifies the kind of
// caller.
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

// isIdle reports whether the replicator needs no tick before the next round of gossip. The caller
// must hold mu.
func (d *Data) isIdle() bool { return d.core.Idle() && d.replicas.Settled() }

// finish wakes the goroutines that are waiting for the completed operations or the changed keys
// listed in out. The caller must hold mu.
func (d *Data) finish(out *core.Output) {
	if !d.copied.IsOpen() && (d.ended || d.core.Ready()) {
		d.copied.Open()
	}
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

// dispatch sends the messages in out to other nodes, and passes the warnings and the changed keys
// to the replicator.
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

// lookup returns this node's item for key, and the number of local changes to it. ok is false if
// the key is unknown.
func (d *Data) lookup(key string) (item core.Item, own uint64, ok bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.core.Get(key)
}

// read returns this node's item for key. Unlike lookup, it fails if the value is incomplete because
// it was too large to copy from another node.
func (d *Data) read(key string) (core.Item, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	item, _, _ := d.core.Get(key)
	return item, d.core.Incomplete(key)
}

// readLocal performs a read at the level [Local]. A node that hasn't copied the data yet asks the
// others, because it would otherwise report existing keys as empty.
func (d *Data) readLocal(ctx context.Context, key string) (core.Item, error) {
	d.mu.Lock()
	if d.core.Ready() {
		defer d.mu.Unlock()
		item, _, _ := d.core.Get(key)
		return item, d.core.Incomplete(key)
	}
	loaded := d.core.WasLoaded(key)
	d.mu.Unlock()
	switch {
	case d.cluster.Up().IsOpen():
		return d.ask(ctx, key, byQuorumCaller, func(c *core.Core, now time.Time) (uint64, core.Output) {
			return c.QueryUntilCopied(now, d.deadline(ctx, now), key)
		})
	case loaded:
		return d.read(key)
	}
	// Waiting would be useless in a setup function, which must return before the node joins.
	item, _, _ := d.lookup(key)
	if d.hasEnded() {
		return item, fmt.Errorf("%w: %w", ErrNotEnough, endError(d.cluster))
	}
	return item, fmt.Errorf("%w: %w; read the key once the node is Up, or call Peek", ErrNotEnough, core.ErrNotJoined)
}

// index returns the cached [crdt.Index] of key, which maps the key's elements to this release's
// encoding. It returns nil if there is none.
func (d *Data) index(key string) *crdt.Index {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.indexes[key]
}

// keepIndex caches index, which maps the elements of key to this release's encoding, so that the
// next read has to decode only new elements.
func (d *Data) keepIndex(key string, index *crdt.Index) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.core.Has(key) {
		d.indexes[key] = index
	}
}

// deadline returns the deadline for a read or write: the deadline of ctx if it has one, otherwise
// Config.Timeout after now, or after the first step of an update.
func (d *Data) deadline(ctx context.Context, now time.Time) time.Time {
	if at, ok := ctx.Deadline(); ok {
		return at
	}
	if c, ok := ctx.(begunContext); ok {
		now = c.began
	}
	return now.Add(d.cfg.timeout())
}

// begunContext makes the steps of one update share a single Config.Timeout; see [Data.deadline].
type begunContext struct {
	context.Context
	began time.Time
}

// change merges delta into its key, waits until the consistency level is reached, and returns the
// updated item. The item is zero if the key expired immediately.
//
// own is the key's count of local changes, as returned by the caller's earlier lookup. If the key
// was changed locally since then, change does nothing and ok is false.
//
// In two cases, delta alone may not bring other nodes up to date. change then also reads the key at
// level, because a read repairs outdated replicas:
//
//   - partial is true, which means that delta omits a part of the update that this node already
//     had.
//   - delta didn't have its full effect on another node.
func (d *Data) change(ctx context.Context, delta core.Item, own uint64, level Level, partial bool) (item core.Item, ok bool, err error) {
	var op uint64
	var w *waiter
	d.run(level.driver(), func(c *core.Core, now time.Time) (out core.Output) {
		op, ok, out, err = c.Change(now, d.deadline(ctx, now), delta, own, core.Level(level))
		// Register the waiter under the lock, because out may already contain the result.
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
		err = d.repair(ctx, delta.Key, level)
	}
	return item, ok, err
}

// wait registers and returns a waiter for operation op. It returns nil if op is 0, which means that
// there is nothing to wait for. The caller must hold mu.
func (d *Data) wait(op uint64) *waiter {
	if op == 0 {
		return nil
	}
	w := &waiter{}
	d.waiting[op] = w
	return w
}

// query reads key from as many nodes as level requires, merges their values into this node's value,
// and returns the result. The item is zero if the key doesn't exist.
func (d *Data) query(ctx context.Context, key string, level Level) (core.Item, error) {
	return d.ask(ctx, key, level.driver(), func(c *core.Core, now time.Time) (uint64, core.Output) {
		return c.Query(now, d.deadline(ctx, now), key, core.Level(level))
	})
}

// repair waits until as many nodes as level requires have, and have stored, this node's value of key.
func (d *Data) repair(ctx context.Context, key string, level Level) error {
	_, err := d.ask(ctx, key, level.driver(), func(c *core.Core, now time.Time) (uint64, core.Output) {
		return c.Repair(now, d.deadline(ctx, now), key, core.Level(level))
	})
	return err
}

// catchUp merges the values of key that as many nodes as level requires have. Its item is zero if it
// succeeds, because the merged value may not have spread.
func (d *Data) catchUp(ctx context.Context, key string, level Level) (core.Item, error) {
	return d.ask(ctx, key, level.driver(), func(c *core.Core, now time.Time) (uint64, core.Output) {
		return c.CatchUp(now, d.deadline(ctx, now), key, core.Level(level))
	})
}

// ask waits for the read of key that begin starts. If the read fails, ask returns this node's item
// with the error.
func (d *Data) ask(ctx context.Context, key string, by driver, begin func(*core.Core, time.Time) (uint64, core.Output)) (core.Item, error) {
	var op uint64
	var w *waiter
	d.run(by, func(c *core.Core, now time.Time) (out core.Output) {
		op, out = begin(c, now)
		w = d.wait(op)
		return out
	})
	if err := d.await(ctx, op, w); err != nil {
		item, _, _ := d.lookup(key)
		return item, err
	}
	return w.item, nil
}

// await blocks until operation op, whose waiter is w, has completed, and returns its error. If ctx
// is done first, await cancels the operation.
func (d *Data) await(ctx context.Context, op uint64, w *waiter) error {
	if w == nil {
		return nil
	}
	if err := d.sys.Wait(ctx, &w.done); err != nil {
		d.mu.Lock()
		delete(d.waiting, op)
		// The operation may have completed since Wait returned. If so, keep its result.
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

func endError(cl *cluster.Cluster) error {
	if why := cl.Err(); why != nil {
		return fmt.Errorf("%w: %w", actor.ErrStopped, why)
	}
	return fmt.Errorf("%w: the system has stopped: %s", actor.ErrStopped, cl.System().StopReason())
}

// end is called when the node is no longer a cluster member. It wakes all callers that are waiting
// for other nodes or for changes.
func (d *Data) end() { d.endWith((*core.Core).End) }

// stop is called when the replicator has stopped. It wakes all blocked callers, including those
// that are waiting for the store.
func (d *Data) stop() { d.endWith((*core.Core).Stop) }

func (d *Data) endWith(end func(c *core.Core, now time.Time, why error) core.Output) {
	now, why := d.sys.Clock().Now(), endError(d.cluster)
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

// watch returns a latch that opens when the value of key changes, or when the node leaves the
// cluster or stops. Call stop to unregister the latch.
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
		return fmt.Errorf("the name of a key must have 1 to %d bytes, and no * at the end, which stands for a prefix", keyMax)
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
