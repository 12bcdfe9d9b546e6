package reminder

import (
	"fmt"
	"maps"
	"slices"
	"sync"
)

// health collects the problems of this node's reminder workers: store errors that prevent
// deliveries, and reminders that fail repeatedly. The zero value is ready for use.
type health struct {
	// report, if not nil, is called whenever a worker updates its store error. It receives the
	// error of the first failing worker, or nil if none is failing.
	report func(error)
	// reportFailing, if not nil, is called whenever the summary of repeatedly failing reminders
	// changes. It receives a description of them, or nil if there are none.
	reportFailing func(error)

	mu      sync.Mutex
	failed  map[int]error          // store error of each worker, keyed by its first slice
	failing map[int]failingSummary // each worker's failing reminders, keyed by its first slice
}

// setFailing records s, the summary of one worker's reminders whose deliveries fail repeatedly. If
// s has changed, it reports the combined summary of this node's workers to the doctor.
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

// set records a worker's store error, and updates the node's report to the doctor. A nil err clears
// the worker's error, because the store works again or the worker has stopped.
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

// Err returns the store error that prevents this node's workers from reading reminders or recording
// deliveries, or nil. The doctor reports this error as reminder-store-down. It reflects the
// workers' latest store calls, which are at most about ten seconds apart. Err doesn't block.
//
// Deliveries that an entity doesn't confirm don't affect Err. They are published as [Failed], and
// the doctor reports them as reminders-failing.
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
