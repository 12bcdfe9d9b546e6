package codec

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"runtime"

	"github.com/vmihailenco/msgpack/v5"
)

// This file protects the msgpack library from untrusted input. The library trusts the lengths that
// it reads, and version 5.4 allocates the full announced size. checkStructure is not enough,
// because it skips the content of extensions. The library parses that content wherever it expects a
// map, and so do the decoders of users' extensions. The packReader therefore validates lengths as
// the library reads them.

const (
	// maxFrames limits the call stack while the library decodes. Values within MaxDepth need
	// far fewer frames.
	maxFrames = 20_000
	// framesCheckEvery is the number of single-byte reads between two checks of the stack.
	framesCheckEvery = 1024
)

// libraryState holds the state of the length and stack-depth checks that a packReader applies while
// the third-party msgpack decoder reads from it.
type libraryState struct {
	elements int // number of array and map entries that the input may still declare
	// codeEnd is the offset after the last single-byte read. The library reads msgpack type codes
	// that way, so a read at this offset may be a length.
	codeEnd int
	reads   uint32 // number of single-byte reads, for the periodic check of the stack
	// refused is the error of a failed length or stack check. It is stored, and all further reads
	// fail, because the library ignores errors when it peeks.
	refused error
}

// withLibrary calls decode with the msgpack library's decoder, whose input is restricted to the
// next value. It returns an error unless decode consumes that whole value.
func (r *packReader) withLibrary(decode func(*msgpack.Decoder) error) error {
	at, all := r.off, r.buf
	if err := r.skip(); err != nil {
		return err
	}
	end := r.off
	r.buf, r.off, r.libraryState = all[:end], at, libraryState{elements: end - at, codeEnd: -1}
	err := decode(r.dec)
	left := end - r.off
	r.buf, r.off = all, end
	switch {
	case r.refused != nil:
		return r.refused
	case err == nil && left != 0:
		return fmt.Errorf("DecodeMsgpack left %d bytes of its value unread", left)
	}
	return err
}

func (r *packReader) Read(p []byte) (int, error) {
	if r.off == r.codeEnd && (len(p) == 2 || len(p) == 4) {
		r.checkLength(len(p))
	}
	if r.off >= len(r.buf) {
		return 0, io.EOF
	}
	n := copy(p, r.buf[r.off:])
	r.off += n
	return n, nil
}

func (r *packReader) ReadByte() (byte, error) {
	r.reads++
	if r.reads%framesCheckEvery == 0 {
		r.checkStack()
	}
	if r.off >= len(r.buf) {
		return 0, io.EOF
	}
	c := r.buf[r.off]
	r.off++
	r.codeEnd = r.off
	return c, nil
}

func (r *packReader) UnreadByte() error {
	if r.off == 0 {
		return errors.New("nothing to unread")
	}
	r.off--
	return nil
}

// checkLength validates the length field of width bytes that the msgpack library is about to read,
// and fails the read if the remaining input is too short for that length. Every element occupies at
// least one byte, which also bounds the total length of all arrays and maps.
func (r *packReader) checkLength(width int) {
	b := r.buf[min(r.off, len(r.buf)):]
	if len(b) < width {
		return
	}
	code, n := r.buf[r.off-1], uint64(binary.BigEndian.Uint16(b))
	if width == 4 {
		code, n = code-1, uint64(binary.BigEndian.Uint32(b)) // each 32-bit code follows its 16-bit code
	}
	available := uint64(len(b) - width)
	switch code {
	case 0xc5, 0xc8, 0xda: // bin, ext, str
	case 0xdc, 0xde: // array, map
		available = min(available, uint64(r.elements))
		r.elements -= int(min(n, available))
	default:
		return
	}
	if n > available {
		r.refuse(fmt.Errorf("a length of %d at byte %d, where at most %d is possible", n, r.off-1, available))
	}
}

// checkStack aborts decoding before deeply nested data inside an extension overflows the stack. The
// reader can't track the library's nesting depth, so it counts stack frames instead.
func (r *packReader) checkStack() {
	var frame [1]uintptr
	if runtime.Callers(maxFrames, frame[:]) > 0 {
		r.refuse(fmt.Errorf("%w: inside an extension", ErrTooDeep))
	}
}

// refuse aborts the msgpack library's decoding with err. It discards the remaining input, so that
// all further reads fail.
func (r *packReader) refuse(err error) {
	r.refused, r.buf = err, nil
}
