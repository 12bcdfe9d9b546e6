package framing

import (
	"encoding/binary"
	"fmt"

	"github.com/troupe-go/troupe/internal/base/recycle"
)

// longFrom is the size from which an incoming frame gets a buffer of its own.
const longFrom = 64 << 10

// splitter splits a byte stream into frames. It only allocates for bytes that have arrived.
//
// The buffer of a long frame is never reused. A decoder that keeps its input would then need a copy,
// and a client must not be able to make its gateway allocate twice for the same bytes.
type splitter struct {
	unread []byte // the part of the current input that hasn't been processed

	prefix     [lengthSize]byte
	prefixRead int // number of bytes in prefix
	size       int // length of the frame that is arriving; 0 until its prefix is complete

	// The bytes of an incomplete frame are in one of these two, depending on its size.
	short []byte
	long  recycle.Collector
}

// next returns the next frame, which is valid until the following call. If the input doesn't complete
// a frame, next keeps a copy of the remaining input, and returns nil.
func (s *splitter) next(frameMax int64) (frame []byte, err error) {
	if s.size == 0 {
		if err := s.readPrefix(frameMax); err != nil || s.size == 0 {
			return nil, err
		}
	}
	missing := s.size - len(s.short) - s.long.Len()
	isLong := s.size >= longFrom
	if len(s.unread) < missing {
		if isLong {
			s.long.Add(s.unread)
		} else {
			s.short = append(s.short, s.unread...)
		}
		s.unread = nil
		return nil, nil
	}
	frame, s.unread, s.size = s.unread[:missing], s.unread[missing:], 0
	if isLong {
		frame = s.long.Join(frame)
	} else if len(s.short) > 0 {
		frame = append(s.short, frame...)
		s.short = frame[:0]
	}
	return frame[:len(frame):len(frame)], nil
}

// readPrefix continues to read a frame's length, and sets s.size when that is complete and valid.
func (s *splitter) readPrefix(frameMax int64) error {
	n := copy(s.prefix[s.prefixRead:], s.unread)
	s.prefixRead += n
	if s.prefixRead < lengthSize {
		s.unread = nil
		return nil
	}
	size := int64(binary.BigEndian.Uint32(s.prefix[:]))
	if size == 0 || size > frameMax {
		return fmt.Errorf("a frame of %d bytes; from 1 to %d are allowed", size, frameMax)
	}
	s.unread, s.prefixRead, s.size = s.unread[n:], 0, int(size)
	return nil
}
