package postgres

import (
	"slices"
	"sync"
	"time"
)

// scheduler decides which writers work. Each share of the persistence ids has a queue, and a dedicated writer. In merged mode,
// one shared writer serves all queues, so that more writes share a commit. In split mode, the dedicated writers work. Writers
// take over each other's claims as those of different processes do.
//
// The writes of an id stay in order. A merge waits until no dedicated writer has a request. A split can't wait, because the
// shared writer may be stalled, so the dedicated writers park the requests for the ids that the shared writer still has.
type scheduler struct {
	dedicated []*writer
	shared    *writer
	wake      chan int      // asks the shared writer for a batch that begins with this queue
	stopped   chan struct{} // closed when the shared writer has ended

	mu      sync.Mutex
	split   bool
	fixed   bool       // the mode stays split
	active  int        // dedicated writers that are writing or have parked requests
	pending []*request // that the shared writer is writing or has parked
	load    load
	fastest minWindowed // of commits; a burst slows all commits on a server with few processors, where further writers only add work
}

// startScheduler starts the goroutines of the writers, which end when their queues are closed.
func startScheduler(cfg Config, shared *writer, dedicated []*writer) *scheduler {
	s := &scheduler{
		dedicated: dedicated, shared: shared, wake: make(chan int), stopped: make(chan struct{}),
		fixed: cfg.Writers > 0, split: cfg.Writers > 0, load: load{since: time.Now()},
	}
	shared.claims.most = len(dedicated) * maxClaims
	go s.runShared()
	for own := range dedicated {
		go s.runDedicated(own)
	}
	return s
}

// runShared runs the shared writer until the store closes. The dedicated writers then drain the queues.
func (s *scheduler) runShared() {
	defer close(s.stopped)
	w := s.shared
	var retry <-chan time.Time
	for {
		select {
		case first := <-s.wake:
			s.commit(w, s.collectAll(first))
		case <-retry:
			retry = nil
			w.unpark(nil)
		case <-s.dedicated[0].queue.Quit():
			s.mu.Lock()
			s.split, s.fixed = true, true
			s.mu.Unlock()
			w.drainParked()
			s.updatePending()
			return
		}
		s.updatePending()
		if len(w.parked) > 0 && retry == nil {
			retry = time.After(lockRetry)
		}
	}
}

// collectAll returns a batch from all queues, beginning with one. In split mode the batch is empty.
func (s *scheduler) collectAll(first int) []*request {
	s.mu.Lock()
	defer s.mu.Unlock()
	batch, most, room := s.shared.collected[:0], s.shared.cfg.batchMax(), maxBatchBytes
	for i := 0; !s.split && i < len(s.dedicated) && len(batch) < most && room > 0; i++ {
		from := s.dedicated[(first+i)%len(s.dedicated)]
		if from.queue.Len() == 0 {
			continue
		}
		from.collected = from.queue.Collect(from.collected, most-len(batch), room)
		for _, r := range from.collected {
			batch, room = append(batch, r), room-r.Size
		}
		clear(from.collected)
	}
	s.shared.collected, s.pending = batch, append(s.pending, batch...)
	return batch
}

// updatePending records that the shared writer has only its parked requests left.
func (s *scheduler) updatePending() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pending = slices.Delete(s.pending, 0, len(s.pending))
	for _, p := range s.shared.parked {
		s.pending = append(s.pending, p.request)
	}
	s.adapt()
}

// runDedicated serves a queue until it is closed.
func (s *scheduler) runDedicated(own int) {
	w := s.dedicated[own]
	defer w.queue.Ended()
	commit := func(blocked map[string]bool) {
		w.collected = w.queue.Collect(w.collected, w.cfg.batchMax(), maxBatchBytes)
		s.commit(w, w.parkBlocked(w.collected, blocked))
	}
	var retry <-chan time.Time
	for {
		select {
		case <-w.queue.Ready():
			for w.queue.Len() > 0 && !s.runIfSplit(w, commit) {
				s.wakeShared(own)
			}
		case <-retry:
			retry = nil
			s.runIfSplit(w, w.unpark)
		case <-w.queue.Quit():
			// A request that arrives after this stays in the queue, and its caller sees that the writer has ended.
			for <-s.stopped; w.queue.Len() > 0; {
				commit(nil)
			}
			w.drainParked()
			return
		}
		if len(w.parked) > 0 && retry == nil {
			retry = time.After(lockRetry)
		}
	}
}

// wakeShared hands a queue to the shared writer. If the shared writer is stalled, the mode becomes split instead.
func (s *scheduler) wakeShared(own int) {
	select {
	case s.wake <- own:
	case <-s.stopped:
	case <-time.After(stallAfter):
		s.mu.Lock()
		defer s.mu.Unlock()
		if !s.split && s.dedicated[own].queue.Len() > 0 {
			s.split, s.load = true, load{since: time.Now()}
		}
	}
}

// runIfSplit lets a dedicated writer work if the mode is split. The work gets the ids that the shared writer still has.
func (s *scheduler) runIfSplit(w *writer, work func(blocked map[string]bool)) bool {
	s.mu.Lock()
	if !s.split {
		s.mu.Unlock()
		return false
	}
	if len(w.parked) == 0 {
		s.active++
	}
	blocked := make(map[string]bool, len(s.pending))
	for _, r := range s.pending {
		blocked[r.Write.id] = true
	}
	s.mu.Unlock()
	work(blocked)
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(w.parked) == 0 {
		s.active--
	}
	s.adapt()
	return true
}

// commit writes a batch, and adds it to the load.
func (s *scheduler) commit(w *writer, batch []*request) {
	if len(batch) == 0 {
		return
	}
	began := time.Now()
	w.process(batch)
	took := time.Since(began)
	clear(batch)
	delaying := slices.ContainsFunc(s.dedicated, func(other *writer) bool { return other.queue.Len() > 0 })
	s.mu.Lock()
	defer s.mu.Unlock()
	s.load.add(len(batch), took, delaying)
	s.fastest.add(began, took)
}

// adapt changes the mode if the load calls for that. The caller holds the lock.
func (s *scheduler) adapt() {
	if s.fixed || !s.load.sufficient(s.split, time.Now()) || s.split && (s.active > 0 || len(s.pending) > 0) {
		return
	}
	s.split, s.load = s.load.needsSplit(s.split, s.fastest.duration(), s.shared.cfg.batchMax()), load{since: time.Now()}
}
