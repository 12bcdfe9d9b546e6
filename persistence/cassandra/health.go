package cassandra

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/troupe-go/troupe/persistence"
)

// checkEvery is the interval of the store's health check, which reads the journal's owner and
// latest timestamp.
const checkEvery = time.Second

// health holds the result of the store's latest periodic health check.
type health struct {
	onChange func(err error) // callback from Config.OnChange, or nil

	mu  sync.Mutex
	err error
	// advised lists the configuration advice already reported during the current outage, so that
	// each is reported once.
	advised []string
}

// Err implements [persistence.DurableStore]. It returns an error if the store is closed, if this
// process may not write to the journal, or if the latest health check failed. That check is a
// quorum read every second. A single failed write doesn't affect Err, because other replicas may be
// available.
func (s *Store) Err() error {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.closed {
		return persistence.ErrClosed
	}
	if err := s.journal.checkOwner(); err != nil {
		return err
	}
	s.health.mu.Lock()
	defer s.health.mu.Unlock()
	return s.health.err
}

// checkHealth checks the journal's availability and owner every checkEvery, until ctx is done. It
// also advances this process's journal clock to the latest time that any writer has published.
func (s *Store) checkHealth(ctx context.Context) {
	for pause(ctx, checkEvery) {
		top, err := s.readTop(ctx)
		err = s.blameReplication(ctx, err, persistence.ErrUnavailable)
		if ctx.Err() != nil {
			return
		}
		s.announcer.observe(top)
		s.health.set(err)
	}
}

func (h *health) set(err error) {
	h.mu.Lock()
	changed := (err == nil) != (h.err == nil) || persistence.IsOwned(err) != persistence.IsOwned(h.err)
	h.err = err
	// Servers that restart are first unreachable, and only then refuse the login. Without a second
	// report, the log would keep blaming the network.
	if m, ok := errors.AsType[*misconfiguration](err); ok && !slices.Contains(h.advised, m.advice) {
		changed, h.advised = true, append(h.advised, m.advice)
	}
	if err == nil {
		h.advised = nil
	}
	h.mu.Unlock()
	if changed && h.onChange != nil {
		h.onChange(err)
	}
}

// pause sleeps for d and returns true, or returns false as soon as ctx is done.
func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}
