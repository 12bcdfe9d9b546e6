package lease

import (
	"cmp"
	"context"
	"time"
)

// preset is a store with settings for the leases that other packages create on it.
type preset struct {
	Store
	ttl   time.Duration
	watch bool
}

// WithTTL returns a store whose leases have this TTL unless their [Settings] name another. It
// is for leases that other packages create, such as those of singletons and shards.
func WithTTL(store Store, ttl time.Duration) Store { return preset{Store: store, ttl: ttl} }

// TTLOf returns the TTL that [WithTTL] has given to a store, or 0 if the store has none.
func TTLOf(store Store) time.Duration {
	_, s, _ := unwrap(store, Settings{})
	return s.TTL
}

// Watched returns a store whose leases are watched: while another owner has such a lease, this
// one reads it every [Settings].RenewEvery. So when that owner dies, the time since its last
// renewal counts, and not only the time since this owner wanted the lease.
//
// It suits leases that every node creates at its start, such as those of singletons.
func Watched(store Store) Store { return preset{Store: store, watch: true} }

// unwrap returns the store itself, and s with what is preset for it.
func unwrap(store Store, s Settings) (_ Store, _ Settings, watch bool) {
	for {
		p, ok := store.(preset)
		if !ok {
			return store, s, watch
		}
		store, s.TTL, watch = p.Store, cmp.Or(s.TTL, p.ttl), watch || p.watch
	}
}

// watchLater reads the lease after a while.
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
			l.otherHolder(found)
		}
	}
	l.watchLater()
}
