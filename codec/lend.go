package codec

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"runtime"

	"github.com/vmihailenco/msgpack/v5"
)

// The msgpack library trusts the lengths in its input: version 5.4 allocates all that they
// announce. checkStructure is not enough, because it treats the content of an extension as
// opaque, whereas the library parses that content wherever it expects a map, and so do the
// decoders of users' extensions. The reader therefore checks what the library reads from it.

const (
	// maxFrames limits the call stack while the library decodes. Values within MaxDepth need
	// far fewer frames.
	maxFrames = 20_000
	// framesCheckEvery is the number of single-byte reads between two checks of the stack.
	framesCheckEvery = 1024
)

// libraryState is the state of a packReader while the library reads from it.
type libraryState struct {
	elements int    // how many more elements arrays and maps may announce
	codeEnd  int    // the offset after the last byte that was read alone, as format codes are
	reads    uint32 // counts single-byte reads
	refused  error  // fails all further reads, because the library ignores errors when it peeks
}

// lend lets the library decode the next value, and no more than that value.
func (r *packReader) lend(decode func(*msgpack.Decoder) error) error {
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

// checkLength refuses a length of width bytes that announces more than the value can hold.
// Every element takes at least one byte, which bounds the sum over all arrays and maps.
func (r *packReader) checkLength(width int) {
	b := r.buf[min(r.off, len(r.buf)):]
	if len(b) < width {
		return
	}
	code, n := r.buf[r.off-1], uint64(binary.BigEndian.Uint16(b))
	if width == 4 {
		code, n = code-1, uint64(binary.BigEndian.Uint32(b)) // each 32-bit code follows its 16-bit code
	}
	room := uint64(len(b) - width)
	switch code {
	case 0xc5, 0xc8, 0xda: // bin, ext, str
	case 0xdc, 0xde: // array, map
		room = min(room, uint64(r.elements))
		r.elements -= int(min(n, room))
	default:
		return
	}
	if n > room {
		r.refuse(fmt.Errorf("a length of %d at byte %d, where at most %d is possible", n, r.off-1, room))
	}
}

// checkStack refuses nesting inside extensions before it overflows the stack. The reader
// can't see where values end, so it measures the stack itself.
func (r *packReader) checkStack() {
	var frame [1]uintptr
	if runtime.Callers(maxFrames, frame[:]) > 0 {
		r.refuse(fmt.Errorf("%w: inside an extension", ErrTooDeep))
	}
}

// refuse ends the loan's input.
func (r *packReader) refuse(err error) {
	r.refused, r.buf = err, nil
}
