package passivation

import (
	"math/bits"

	"github.com/cespare/xxhash/v2"
)

// sketch estimates how often ids were used recently. It is a count-min sketch with four
// counters of four bits for each id, which are halved after a number of uses.
type sketch struct {
	words []uint64 // each word packs sixteen 4-bit counters
	uses  int
	reset int
}

// newSketch returns an empty sketch. ids is the approximate number of distinct ids that it must
// track.
func newSketch(ids int) *sketch {
	words := 1 << bits.Len(uint(max(ids, 16)-1)) // a power of two, which gives sixteen or more counters for each id
	return &sketch{words: make([]uint64, words), reset: 10 * max(ids, 16)}
}

// counters calls f for each of an id's counters, with the counter's word and its shift in
// that word.
func (s *sketch) counters(id string, f func(word *uint64, shift uint)) {
	h := xxhash.Sum64String(id)
	for i := range uint(4) {
		mixed := (h ^ h>>(7*i+5)) * 0xff51afd7ed558ccd // a different hash for each counter, or ids that share one counter would share all
		mixed = (mixed ^ mixed>>33 + uint64(i)) * 0xc4ceb9fe1a85ec53
		mixed ^= mixed >> 33
		f(&s.words[mixed&uint64(len(s.words)-1)], 4*(4*i+uint(mixed>>60)&3))
	}
}

func (s *sketch) use(id string) {
	s.counters(id, func(word *uint64, shift uint) {
		if *word>>shift&15 < 15 {
			*word += 1 << shift
		}
	})
	s.uses++
	if s.uses >= s.reset {
		s.uses /= 2
		for i := range s.words {
			s.words[i] = s.words[i] >> 1 & 0x7777777777777777
		}
	}
}

func (s *sketch) count(id string) uint64 {
	least := uint64(15)
	s.counters(id, func(word *uint64, shift uint) { least = min(least, *word>>shift&15) })
	return least
}
