package reminder

import (
	"fmt"
	"maps"
	"slices"
	"sync"
)

// health has the errors of the store that keep the workers on this node from delivering, and the reminders that
// fail again and again. The zero value is ready for use.
type health struct {
	// report, if it isn't nil, gets the first error after each change.
	report func(error)
	// reportFailing, if it isn't nil, gets the description of the failing reminders after each change.
	reportFailing func(error)

	mu      sync.Mutex
	failed  map[int]error          // by the first slice of the worker
	failing map[int]failingSummary // likewise
}

// setFailing records the failing reminders of a worker.
func (h *health) setFailing(worker Slices, s failingSummary) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.failing[worker.From] == s {
		return
	}
	if h.failing == nil {
		h.failing = map[int]failingSummary{}
	}
	h.failing[worker.From] = s
	var all failingSummary
	for _, from := range slices.Sorted(maps.Keys(h.failing)) {
		all = all.plus(h.failing[from])
	}
	if h.reportFailing != nil {
		h.reportFailing(all.err())
	}
}

// set records the error of a worker; nil says that the store works or the worker has stopped.
func (h *health) set(worker Slices, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.failed == nil {
		h.failed = map[int]error{}
	}
	h.failed[worker.From] = err
	if err == nil {
		delete(h.failed, worker.From)
	}
	if h.report != nil {
		h.report(h.first())
	}
}

// first returns the error of the first worker that has one. The caller holds mu.
func (h *health) first() error {
	if len(h.failed) == 0 {
		return nil
	}
	return h.failed[slices.Sorted(maps.Keys(h.failed))[0]]
}

// Err returns why the workers on this node can't read reminders or store deliveries, or nil. The doctor reports it
// as reminder-store-down. It reflects their last attempts, which are about ten seconds apart at most. Deliveries that an entity
// doesn't confirm are published as [Failed] instead, and reported as reminders-failing. Err doesn't block.
func (s *Service[M]) Err() error { return s.untyped.err() }

func (s *service) err() error {
	h := &s.health
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.failed) == 0 {
		return nil
	}
	return fmt.Errorf("reminders %q aren't delivered: %w", s.cfg.Name, h.first())
}
