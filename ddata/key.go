package ddata

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"

	"github.com/cespare/xxhash/v2"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/ddata/internal/core"
	"github.com/troupe-go/troupe/ddata/internal/crdt"
	"github.com/troupe-go/troupe/internal/wire"
)

// Key is a handle for reading and updating one named, replicated value of type T. Create it with
// [Use]. It is safe for concurrent use.
type Key[T Type[T]] struct {
	data *Data
	name string
	typ  string

	// origin is a hash of the names of the data and the key. It marks the values that were read
	// from this key.
	origin uint64
	// indexed is set if two releases of the program may encode the same set element or map key
	// differently. Reads then normalise the encodings with a [crdt.Index].
	indexed bool
	// single is set if T holds one value, which must be decodable for a read to succeed.
	single bool
}

// Use returns a handle for the key called name, whose value has type T. The name must be 1 to 1024
// bytes long, and must not end with *.
//
//	carts, err := ddata.Use[ddata.ORSet[string]](data, "carts")
//
// Use fails if an element type of T isn't registered. If nodes use one key with different types,
// they log an error and don't merge each other's values.
func Use[T Type[T]](d *Data, name string) (Key[T], error) {
	var zero T
	typ, err := zero.typeName(d.sys.Registry())
	if err == nil {
		err = checkName(name)
	}
	if err == nil && zero.kind() != crdt.KindRegister && d.cfg.expires(name) {
		err = errors.New("its keys expire, see Config.Expire; only an LWWRegister can")
	}
	if err != nil {
		return Key[T]{}, fmt.Errorf("use %s: %w", wire.Excerpt(name), err)
	}
	single, ok := any(zero).(singleValue)
	k := Key[T]{d, name, typ, d.nameSum ^ xxhash.Sum64String(name), zero.canonicalizer(d.sys.Scope()) != nil, ok && single.needsCheck()}
	d.addRenderer(typ, func(i core.Item) (any, error) {
		value := k.wrap(i, nil)
		return value.render(), k.checkDecodes(i, value)
	})
	return k, nil
}

// Name returns the name of the key.
func (k Key[T]) Name() string { return k.name }

// wrap converts the untyped replicated value of i to the key's type T. earlier is nil, or an
// index of the elements that were already decoded for another version of the value; wrap doesn't
// decode those elements again.
func (k Key[T]) wrap(i core.Item, earlier *crdt.Index) T {
	var zero T
	v := untyped{value: i.Value, base: i.Value, env: &k.data.env, key: i.Key, origin: k.origin}
	if k.indexed {
		v.load(i.Value, earlier, zero.canonicalizer(v.env.scope))
	}
	return zero.wrap(v)
}

func (k Key[T]) value(i core.Item, ok bool) (value T, err error) {
	var zero T
	switch {
	case !ok:
		return k.wrap(core.Item{}, nil), nil
	case i.Value == nil:
		return zero, ErrDeleted
	case i.Type != k.typ && !sameType(k.data.sys.Registry(), i.Type, k.typ):
		return zero, fmt.Errorf("it is used for %s, not for %s", i.Type, k.typ)
	case !k.indexed:
		return k.wrap(i, nil), nil
	}
	earlier := k.data.index(i.Key)
	value = k.wrap(i, earlier)
	if index := value.unwrap().index; index != earlier {
		k.data.keepIndex(i.Key, index)
	}
	return value, nil
}

// checkDecodes returns an error if value, which was made from the item i, is a [singleValue] that
// can't be decoded. It remembers the last good version, so that only changes are decoded.
func (k Key[T]) checkDecodes(i core.Item, value T) error {
	if !k.single || i.Value == nil {
		return nil
	}
	var checked crdt.Value
	if index := k.data.index(i.Key); index != nil {
		checked = index.Stored
	}
	if crdt.Same(checked, i.Value) {
		return nil
	}
	err := any(value).(singleValue).errSince(checked)
	if err == nil {
		k.data.keepIndex(i.Key, &crdt.Index{Stored: i.Value, Value: i.Value})
	}
	return err
}

// Get reads the key from as many nodes as level requires and returns its value, or the empty value
// if it was never set.
//
// With [Local], Get doesn't block once the node has copied the data; see [Data.Ready]. Until then
// it reads from a majority. Before the node is Up, it fails with [ErrNotEnough], unless the key was
// loaded from the node's store.
//
// Get fails if this node can't decode the value of an [LWWRegister] or a [Custom]. Sets and maps
// stay readable, and report undecodable elements with their method Err.
func (k Key[T]) Get(ctx context.Context, level Level) (T, error) {
	if core.Level(level).Local() {
		return k.result(k.data.readLocal(ctx, k.name))
	}
	return k.result(k.data.query(ctx, k.name, level))
}

