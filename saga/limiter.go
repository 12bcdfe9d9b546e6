package saga

import (
	"container/list"
	"context"
	"sync"

	"github.com/troupe-go/troupe/actor"
)

// limiter limits the attempts that run at once, first come, first served. The zero value has no limit.
type limiter struct {
	most    int
	mu      sync.Mutex
	running int
	queue   list.List // a *queuedAttempt for each waiting attempt, oldest first
}

type queuedAttempt struct {
	granted bool // the waiter has received a permit; guarded by limiter.mu
	wake    actor.Latch
}

// acquire waits until the caller may run an attempt, or returns an error when ctx is done. After a
// nil result, the caller must call release.
func (l *limiter) acquire(ctx context.Context, sys *actor.System) error {
	if l.most == 0 {
		return nil
	}
	l.mu.Lock()
	if l.running < l.most {
		l.running++
		l.mu.Unlock()
		return nil
	}
	t := new(queuedAttempt)
	place := l.queue.PushBack(t)
	l.mu.Unlock()

	err := sys.Wait(ctx, &t.wake)
	l.mu.Lock()
	defer l.mu.Unlock()
	// The permit may have been granted just as ctx was cancelled. Report success then, or nobody
	// would release the permit.
	if t.granted {
		return nil
	}
	l.queue.Remove(place)
	return err
}

// release passes a permit to the attempt that has waited the longest, or frees the permit.
func (l *limiter) release() {
	if l.most == 0 {
		return
	}
	l.mu.Lock()
	first := l.queue.Front()
	if first == nil {
		l.running--
		l.mu.Unlock()
		return
	}
	t := l.queue.Remove(first).(*queuedAttempt)
	t.granted = true
	l.mu.Unlock()
	t.wake.Open()
}

func (l *limiter) queued() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.queue.Len()
}
