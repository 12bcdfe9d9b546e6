package actor

import "sync/atomic"

// sleepers is the lock-free set of workers that are waiting for work, with one slot per run queue.
// Whoever removes a worker from its slot must wake that worker. While all workers are busy, the
// slots are only read.
type sleepers []atomic.Pointer[worker]

// add registers w, which owns a queue and is about to sleep. The queue's slot is always free,
// because a queue never changes its owner while that owner sleeps.
func (s sleepers) add(w *worker) { s[w.queue.index].Store(w) }

// any reports whether a worker sleeps.
func (s sleepers) any() bool {
	for i := range s {
		if s[i].Load() != nil {
			return true
		}
	}
	return false
}

// take removes and returns a sleeping worker, or nil. It always searches from the first slot, which
// favours workers whose stacks and queues are still in the CPU caches.
func (s sleepers) take() *worker {
	for i := range s {
		if w := s[i].Load(); w != nil && s[i].CompareAndSwap(w, nil) {
			return w
		}
	}
	return nil
}

// wakeAll wakes all sleeping workers and removes them from the set.
func (s sleepers) wakeAll() {
	for i := range s {
		if w := s[i].Swap(nil); w != nil {
			w.wake <- struct{}{}
		}
	}
}
