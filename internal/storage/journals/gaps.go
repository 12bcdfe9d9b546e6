package journals

import (
	"encoding/binary"
	"slices"
)

// Gaps lists which numbers below a sender's highest one an entity has stored. It holds the distances between
// the stored numbers as varints, oldest first. The last distance leads to the highest number. Nothing is known
// about the numbers before the first one, so any suffix is valid, and so is the empty list.
//
// Its methods never change the bytes of an existing value, because a snapshot may be reading them.
type Gaps struct {
	distances *[]byte // a pointer, because each remembered command has this field, and few use it
}

// GapsOf returns the list whose stored form is b. It keeps b.
func GapsOf(b []byte) Gaps {
	if len(b) == 0 {
		return Gaps{}
	}
	return Gaps{new(b)}
}

// Bytes returns the stored form of g.
func (g Gaps) Bytes() []byte {
	if g.distances == nil {
		return nil
	}
	return *g.distances
}

const (
	// MaxGaps is the largest size of one [Gaps] value in bytes. A distance below 128 takes one byte.
	MaxGaps = 1 << 10
	// GapsOverhead is the largest number of further bytes that storing such a value takes.
	GapsOverhead = 4
	// gapsMark precedes the stored gaps of a [Record].
	gapsMark = 'G'
)

// place is the result of [Gaps.locate].
type place struct {
	from, to     int    // the bytes of a distance
	lower, upper uint64 // the stored numbers that it connects
}

// locate returns the distance that contains number, so that lower < number <= upper. It returns false if
// number is too old. number must not exceed highest.
func (g Gaps) locate(highest, number uint64) (place, bool) {
	b := g.Bytes()
	for p := (place{from: len(b), lower: highest}); p.from > 0; {
		p.to, p.upper = p.from, p.lower
		for p.from--; p.from > 0 && b[p.from-1] >= 0x80; {
			p.from--
		}
		distance, _ := binary.Uvarint(b[p.from:p.to])
		if distance == 0 || distance > p.upper { // the stored bytes are damaged
			break
		}
		p.lower = p.upper - distance
		if number > p.lower {
			return p, true
		}
	}
	return place{}, false
}

// Has reports whether number is stored, and whether g reaches back far enough to know that. highest is the
// highest stored number.
func (g Gaps) Has(highest, number uint64) (stored, known bool) {
	if number >= highest {
		return number == highest, true
	}
	p, ok := g.locate(highest, number)
	return ok && number == p.upper, ok
}

// With returns the list that also contains number. highest is the highest number before that, or 0. Call it
// only once for each value, because the result may share its memory.
func (g Gaps) With(highest, number uint64) Gaps {
	b := g.Bytes()
	if number > highest {
		return GapsOf(newest(binary.AppendUvarint(b, number-highest), MaxGaps))
	}
	p, ok := g.locate(highest, number)
	if !ok || number == p.upper {
		return g
	}
	split := binary.AppendUvarint(binary.AppendUvarint(slices.Clip(b[:p.from]), number-p.lower), p.upper-number)
	return GapsOf(newest(append(split, b[p.to:]...), MaxGaps))
}

// Newest returns the newest part of g that has at most size bytes.
func (g Gaps) Newest(size int) Gaps { return GapsOf(newest(g.Bytes(), size)) }

func newest(b []byte, size int) []byte {
	from := max(len(b)-size, 0)
	for from > 0 && from < len(b) && b[from-1] >= 0x80 { // from is in the middle of a varint
		from++
	}
	return b[from:]
}
