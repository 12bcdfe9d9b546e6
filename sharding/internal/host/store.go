package host

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/base/ending"
	"github.com/troupe-go/troupe/internal/failure/contain"
)

const (
	// storeTimeout limits a call to the store. It doubles with each consecutive timeout, up to
	// storeTimeoutDoublings times, so that a very large shard can still be read.
	storeTimeout          = 10 * time.Second
	storeTimeoutDoublings = 5
	// maxStoreFailing is how long the store may fail before the node counts as not ready.
	maxStoreFailing = 30 * time.Second
	// storeLogEvery is the time between two warnings about the store.
	storeLogEvery = time.Minute
)

// callStore calls the user's store with a context that is cancelled after limit, and waits for the
// call to return. late, if not nil, is called at the limit, even if the store ignores its context.
func callStore(ctx context.Context, clock actor.Clock, limit time.Duration, late func(error), call func(context.Context) error) (err error) {
	during := ending.New()
	defer during.End(context.Canceled)
	defer ending.AfterFunc(ctx, func() { during.End(context.Canceled) })()
	timeout := fmt.Errorf("no answer within %v", limit)
	var expired atomic.Bool
	defer clock.AfterFunc(limit, func() {
		expired.Store(true)
		if late != nil {
			late(timeout)
		}
		during.End(context.Canceled)
	}).Stop()
	defer contain.Panic(func(p *actor.PanicError) { err = fmt.Errorf("the store panics: %v", p.Value) })
	if err = call(during); err != nil && expired.Load() && !errors.Is(err, ErrReplaced) {
		return timeout
	}
	return err
}

// checkedStore adds timeouts to the store of remembered entities. It records for which of this node's
// shards the store is failing, and logs that once for all of them. It is safe for concurrent use.
type checkedStore struct {
	wrappedStore
	sys  *actor.System
	name string

	mu       sync.Mutex
	failing  map[uint32]storeFailure // the latest failure of each affected shard
	since    time.Time               // when the current series of failures began
	latest   time.Time               // when the latest failure occurred
	loggedAt time.Time
}

type storeFailure struct {
	err      error
	timeouts int // the number of consecutive timeouts
}

func (s *checkedStore) call(ctx context.Context, shard uint32, f func(context.Context) error) error {
	s.mu.Lock()
	timeouts := s.failing[shard].timeouts
	s.mu.Unlock()
	var late atomic.Bool
	err := errors.New("the store calls runtime.Goexit") // replaced below if the call returns
	defer func() {
		if err == nil || !late.Load() {
			s.record(ctx, shard, storeFailure{err, timeouts})
		}
	}()
	err = callStore(ctx, s.sys.Clock(), storeTimeout<<min(timeouts, storeTimeoutDoublings), func(err error) {
		late.Store(true)
		s.record(ctx, shard, storeFailure{err, timeouts + 1})
	}, f)
	if errors.Is(err, ErrReplaced) {
		s.sys.Publish(component.Refusal{Err: err})
	}
	return err
}

// record notes the outcome of a call, unless its shard has stopped.
func (s *checkedStore) record(ctx context.Context, shard uint32, f storeFailure) {
	now := s.sys.Clock().Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case ctx.Err() != nil:
	case f.err == nil:
		delete(s.failing, shard)
		if len(s.failing) == 0 && !s.loggedAt.IsZero() {
			s.since, s.loggedAt = time.Time{}, time.Time{}
			s.sys.Log().Info().Str("sharding", s.name).Msg("the store of remembered entities works again")
		}
	default:
		if len(s.failing) == 0 && (s.since.IsZero() || now.Sub(s.latest) > maxStoreFailing) {
			s.since = now
		}
		s.failing[shard], s.latest = f, now
		if s.loggedAt.IsZero() || now.Sub(s.loggedAt) >= storeLogEvery {
			s.loggedAt = now
			s.sys.Log().Warn().Str("sharding", s.name).Uint32("shard", shard).Int("shards", len(s.failing)).Err(f.err).
				Msg("the store of remembered entities fails; new entities can't start until it recovers")
		}
	}
}

// forget forgets the failure of a shard that has stopped. s may be nil.
func (s *checkedStore) forget(shard uint32) {
	if s != nil {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.failing, shard)
	}
}

// errOf returns why the latest call for a shard has failed, or nil. s may be nil.
func (s *checkedStore) errOf(shard uint32) error {
	if s == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if f, ok := s.failing[shard]; ok {
		// The error isn't wrapped, because an asker must not mistake it for the outcome of its own
		// request.
		return fmt.Errorf("the store of remembered entities fails: %v", f.err)
	}
	return nil
}

// lastingErr returns an error if the store has been failing for maxStoreFailing. s may be nil.
func (s *checkedStore) lastingErr() error {
	if s == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.failing) == 0 || s.sys.Clock().Now().Sub(s.since) < maxStoreFailing {
		return nil
	}
	first := slices.Min(slices.Collect(maps.Keys(s.failing))) //det:ok the minimum has no order
	return fmt.Errorf("the store of remembered entities fails for %d shards, in which no new entity can start: %v", len(s.failing), s.failing[first].err)
}

// wrappedStore is a [Store] whose calls all pass through the function around.
type wrappedStore struct {
	store  Store
	around func(ctx context.Context, shard uint32, call func(context.Context) error) error
}

func (s wrappedStore) Open(ctx context.Context, shard uint32, epoch actor.Epoch) (ids []string, err error) {
	err = s.around(ctx, shard, func(ctx context.Context) (err error) {
		ids, err = s.store.Open(ctx, shard, epoch)
		return err
	})
	return ids, err
}

func (s wrappedStore) Update(ctx context.Context, shard uint32, epoch actor.Epoch, started, stopped []string) error {
	return s.around(ctx, shard, func(ctx context.Context) error { return s.store.Update(ctx, shard, epoch, started, stopped) })
}
