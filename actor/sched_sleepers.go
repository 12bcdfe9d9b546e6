package actor

import "sync/atomic"

// sleepers has the workers that wait for work, each in the slot of its queue. Whoever takes a worker from its slot has to
// wake the worker. No lock is needed, and while all workers are busy the slots are only read.
type sleepers []atomic.Pointer[worker]

// add lists the owner of a queue, which is about to sleep. A sleeping worker can't lose its queue, so the slot is free.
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

// take removes a worker, or returns nil. It prefers the same few workers, whose stacks and queues are in the processors' caches.
func (s sleepers) take() *worker {
	for i := range s {
		if w := s[i].Load(); w != nil && s[i].CompareAndSwap(w, nil) {
			return w
		}
	}
	return nil
}

// wakeAll wakes all workers that are listed.
func (s sleepers) wakeAll() {
	for i := range s {
		if w := s[i].Swap(nil); w != nil {
			w.wake <- struct{}{}
		}
	}
}