// Peek returns this node's value of the key, and never blocks. Until the node has copied the data,
// the value may be empty although the key was set long ago, so use Peek only where that is
// harmless, as for a cache or a hint.
func (k Key[T]) Peek() (T, error) { return k.result(k.data.read(k.name)) }

// result converts the outcome of a read to the results of [Key.Get], and counts the read.
func (k Key[T]) result(item core.Item, err error) (T, error) {
	value, wrong := k.value(item, item.Key != "")
	if k.single && wrong == nil {
		wrong = k.checkDecodes(item, value)
	}
	k.data.counts.countGet(item.Value != nil, cmp.Or(err, wrong))
	if err == nil {
		err = wrong
	}
	if err != nil {
		return value, fmt.Errorf("get %q: %w", k.name, err)
	}
	return value, nil
}

// Update changes the value of the key, waits until level is reached, and returns this node's value,
// even if there is an error. modify receives the current value and returns the new one. It must be
// pure, because it may run more than once. With [Local], Update blocks only if the key is durable.
//
// An error doesn't always mean that the value is unchanged:
//
//   - After [ErrNotEnough], [ErrTooFewNodes] or [ErrNotStored], the change was made on this node,
//     and will be replicated.
//   - The error may report that another node has deleted the key ([ErrDeleted]) or uses it for
//     another type. With [Local], the change then wasn't made. With other levels, it may have been
//     made on this node.
//   - After any other error, the change wasn't made.
//
// Update fails with codec.ErrTooLarge if an element exceeds the codec.MaxSize of its type. If other
// nodes have the data, it also does so if it would enlarge the value beyond nearly 64 MiB, or if
// neither the change nor the resulting value fits into a message; see remote.Config.LargeMax.
//
// Once the node has transferred its data in order to leave the cluster, or has stopped, the error
// wraps [actor.ErrStopped] and gives the reason.
//
// If modify reads a value or an element that this node can't decode, Update fails and changes
// nothing. modify can still replace or remove such a value without reading it.
//
// modify should derive its result from its argument. A result that is built from something else,
// such as a zero value or an earlier read, is accepted only where the intent is clear: it replaces
// the content of a register, its elements are added to a [GSet], or it becomes the value of an
// empty key. Otherwise Update fails.
//
// If modify removes or clears something, or reads its argument in order to decide, Update first
// reads the key at level and calls modify again. A removal at [Majority] thus cancels every addition
// that a majority had acknowledged before. If that read fails, modify is applied to what this node
// has, and Update returns the read's error; repeat the update to complete the removal. With [Local],
// modify receives only what this node has, which on a new node may be nothing. The same holds at
// every level for the types that only grow: [GSet], [GCounter] and [Flag].
//
// Update also reads first if modify changes an existing counter, GSet, Flag or [Custom] in a map, so
// that the change doesn't undo an acknowledged removal of that value.
//
// A read at level also follows the change, in order to repair other nodes, if part of the update had
// no effect on this node, as in a retry, or if another node still has an entry that it removes.
func (k Key[T]) Update(ctx context.Context, level Level, modify func(T) T) (value T, err error) {
	fail := func(err error) (T, error) { return value, fmt.Errorf("update %q: %w", k.name, err) }
	prior := newPriorRead(level)
	for {
		item, own, ok := k.data.lookup(k.name)
		if value, err = k.value(item, ok); err != nil {
			return fail(err)
		}
		arg := value.unwrap()
		arg.prior = prior
		v := modified(value.wrap(arg), modify)
		omitted := v.omitted && !prior.hasSpread(item.Value)
		v.rebase(&arg, value.kind())
		switch {
		case prior.isDue():
			ctx, level = prior.perform(ctx, k.data, k.name, level)
			continue
		case v.err != nil:
			return fail(v.err)
		case v.delta == nil && prior.failure() != nil:
			return fail(prior.failure())
		case v.delta == nil && prior.hasSpread(item.Value):
			return value, nil
		case v.delta == nil:
			// There is nothing to write, but the current value may not have reached the store or
			// enough other nodes yet. A read at the same level ensures both.
			if err := k.data.repair(ctx, k.name, level); err != nil {
				return fail(err)
			}
			return k.Peek()
		}
		// modify ran without the lock. If another local update came first, done is false and the
		// loop starts again, because both deltas may use the same sequence numbers.
		item, done, err := k.data.change(ctx, core.Item{Key: k.name, Type: cmp.Or(item.Type, k.typ), Value: v.storedChange()}, own, level, omitted)
		if done && (err == nil || errors.Is(err, ErrNotStored)) {
			err = cmp.Or(prior.failure(), err)
		}
		if err != nil {
			value, _ = k.value(item, item.Key != "")
			return fail(err)
		}
		if done {
			return k.value(item, item.Key != "")
		}
	}
}

