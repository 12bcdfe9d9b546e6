package recycle

import (
	"math/bits"
	"sync"
)

// A buffer's class is the binary logarithm of its capacity, rounded up.
const (
	classMin = 10 // buffers of up to 512 bytes are cheaper to allocate
	classMax = 23
)

// SizeMax is the capacity of the largest buffer that is reused, in bytes. Pooled buffers count as
// live memory, so larger ones are left to the garbage collector.
const SizeMax = 1 << classMax

// overwritten is the value with which Put fills a buffer in a race build. No MessagePack value and
// no valid UTF-8 begins with it.
const overwritten = 0xc1

// pools holds the unused buffers of each class, as *[]byte.
var pools [classMax + 1]sync.Pool

// poolFor returns the pool for buffers with a capacity of n bytes, or nil if they aren't reused.
func poolFor(n int) *sync.Pool {
	if class := bits.Len(uint(n - 1)); class >= classMin && class <= classMax {
		return &pools[class]
	}
	return nil
}

// Get returns an empty buffer with a capacity of at least n bytes. A reused buffer has less than twice
// that capacity, and may hold the bytes of an earlier message beyond its length.
func Get(n int) []byte {
	if pool := poolFor(n); pool != nil {
		// A buffer that is too small is dropped, so a pool soon holds only buffers that fit.
		if b, ok := pool.Get().(*[]byte); ok && cap(*b) >= n {
			return *b
		}
	}
	// Go allocates whole pages for a large buffer anyway, and the next message may be a little longer.
	const pageSize, pagedAbove = 8 << 10, 32 << 10
	if n > pagedAbove {
		n = (n + pageSize - 1) / pageSize * pageSize
	}
	return make([]byte, 0, n)
}

// Put gives up the ownership of b, including its unused capacity. b needn't be a result of [Get], and
// may be nil.
func Put(b []byte) {
	pool := poolFor(cap(b))
	if pool == nil {
		return
	}
	if overwrites {
		overwrite(b[:cap(b)])
	}
	pool.Put(new(b[:0]))
}

// overwrite fills b by doubling, because the race detector makes a loop over single bytes very slow.
func overwrite(b []byte) {
	b[0] = overwritten
	for done := 1; done < len(b); done *= 2 {
		copy(b[done:], b[:done])
	}
}
