package cassandra

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/troupe-go/troupe/persistence"
)

// checkEvery is how often a store reads the journal's owner and time.
const checkEvery = time.Second

// health is the result of the latest check.
type health struct {
	onChange func(err error) // may be nil

	mu  sync.Mutex
	err error
	// advised holds the advice that onChange has received during the current outage.
	advised []string
}

// Err implements [persistence.DurableStore]. The store reads the journal at a quorum every second; a single write that fails
// doesn't count, because other replicas may be available.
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

// checkHealth runs until ctx ends. It also lets this process's clock follow the fastest clock.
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

// pause reports whether d has passed before ctx ended.
func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}
