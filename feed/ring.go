package feed

import (
	"math/bits"

	"github.com/troupe-go/troupe/internal/durablemessages/relay"
)

// entry is a buffered record with its processing state. It duplicates the fields that are needed to
// build a batch, because one entity's records are scattered in memory and slow to access.
type entry struct {
	record *Record
	msg    any // the decoded message; nil until the record is decoded
	at     relay.Position
	size   int32
	traced bool
	done   bool
}

// ring is a growable ring buffer of entries. Entries are addressed by a sequence number, seq, that
// counts them in the order of arrival. The zero value is empty.
type ring struct {
	slots []entry // backing array, whose length is 0 or a power of two
	// base is the sequence number of the oldest entry, and end is the number that the next entry
	// will have.
	base, end int64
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

// push appends e. The caller must have made space with reserve.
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
