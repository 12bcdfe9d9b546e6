package cassandra

import (
	"context"
	"sync"
)

// locks provides a mutex for each persistence id, which exists only while it is held or awaited.
// The zero value is ready for use.
type locks struct {
	mu   sync.Mutex
	used map[string]*idLock
}

type idLock struct {
	held  chan struct{} // contains one element while the lock is held
	users int           // number of goroutines that hold or wait for the lock
}

// lock acquires the lock for id, in order of arrival, and returns the function that releases it. It
// fails if ctx is done first.
func (l *locks) lock(ctx context.Context, id string) (unlock func(), err error) {
	one := l.use(id)
	select {
	case one.held <- struct{}{}:
		return func() {
			<-one.held
			l.leave(id, one)
		}, nil
	case <-ctx.Done():
		l.leave(id, one)
		return nil, ctx.Err()
	}
}

func (l *locks) use(id string) *idLock {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.used == nil {
		l.used = map[string]*idLock{}
	}
	one := l.used[id]
	if one == nil {
		one = &idLock{held: make(chan struct{}, 1)}
		l.used[id] = one
	}
	one.users++
	return one
}

func (l *locks) leave(id string, one *idLock) {
	l.mu.Lock()
	defer l.mu.Unlock()
	one.users--
	if one.users == 0 {
		delete(l.used, id)
	}
}
