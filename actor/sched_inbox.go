package actor

import (
	"math/bits"
	"sync"
	"sync/atomic"
)

// inbox is the executor's global run queue, for cells that are scheduled from outside a worker. It
// is divided into stripes with one lock each. Senders fill the stripes round-robin, and workers
// empty them in the same order. Concurrent calls therefore use different locks, and cells leave in
// the order of their arrival unless calls overlap.
type inbox struct {
	stripes []inboxStripe // independently locked queues; their number is a power of two
	_       cacheLine
	tail    atomic.Uint32 // round-robin counter that selects the stripe of the next push
	_       cacheLine
	head    atomic.Uint32 // round-robin counter that selects the first stripe for pop to try
	_       cacheLine
}

type inboxStripe struct {
	mu      sync.Mutex
	cells   fifo
	waiting atomic.Int32 // number of queued actors; readable without the lock
	_       cacheLine
}

// init divides the global run queue into separately locked stripes, at least one for each worker.
func (in *inbox) init(workers int) { in.stripes = make([]inboxStripe, 1<<bits.Len(uint(workers-1))) }

func (in *inbox) at(position uint32) *inboxStripe {
	return &in.stripes[position&uint32(len(in.stripes)-1)]
}

func (in *inbox) push(c *cell) {
	s := in.at(in.tail.Add(1) - 1)
	s.mu.Lock()
	s.cells.push(c)
	s.waiting.Store(int32(s.cells.len()))
	s.mu.Unlock()
}

// len returns how many cells are waiting.
func (in *inbox) len() (n int) {
	for i := range in.stripes {
		n += int(in.stripes[i].waiting.Load())
	}
	return n
}

// pop removes the next cell, or returns nil.
func (in *inbox) pop() *cell {
	for {
		head := in.head.Load()
		position, found := in.search(head)
		if !found {
			return nil
		}
		if !in.head.CompareAndSwap(head, position+1) {
			continue // another worker takes from that stripe
		}
		if c := in.at(position).pop(); c != nil {
			return c
		}
	}
}

// search returns the position of the first non-empty stripe, starting at from and wrapping around.
// found is false if all stripes are empty.
func (in *inbox) search(from uint32) (position uint32, found bool) {
	for i := range uint32(len(in.stripes)) {
		if in.at(from+i).waiting.Load() > 0 {
			return from + i, true
		}
	}
	return 0, false
}

func (s *inboxStripe) pop() *cell {
	s.mu.Lock()
	c := s.cells.pop()
	s.waiting.Store(int32(s.cells.len()))
	s.mu.Unlock()
	return c
}

// maxInboxShare is how many cells a worker moves from the inbox to its queue at once.
const maxInboxShare = 64

// moveTo moves up to n runnable actors, but at most maxInboxShare, from the global run queue to q,
// the run queue of one worker.
func (in *inbox) moveTo(q *queue, n int) {
	share := make([]*cell, 0, maxInboxShare)
	for range min(n, maxInboxShare) {
		c := in.pop()
		if c == nil {
			break
		}
		share = append(share, c)
	}
	q.add(share...)
}
