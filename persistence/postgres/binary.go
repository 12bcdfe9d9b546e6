package postgres

import (
	"encoding/binary"
	"errors"
	"slices"

	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/jackc/pgx/v5/pgtype"
)

// The calls that entities wait for, appends and recoveries, exchange values with the server in
// its binary format directly. The driver would look up a codec for each value and allocate
// memory for it, which takes longer than the rest of the call.

var inBinary = []int16{pgtype.BinaryFormatCode}

// scratchBuffer is memory that a writer lends the driver for the messages of a call. By itself, the driver
// would make some for each call, and enlarge it with each parameter.
type scratchBuffer struct{ memory []byte }

// attach makes the driver write its next messages, of that size in bytes, to the memory.
func (l *scratchBuffer) attach(f *pgproto3.Frontend, size int) {
	l.memory = slices.Grow(l.memory[:0], size)
	f.Send(buffer(func(b []byte) []byte { return append(l.memory, b...) }))
}

// detach takes the memory back after a call with the result err. If the driver still uses it, the
// driver keeps it. After an error, that can't be found out: the driver may be closing the connection
// on another goroutine.
func (l *scratchBuffer) detach(f *pgproto3.Frontend, err error) {
	memory := l.memory
	l.memory = nil
	if err != nil {
		return
	}
	f.Send(buffer(func(b []byte) []byte {
		if cap(b) == 0 || &b[:1][0] != &memory[:1][0] {
			l.memory = memory
		}
		return b
	}))
}

// buffer is a message that sends nothing. It gets the buffer of the messages that the driver hasn't
// sent yet, and returns the one to go on with.
type buffer func(b []byte) []byte

var _ pgproto3.FrontendMessage = buffer(nil)

func (f buffer) Encode(b []byte) ([]byte, error) { return f(b), nil }
func (buffer) Decode([]byte) error               { return errors.New("a buffer is never sent") }
func (buffer) Frontend()                         {}

// appendArray appends an array with one dimension. element appends one element with its length.
func appendArray[T any](b []byte, oid uint32, all []T, element func(b []byte, v T) []byte) []byte {
	const dimensions, mayHaveNulls, firstIndex = 1, 1, 1
	for _, v := range [...]uint32{dimensions, mayHaveNulls, oid, uint32(len(all)), firstIndex} {
		b = binary.BigEndian.AppendUint32(b, v)
	}
	for _, v := range all {
		b = element(b, v)
	}
	return b
}

func appendNull(b []byte) []byte { return binary.BigEndian.AppendUint32(b, ^uint32(0)) }

func appendBytes[T string | []byte](b []byte, v T) []byte {
	return append(binary.BigEndian.AppendUint32(b, uint32(len(v))), v...)
}

func appendBytea(b, v []byte) []byte {
	if v == nil {
		return appendNull(b)
	}
	return appendBytes(b, v)
}

func appendText(b []byte, v pgtype.Text) []byte {
	if !v.Valid {
		return appendNull(b)
	}
	return appendBytes(b, v.String)
}

func appendBigint(b []byte, v int64) []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint32(b, 8), uint64(v))
}

func appendNullable(b []byte, v pgtype.Int8) []byte {
	if !v.Valid {
		return appendNull(b)
	}
	return appendBigint(b, v.Int64)
}

func appendSmallint(b []byte, v int16) []byte {
	return binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint32(b, 2), uint16(v))
}

// bigint returns a parameter.
func bigint(v int64) []byte { return binary.BigEndian.AppendUint64(nil, uint64(v)) }

// number returns the value of a bigint or integer column; 0 for NULL.
func number(column []byte) int64 {
	switch len(column) {
	case 8:
		return int64(binary.BigEndian.Uint64(column))
	case 4:
		return int64(int32(binary.BigEndian.Uint32(column)))
	}
	return 0
}
