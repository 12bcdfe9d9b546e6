package postgres

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/persistence"
)

// probeEvery is how often a failing store attempts a test write. Only a successful test write makes
// the store healthy again, so its health doesn't flap faster than this when only some writes fail.
const probeEvery = time.Second

// health records whether writes work, judging by the latest attempts.
type health struct {
	onChange func(err error) // Config.OnChange callback; may be nil
	probe    func(ctx context.Context) error

	// unconfirmed is true if Store.Err has returned nil since the last periodic check of the
	// database. That check (see checkIdle) queries the database only in this case, so it is skipped
	// while nobody monitors the store.
	unconfirmed atomic.Bool

	mu        sync.Mutex
	lastError error // most recent write failure; nil while the store is healthy
	ctx       context.Context
	stop      context.CancelFunc
	probing   sync.WaitGroup
}

func newHealth(onChange func(err error), probe func(ctx context.Context) error) *health {
	h := &health{onChange: onChange, probe: probe}
	h.ctx, h.stop = context.WithCancel(context.Background())
	return h
}

func (h *health) err() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.unconfirmed.Store(h.lastError == nil)
	return h.lastError
}

// failed marks the store as unhealthy because a write failed with err, and starts test writes that
// continue until one succeeds. It ignores nil, and errors that the write itself caused, such as a
// conflict.
func (h *health) failed(err error) {
	if err == nil || refused(err) && !persistence.IsOwned(err) {
		return
	}
	h.mu.Lock()
	first := h.lastError == nil && h.ctx.Err() == nil
	h.lastError = err
	if first {
		h.probing.Go(h.recover)
	}
	h.mu.Unlock()
	if first && h.onChange != nil {
		h.onChange(err)
	}
}

// recover attempts a small test write every probeEvery. When one succeeds, it marks the store as
// healthy, calls Config.OnChange and returns.
func (h *health) recover() {
	ticks := time.NewTicker(probeEvery)
	defer ticks.Stop()
	for {
		select {
		case <-ticks.C:
		case <-h.ctx.Done():
			return
		}
		err := h.probe(h.ctx)
		if err != nil && h.ctx.Err() != nil {
			return
		}
		h.mu.Lock()
		h.lastError = err
		h.mu.Unlock()
		if err == nil {
			if h.onChange != nil {
				h.onChange(nil)
			}
			return
		}
	}
}

func (h *health) close() {
	h.mu.Lock() // so that no probe starts during the wait
	h.stop()
	h.mu.Unlock()
	h.probing.Wait()
}
