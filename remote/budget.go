package remote

import (
	"slices"
	"sync"
)

// budget limits the memory for incoming large messages from all peers together. Requests that can't
// be satisfied wait in first-in, first-out order. It is safe for concurrent use.
type budget struct {
	mu      sync.Mutex
	free    int
	waiting []reservation
}

type reservation struct {
	owner uint64 // id of the inbound connection that waits for memory
	bytes int
	then  func()
}

// reserve reserves n bytes for the connection whose id is owner, and reports whether it could do so
// immediately. If not, the request is queued. The callback named then runs once the bytes are
// reserved, on the goroutine that freed them.
func (b *budget) reserve(owner uint64, n int, then func()) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	// Don't overtake queued requests, or small messages could starve a large one.
	if len(b.waiting) == 0 && n <= b.free {
		b.free -= n
		return true
	}
	b.waiting = append(b.waiting, reservation{owner, n, then})
	return false
}

func (b *budget) release(n int) {
	b.mu.Lock()
	b.free += n
	ready := b.ready()
	b.mu.Unlock()
	call(ready)
}

// load returns how many of the budget's total bytes are reserved, and how many connections wait for
// memory.
func (b *budget) load(total int) (taken, waiting int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return total - b.free, len(b.waiting)
}

// withdraw cancels the queued request of the connection whose id is owner, and reports whether
// there was one.
func (b *budget) withdraw(owner uint64) bool {
	b.mu.Lock()
	n := len(b.waiting)
	b.waiting = slices.DeleteFunc(b.waiting, func(c reservation) bool { return c.owner == owner })
	found := len(b.waiting) < n
	ready := b.ready()
	b.mu.Unlock()
	call(ready)
	return found
}

// ready reserves memory for as many requests at the front of the queue as possible, and removes and
// returns them. The caller holds b.mu, and runs their callbacks after unlocking.
func (b *budget) ready() []reservation {
	n := 0
	for n < len(b.waiting) && b.waiting[n].bytes <= b.free {
		b.free -= b.waiting[n].bytes
		n++
	}
	ready := slices.Clone(b.waiting[:n])
	b.waiting = slices.Delete(b.waiting, 0, n)
	return ready
}

func call(ready []reservation) {
	for _, c := range ready {
		c.then()
	}
}
