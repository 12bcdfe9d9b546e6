package forward

import (
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// StallTimer starts the timer that limits a wait for a full queue. The timer calls the given
// function when the blocked senders should give up.
type StallTimer func(func()) actor.Timer

// AfterIdle returns a function that starts an inactivity timer. The timer fires once the counter
// that progress returns has stayed unchanged for timeout. The counter is read only once per
// timeout, so the timer may fire up to two timeouts after the last change. If progress is nil, the
// timer simply fires after timeout. AfterIdle returns nil if timeout isn't positive.
func AfterIdle(clock actor.Clock, timeout time.Duration, progress func() uint64) StallTimer {
	switch {
	case timeout <= 0:
		return nil
	case progress == nil:
		return func(f func()) actor.Timer { return clock.AfterFunc(timeout, f) }
	}
	return func(f func()) actor.Timer {
		t := &idleTimer{clock: clock, timeout: timeout, progress: progress, f: f}
		t.mu.Lock()
		defer t.mu.Unlock()
		t.seen, t.timer = progress(), clock.AfterFunc(timeout, t.check)
		return t
	}
}

// idleTimer calls f once the progress counter has stayed unchanged for a whole timeout.
type idleTimer struct {
	clock    actor.Clock
	timeout  time.Duration
	progress func() uint64
	f        func()

	mu    sync.Mutex
	seen  uint64
	timer actor.Timer // timer of the next check; nil after firing or Stop
}

func (t *idleTimer) check() {
	now := t.progress()
	t.mu.Lock()
	idle := t.timer != nil && now == t.seen
	if idle {
		t.timer = nil
	} else if t.timer != nil {
		t.seen, t.timer = now, t.clock.AfterFunc(t.timeout, t.check)
	}
	t.mu.Unlock()
	if idle {
		t.f()
	}
}

func (t *idleTimer) Stop() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.timer == nil {
		return false
	}
	t.timer.Stop()
	t.timer = nil
	return true
}
