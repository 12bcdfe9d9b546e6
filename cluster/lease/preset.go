package lease

import (
	"cmp"
	"context"
	"time"
)

// preset wraps a store to carry the options of [WithTTL] and [Watched]. [New] applies them to each
// lease that is created on the store.
type preset struct {
	Store
	ttl   time.Duration
	watch bool
}

// WithTTL wraps store so that ttl is the default for [Settings].TTL of the leases on it. Use it to
// configure leases that other packages create, such as the leases of singletons and shards.
func WithTTL(store Store, ttl time.Duration) Store { return preset{Store: store, ttl: ttl} }

// TTLOf returns the TTL that [WithTTL] has given to a store, or 0 if the store has none.
func TTLOf(store Store) time.Duration {
	_, s, _ := unwrap(store, Settings{})
	return s.TTL
}

// Watched wraps store so that its leases can be taken over sooner after their holder dies. An owner
// that doesn't hold a lease then reads its record every [Settings].RenewEvery. The wait of one TTL
// therefore starts at about the holder's last renewal, instead of at the first call of
// [Lease.Acquire].
//
// Watched suits leases that every node creates at startup, such as the leases of singletons.
func Watched(store Store) Store { return preset{Store: store, watch: true} }

// unwrap removes the wrappers that [WithTTL] and [Watched] have added to store. It returns the
// underlying store, s with the wrapper's TTL if s had none, and whether Watched was applied.
func unwrap(store Store, s Settings) (_ Store, _ Settings, watch bool) {
	for {
		p, ok := store.(preset)
		if !ok {
			return store, s, watch
		}
		store, s.TTL, watch = p.Store, cmp.Or(s.TTL, p.ttl), watch || p.watch
	}
}

// watchLater schedules the next read of a [Watched] lease's record, unless the system has stopped.
func (l *Lease) watchLater() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.sys.Stopped().IsOpen() {
		l.watch = l.sys.Clock().AfterFunc(l.RenewEvery, func() {
			if !l.sys.Stopped().IsOpen() {
				l.sys.Executor().Go(l.watchNow)
			}
		})
	}
}

func (l *Lease) watchNow() {
	if _, held := l.Check(); !held {
		if found, err := l.get(context.Background()); err == nil {
			// Called only to record when this version was first seen.
			l.otherHolder(found)
		}
	}
	l.watchLater()
}