// perform reads key at level. It returns the context and the level for the rest of the update. If
// the read fails, the change is still made on this node, as it is for any update that finds too few
// nodes, but it doesn't wait for them a second time.
func (p *priorRead) perform(ctx context.Context, d *Data, key string, level Level) (context.Context, Level) {
	if p.met == needsNothing {
		ctx = begunContext{ctx, d.sys.Clock().Now()}
	}
	p.met = need(p.needed.Load())
	read := d.query
	if p.met == needsRemovals {
		read = d.catchUp
	}
	item, err := read(ctx, key, level)
	p.err = err
	if err != nil {
		return ctx, Local
	}
	p.found = item.Value
	return ctx, level
}

// Delete removes the key, on all nodes. It can't be used again for [Config.DeletedFor].
func (k Key[T]) Delete(ctx context.Context, level Level) error {
	for {
		_, own, _ := k.data.lookup(k.name)
		if _, done, err := k.data.change(ctx, core.Item{Key: k.name, Type: k.typ}, own, level, false); err != nil {
			return fmt.Errorf("delete %q: %w", k.name, err)
		} else if done {
			return nil
		}
	}
}

// Changes waits until the node has copied the data; see [Data.Ready]. It then yields the current
// value of the key and each new value, blocking in between.
//
// The iteration stops when ctx is done, the key is deleted, or the node leaves the cluster or stops.
// If the value changes faster than the caller consumes it, only the latest value is yielded.
// A value that would make [Key.Get] fail because it can't be decoded is skipped.
func (k Key[T]) Changes(ctx context.Context) iter.Seq[T] {
	return func(yield func(T) bool) {
		if !k.data.awaitCopy(ctx) {
			return
		}
		var last core.Item
		for first := true; k.yieldNext(ctx, yield, &last, first); first = false {
		}
	}
}

// yieldNext performs one step of the iterator [Key.Changes]: it passes the key's current value to
// yield, and waits until the value changes. It returns false if the iteration is over. *last holds
// the item of the previous step, and is ignored if first is true.
func (k Key[T]) yieldNext(ctx context.Context, yield func(T) bool, last *core.Item, first bool) bool {
	// Watch before reading, so that a change right after the read isn't missed.
	latch, stop := k.data.watch(k.name)
	defer stop()
	ended := k.data.hasEnded()
	item, _, ok := k.data.lookup(k.name)
	value, err := k.value(item, ok)
	if err != nil || ended && !first && crdt.Same(last.Value, item.Value) {
		return false
	}
	*last = item
	return (k.checkDecodes(item, value) != nil || yield(value)) && !ended && k.data.sys.Wait(ctx, latch) == nil
}

// Changed is the message that tells a subscriber the current value of a key. See [Key.Subscribe].
type Changed[T any] struct {
	// Key is the name of the key.
	Key string
	// Value is the current value.
	Value T
	// Deleted is true if the key was deleted or has expired. Value is then empty.
	Deleted bool
}

// Subscribe sends who, an actor on this node, a [Changed] with the current value if the key exists,
// and another one after each change, until the actor stops or is unsubscribed. A subscriber whose
// mailbox is full misses changes, but receives the current value within a second after the mailbox
// has free capacity again. The ref of an entity stays subscribed until it is unsubscribed or this
// node stops. A value that would make [Key.Get] fail because it can't be decoded isn't sent.
func (k Key[T]) Subscribe(who actor.Addressable) { k.subscribe(k.name, who) }

// SubscribePrefix is like Subscribe, but subscribes to all keys whose names begin with k's name.
func (k Key[T]) SubscribePrefix(who actor.Addressable) { k.subscribe(k.name+"*", who) }

func (k Key[T]) subscribe(name string, who actor.Addressable) {
	_, unchecked := who.(interface{ WantsUndecodable() }) // implemented by package cache
	k.data.pid.Tell(subscribe{key: name, who: who.PID(), make: func(i core.Item) any {
		value, err := k.value(i, true)
		if err == nil && !unchecked {
			err = k.checkDecodes(i, value)
		}
		if err != nil && i.Value != nil {
			return nil // the value has another type or can't be decoded, which was logged
		}
		return Changed[T]{Key: i.Key, Value: value, Deleted: i.Value == nil}
	}})
}

// Unsubscribe cancels the subscriptions of who that were made with k.Subscribe and
// k.SubscribePrefix.
func (k Key[T]) Unsubscribe(who actor.Addressable) {
	k.data.pid.Tell(unsubscribe{k.name, who.PID()})
	k.data.pid.Tell(unsubscribe{k.name + "*", who.PID()})
}
