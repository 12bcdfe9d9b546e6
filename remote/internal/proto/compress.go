package proto

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/klauspost/compress/s2"

	"github.com/troupe-go/troupe/internal/base/recycle"
)

// Sizes of message bodies, in bytes.
const (
	sampledFrom = 64 << 10 // from this size, a sample is examined before the body is compressed
	sampleSize  = 4 << 10
	halvedFrom  = 1 << 20 // from this size, the two halves of a body may be compressed in parallel
)

// Overlap calls both functions, perhaps at the same time, and returns when both have returned.
type Overlap func(first, second func())

// Compresses reports whether f tries to compress a body of size bytes.
func (f *Form) Compresses(size int) bool { return size >= f.S2 && f.S2 != 0 }

// Compress compresses the body b[at:] of a message frame in place, if f allows that and it saves
// enough space. scratch is a work buffer. Compress returns the frame, and the work buffer to pass
// to the next call. If overlap isn't nil, it runs the work for the two halves of a long body.
func (f *Form) Compress(b []byte, at int, scratch []byte, overlap Overlap) (out, used []byte) {
	body := b[at:]
	if !f.Compresses(len(body)) {
		return b, scratch
	}
	// Giving up early saves a work buffer and a copy. A sample says nothing about mixed data, so the
	// estimate for the whole body decides. That estimate skips quickly through random bytes, but is
	// slow for compressible ones, which the sample recognizes first.
	looksRandom := len(body) >= sampledFrom && s2.EstimateBlockSize(body[len(body)/2:][:sampleSize]) < 0
	if looksRandom && s2.EstimateBlockSize(body) < 0 {
		return b, scratch
	}
	var packed []byte
	// Bytes that look random only compress by distant repetitions, which halving would hide.
	if len(body) < halvedFrom || looksRandom || overlap == nil {
		scratch = withSpaceFor(scratch, len(body))
		packed = pack(scratch, body)
	} else {
		packed, scratch = packHalves(scratch, body, overlap)
	}
	if len(packed) >= len(body)-len(body)/16 || len(body) > maxUnpacked(len(packed)) {
		return b, scratch // too little gain, or so much that the receiver would refuse to unpack it
	}
	b[HeaderSize+1] |= BodyS2
	return append(b[:at], packed...), scratch
}

// withSpaceFor returns scratch, or a replacement, with enough capacity to compress size bytes.
func withSpaceFor(scratch []byte, size int) []byte {
	if most := s2.MaxEncodedLen(size); cap(scratch) < most {
		recycle.Put(scratch)
		return recycle.Get(most)
	}
	return scratch
}

// pack returns body as an S2 block. It uses the capacity of into, if that suffices.
func pack(into, body []byte) []byte {
	//lint:ignore SA1019 S2 is the wire format, and the recommended successor writes another
	return s2.Encode(into[:cap(into)], body)
}

// packHalves is like pack, but compresses the halves of body independently. No byte can be sent
// before all are compressed, so compression is the largest part of a long text's latency.
func packHalves(scratch, body []byte, overlap Overlap) (packed, used []byte) {
	half := len(body) / 2
	// The first half begins at the start of scratch, and leaves space for the second to be appended.
	scratch = withSpaceFor(scratch, len(body)+2*binary.MaxVarintLen64)
	second := withSpaceFor(nil, len(body)-half)
	var first []byte
	overlap(func() { first = pack(scratch, body[:half]) }, func() { second = pack(second, body[half:]) })

	// A block is its uncompressed length, followed by instructions that only refer to its own earlier
	// bytes. The instructions of two blocks therefore form one, as in s2.ConcatBlocks.
	_, firstAt := binary.Uvarint(first)
	_, secondAt := binary.Uvarint(second)
	packed = slices.Replace(first, 0, firstAt, binary.AppendUvarint(nil, uint64(len(body)))...)
	packed = append(packed, second[secondAt:]...)
	recycle.Put(second)
	return packed, scratch
}

// Unpack decompresses a message body. The parameter most limits the size of the result, in bytes; a
// larger result is an error. The caller owns the result, and may recycle it.
func Unpack(body []byte, most int) ([]byte, error) {
	n, err := s2.DecodedLen(body)
	switch {
	case err != nil:
		return nil, fmt.Errorf("%w: %w", ErrMalformed, err)
	case n > most:
		return nil, fmt.Errorf("%w: a compressed body of %d bytes, at most %d", ErrTooLarge, n, most)
	case n > maxUnpacked(len(body)):
		return nil, fmt.Errorf("%w: %d bytes are said to be a compressed body of %d", ErrMalformed, len(body), n)
	}
	out, err := s2.Decode(recycle.Get(n), body)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrMalformed, err)
	}
	return out, nil
}

// maxUnpacked returns the largest size to which n compressed bytes may expand. The limit keeps a
// small frame from causing a huge allocation.
func maxUnpacked(n int) int { return max(64<<10, 64*n) }
