package proto

import (
	"encoding/binary"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/testing/bound"
)

func TestAssemblyRejectsOversizedMessagesAndMalformedParts(t *testing.T) {
	part := func(flags byte, total uint64, n int) []byte {
		b := []byte{flags}
		if flags&partFirst != 0 {
			b = binary.AppendUvarint(b, total)
		}
		return append(b, make([]byte, n)...)
	}
	for title, c := range map[string]struct {
		parts [][]byte
		want  error
	}{
		"a message that is too large":         {[][]byte{part(partFirst, 1001, 1)}, ErrTooLarge},
		"a message of nothing":                {[][]byte{part(partFirst, 0, 0)}, ErrTooLarge},
		"a message that does not begin":       {[][]byte{part(0, 0, 1)}, ErrMalformed},
		"a message that begins twice":         {[][]byte{part(partFirst, 10, 1), part(partFirst, 10, 1)}, ErrMalformed},
		"a message that goes on too long":     {[][]byte{part(partFirst, 10, 5), part(0, 0, 6)}, ErrMalformed},
		"a message that ends too early":       {[][]byte{part(partFirst, 10, 5), part(partLast, 0, 4)}, ErrMalformed},
		"a message that does not say its end": {[][]byte{part(partFirst, 10, 5), part(0, 0, 5)}, ErrMalformed},
		"an empty part":                       {[][]byte{part(partFirst, 10, 0)}, ErrMalformed},
		"more than was granted":               {[][]byte{part(partFirst, 1000, 900), part(0, 0, 99)}, ErrMalformed},
	} {
		t.Run(title, func(t *testing.T) {
			a := NewAssembly(1000)
			a.granted = 950
			var err error
			for _, p := range c.parts {
				require.NoError(t, err)
				_, err = a.Add(p)
			}
			require.ErrorIs(t, err, c.want)
			require.LessOrEqual(t, cap(a.Head()), 2048)
		})
	}
}

func FuzzAssembly(f *testing.F) {
	f.Add([]byte{0, 3, partFirst | partLast, 1, 5})
	f.Fuzz(func(t *testing.T, b []byte) {
		bound.Allocation(t, len(b), func() { parts(b, func(*Assembly) {}) })
		parts(b, func(a *Assembly) { require.LessOrEqual(t, a.parts.Len(), 1000) })
	})
}

// parts splits b into parts, each prefixed by a two-byte length, and adds them to a new assembly. It
// calls look after each part.
func parts(b []byte, look func(*Assembly)) {
	a := NewAssembly(1000)
	for len(b) >= 2 {
		n := min(int(b[0])<<8+int(b[1]), len(b)-2)
		part := b[2 : 2+n]
		b = b[2+n:]
		if _, err := a.Add(part); err != nil {
			return
		}
		look(a)
		a.Grant()
	}
}
