package codec

import (
	"bytes"
	"reflect"

	"github.com/troupe-go/troupe/internal/wire"
)

// borrowedBit is set in Scope.nesting while the input is in a buffer that will be reused.
const borrowedBit = 0x8000

// WithBorrowedInput returns a copy of s for decoding from a buffer that the caller is going to reuse.
// A [Serializer], and a decoding method such as DecodeWire or UnmarshalBinary, then receives a copy of
// its part of the input. The message thus stays intact even if such code keeps its input.
func (s Scope) WithBorrowedInput() Scope {
	s.nesting |= borrowedBit
	return s
}

func (s Scope) isBorrowed() bool { return s.nesting&borrowedBit != 0 }

// own returns input in a form that the application's code may keep. If it has to copy input, it also
// changes s, so that values nested in input aren't copied again.
func (s *Scope) own(input []byte) []byte {
	if !s.isBorrowed() {
		return input
	}
	s.nesting &^= borrowedBit
	return bytes.Clone(input)
}

// mayKeepInput reports whether decoding t passes the whole body to code that might keep it. The
// MessagePack decoder doesn't: it calls [Scope.own] for each field that decodes itself.
func (t *Type) mayKeepInput() bool {
	switch t.id {
	case wire.EncodingBasic, wire.EncodingMsgpack, wire.EncodingRaw:
		return false
	case wire.EncodingWire:
		return !t.goType.Implements(reflect.TypeFor[wire.Borrower]())
	}
	return true
}

// owning wraps dec so that it may keep its input. It is for a decoder of another encoding than the
// type's own, about which [Type.mayKeepInput] knows nothing.
func owning(dec func(Scope, []byte) (any, error)) func(Scope, []byte) (any, error) {
	return func(s Scope, body []byte) (any, error) {
		body = s.own(body)
		return dec(s, body)
	}
}
