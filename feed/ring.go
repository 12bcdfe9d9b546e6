package feed

import (
	"math/bits"

	"github.com/troupe-go/troupe/internal/local/relay"
)

// entry is a record in a window. It repeats what batches need, because the records of an entity lie far apart
// in memory.
type entry struct {
	record *Record
	msg    any // nil until the record is decoded
	at     relay.Position
	size   int32
	traced bool
	done   bool
}

// ring is a queue of entries, numbered by their seq, that reuses its memory. The zero value is empty.
type ring struct {
	slots     []entry // the length is 0 or a power of two
	base, end int64   // the seq of the oldest entry, and of the next entry to be added
}

func (r *ring) len() int { return int(r.end - r.base) }

func (r *ring) at(seq int64) *entry { return &r.slots[seq&int64(len(r.slots)-1)] }

func (r *ring) reserve(n int) {
	if r.len()+n <= len(r.slots) {
		return
	}
	old := *r
	r.slots = make([]entry, 1<<bits.Len(uint(r.len()+n-1)))
	for seq := r.base; seq < r.end; seq++ {
		*r.at(seq) = *old.at(seq)
	}
}

// push adds an entry for which there is room.
func (r *ring) push(e entry) {
	*r.at(r.end) = e
	r.end++
}

func (r *ring) pop() {
	*r.at(r.base) = entry{}
	r.base++
}

// shrink releases the memory of an empty ring.
func (r *ring) shrink() {
	if r.len() == 0 {
		r.slots = nil
	}
}
