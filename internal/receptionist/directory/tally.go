package directory

import "math/bits"

// This file holds the protocol by which a node with streams finds out that it has missed a
// publication, wherever on the way that was dropped. The publishing node counts the publications
// that it owes to the streams of one topic on one other node. It attaches the count to each
// publication, and also reports it by itself, in case no publication follows. Both travel in order,
// so a count above the number of arrivals proves a loss.
//
// A single counter would need a lock around counting and sending, because concurrent publishers
// could otherwise send in another order than they have counted. But sending may block, and may call
// the program's logger. So there are several counters, called slots. A publisher occupies one slot
// while it sends, and attaches the counts of all slots, which cover only the finished sends.

// Slots is the number of counters in a [Tally].
const Slots = 8

// unsent is the slot that counts the publications that were never passed to remoting. No publisher
// occupies it.
const unsent = 0

// Tally counts the publications that one node owes to the streams of one topic on another node.
type Tally struct {
	// Subscription is the number that the node with the streams has given them; see [Change].
	Subscription uint64
	// Series identifies the counters among those of the publishing node. It is higher if that node
	// has forgotten the subscription, has learned of it again, and so counts from zero.
	Series uint64
	// Counts holds the number of finished sends in each slot, whether they have succeeded or not.
	Counts [Slots]uint64
	// Final is set if the publishing node is stopping, and accepts no more publications.
	Final bool
}

// Stamp accompanies a publication to a node with streams.
type Stamp struct {
	// Publisher is the UID of the publishing node.
	Publisher uint64
	// Tally counts the publications before this one.
	Tally
	// Slot is the index in Counts under which this publication is counted. It is 0 if the tally
	// arrives without a publication.
	Slot uint8
}

// sendCount is the publishing node's side of the protocol.
type sendCount struct {
	tally    Tally
	occupied uint8 // bit i is set while a publisher occupies slot i
}

// occupy reserves a slot for one send. It returns false if all slots are occupied.
func (s *sendCount) occupy() (slot uint8, ok bool) {
	slot = uint8(bits.TrailingZeros8(^(s.occupied | 1<<unsent)))
	s.occupied |= 1 << slot
	return slot, slot < Slots
}

// vacate frees a slot. finished is false if nothing was sent, and the publisher will try again.
func (s *sendCount) vacate(slot uint8, finished bool) {
	s.occupied &^= 1 << slot
	if finished {
		s.tally.Counts[slot]++
	}
}

// report returns the tally to send by itself. sealed is set if no more sends will begin.
func (s *sendCount) report(sealed bool) Tally {
	t := s.tally
	t.Final = sealed && s.occupied == 0
	return t
}

// arrivals is the side of the protocol on the node with the streams. It is the highest tally of one
// publishing node whose publications have all arrived, or are already known to be lost.
type arrivals Tally

// step accounts for a publication or a report with the given stamp. missed is set if that reveals a
// loss for the first time. A repeated or outdated stamp changes nothing.
func (a arrivals) step(s *Stamp) (next arrivals, missed bool) {
	if s.Series < a.Series {
		return a, false
	}
	if s.Series > a.Series {
		a = arrivals{Subscription: s.Subscription, Series: s.Series}
	}
	for slot, count := range &s.Counts {
		if count > a.Counts[slot] {
			a.Counts[slot], missed = count, true
		}
	}
	if s.Slot != unsent {
		a.Counts[s.Slot] = max(a.Counts[s.Slot], s.Counts[s.Slot]+1)
	}
	a.Final = a.Final || s.Final
	return a, missed
}

// isPast reports whether a report has overtaken the publication with the stamp s, and has revealed a
// later loss. That has ended all streams that were open, and newer ones must not begin before it.
func (a arrivals) isPast(s *Stamp) bool {
	return s.Series < a.Series || s.Series == a.Series && s.Counts[unsent] < a.Counts[unsent]
}

// NameFilter is a set of topic names with a fixed size, however many names are added. In return, it
// may contain names that were never added. The zero value is empty.
type NameFilter []uint64

const nameFilterWords = 1 << 10

func (f *NameFilter) add(name string) {
	if *f == nil {
		*f = make(NameFilter, nameFilterWords)
	}
	word, bit := filterPosition(name)
	(*f)[word] |= bit
}

func (f NameFilter) mayContain(name string) bool {
	word, bit := filterPosition(name)
	return word < len(f) && f[word]&bit != 0
}

// filterPosition hashes name with FNV-1a. Package maphash would be faster, but its random seed
// would keep simulations from repeating.
func filterPosition(name string) (word int, bit uint64) {
	h := uint32(2166136261)
	for i := range len(name) {
		h = (h ^ uint32(name[i])) * 16777619
	}
	h ^= h >> 16
	return int(h / 64 % nameFilterWords), 1 << (h % 64)
}
