package ddata

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/ddata/internal/core"
	"github.com/troupe-go/troupe/ddata/internal/crdt"
	"github.com/troupe-go/troupe/internal/started"
)

// Data is one node's copy of the shared data. Make it with [Start]. All methods are safe
// for concurrent use.
type Data struct {
	sys  *actor.System
	cfg  Config
	self membership.Node
	path string    // of the replicator on every node
	pid  actor.PID // the replicator on this node

	mu       sync.Mutex // guards the fields below
	core     *core.Core
	waiting  map[uint64]*waiter // by operation
	watching map[string][]*actor.Latch
	flushing bool                            // the replicator has been told to send new changes
	asked    bool                            // callers have sent requests since the last message of another node
	followed bool                            // there are subscriptions, so the replicator wants to know what has changed
	shows    map[string]func(crdt.Value) any // by type: how Value shows it

	counts counts
}

// waiter waits for the end of a read or a write.
type waiter struct {
	done actor.Latch
	err  error
	item core.Item // what a read has found
}

// Start begins to share data on this node. It blocks until the durable keys are read from
// the store, for up to two minutes. The node then copies the existing data from another node,
// see [Data.Ready]. Sharing ends with the system.
func Start(cl *cluster.Cluster, cfg Config) (*Data, error) {
	d, err := start(cl, cfg)
	if err != nil {
		return nil, fmt.Errorf("start shared data %q: %w", cfg.name(), err)
	}
	return d, nil
}

func start(cl *cluster.Cluster, cfg Config) (*Data, error) {
	if err := errors.Join(cfg.Validate(), Register(cl.System().Registry())); err != nil {
		return nil, err
	}
	sys := cl.System()
	coreConfig := core.Config{
		Self: cl.Self(), GossipEvery: cfg.gossipEvery(), ResendEvery: resendEvery,
		DeletedFor: cfg.deletedFor(), PruneAfter: cfg.pruneAfter(), Expire: cfg.Expire,
		KeyBytes: cfg.keyBytes(), AllBytes: cfg.allBytes(), Random: sys.Rand("ddata " + cfg.name()),
	}
	if cfg.Store != nil {
		coreConfig.Durable = cfg.durable
	}
	d := &Data{
		sys: sys, cfg: cfg, self: cl.Self(), path: "/system/ddata-" + cfg.name(),
		waiting: map[uint64]*waiter{}, watching: map[string][]*actor.Latch{}, core: core.New(coreConfig),
	}
	if err := d.load(); err != nil {
		return nil, err
	}
	d.pid = sys.RefAt("", d.path)
	if _, err := sys.Internal().Spawn("ddata-"+cfg.name(), func() actor.Actor { return &replicator{d: d, cluster: cl} }); err != nil {
		return nil, err
	}
	if err := started.Put(sys, cfg.name(), d); err != nil {
		return nil, err
	}
	return d, cl.Declare(cluster.Declaration{
		Kind: "shared data", Name: cfg.name(), Role: cfg.Role, Everywhere: true,
		Should: cfg.compared(),
	})
}

// resendEvery is how often a read or a write repeats its request to nodes that haven't
// answered.
const resendEvery = 500 * time.Millisecond

// Ready reports whether this node has received all data that existed when it joined. Until
// then a local read may find nothing.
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

// do runs f on the core, and carries out the output, with all that is new on this node. Only
// the replicator calls it.
func (d *Data) do(f func(c *core.Core, now time.Time) core.Output) {
	d.run(f, func(_, awaited bool) bool {
		d.asked, d.flushing = awaited, false
		return true
	})
}

// ask is do for callers who want a level. Local changes go out when the replicator has its next
// turn. Whoever waits for other nodes asks them at once; but if others already wait, when the next
// message of another node arrives, or at the next tick: by then there are often more requests, and
// they need only one message.
func (d *Data) ask(level Level, f func(c *core.Core, now time.Time) core.Output) {
	wake := false
	d.run(f, func(unsent, awaited bool) (now bool) {
		if awaited && !core.Level(level).Local() {
			now, d.asked = !d.asked, true
			return now
		}
		wake = unsent && !d.flushing
		d.flushing = d.flushing || wake
		return false
	})
	if wake {
		d.pid.Tell(sendNews{})
	}
}

// run runs f on the core and carries out the output. flush decides whether that includes what
// the core hasn't sent yet.
func (d *Data) run(f func(c *core.Core, now time.Time) core.Output, flush func(unsent, awaited bool) bool) {
	now := d.sys.Clock().Now()
	d.mu.Lock()
	out := f(d.core, now)
	if flush(d.core.Unsent()) {
		out.Sends = append(out.Sends, d.core.Flush(now).Sends...)
	}
	d.finish(out)
	batch := d.core.Save(now)
	if !d.followed {
		out.Changed = nil
	}
	d.mu.Unlock()
	d.carryOut(out)
	if len(batch) > 0 {
		d.pid.Tell(save{batch})
	}
}

// finish wakes the callers that wait for operations or changes in out. The caller must hold
// mu.
func (d *Data) finish(out core.Output) {
	for _, r := range out.Done {
		if w := d.waiting[r.Op]; w != nil {
			delete(d.waiting, r.Op)
			w.err, w.item = r.Err, r.Item
			w.done.Open()
		}
	}
	for _, key := range out.Changed {
		for _, l := range d.watching[key] {
			l.Open()
		}
		delete(d.watching, key)
	}
}

func (d *Data) carryOut(out core.Output) {
	d.send(out.Sends)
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

// look returns this node's value of a key.
func (d *Data) look(key string) (item core.Item, own uint64, ok bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.core.Get(key)
}

// deadline returns the latest time at which a read or a write ends.
func (d *Data) deadline(ctx context.Context, now time.Time) time.Time {
	if at, ok := ctx.Deadline(); ok {
		return at
	}
	return now.Add(d.cfg.timeout())
}

// change merges a delta, and returns the item with it, without a key if it has expired at once. ok
// is false if another change was made on this node since own was read.
func (d *Data) change(ctx context.Context, delta core.Item, own uint64, level Level) (item core.Item, ok bool, err error) {
	var op uint64
	var w *waiter
	d.ask(level, func(c *core.Core, now time.Time) (out core.Output) {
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
	d.ask(level, func(c *core.Core, now time.Time) (out core.Output) {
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
		defer d.mu.Unlock()
		if delete(d.waiting, op); !w.done.IsOpen() {
			d.core.Cancel(op)
			return fmt.Errorf("%w: %w", ErrNotEnough, err)
		}
	}
	return w.err
}

// watch returns a latch that opens when the value of a key changes.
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

// replica identifies the changes of this node.
func (d *Data) replica() crdt.Replica { return crdt.Replica(d.self.UID) }

// checkName returns an error for an invalid name of a key.
func checkName(name string) error {
	if name == "" || len(name) > keyMax || strings.HasSuffix(name, "*") {
		return fmt.Errorf("key %.300q: want 1 to %d bytes, and no * at the end, which stands for a prefix", name, keyMax)
	}
	return nil
}

const keyMax = 1024
