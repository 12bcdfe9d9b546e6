package flow

import (
	"encoding/binary"
	"reflect"
	"slices"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/wire"
)

// Encoder appends elements to the body of a batch. An element is a header, the registered name of its
// type unless the previous element of the batch has the same type, and the encoded value. The header is
// a uvarint: twice the length of the value, plus 1 if a name follows.
type Encoder struct {
	Scope codec.Scope
	last  *codec.Type
}

// Append appends an element. On error it returns body unchanged.
func (e *Encoder) Append(body []byte, element any) ([]byte, error) {
	typ, named := e.last, len(body) == 0
	if typ == nil || typ.GoType() != reflect.TypeOf(element) {
		var err error
		if typ, err = e.Scope.Registry.Of(element); err != nil {
			return body, err
		}
		named = true
	}
	out := append(body, 0) // most headers fit into this byte
	var header uint64
	if named {
		out, header = wire.AppendString(out, typ.Name()), 1
	}
	start := len(out)
	out, err := typ.Append(e.Scope, out, element)
	if err != nil {
		return body, err
	}
	e.last = typ
	header += 2 * uint64(len(out)-start)
	if header < 0x80 {
		out[len(body)] = byte(header)
		return out, nil
	}
	var long [binary.MaxVarintLen64]byte
	return slices.Replace(out, len(body), len(body)+1, long[:binary.PutUvarint(long[:], header)]...), nil
}

// Decoder reads the elements of batches. The zero value is ready for [Decoder.Reset].
type Decoder struct {
	scope codec.Scope
	rest  []byte
	named bool // whether a type name has been read in the current batch
	last  *codec.Decoding
}

// Reset begins to read the elements of a batch.
func (d *Decoder) Reset(batch *Frame) { d.scope, d.rest, d.named = batch.Scope, batch.Body, false }

// Next decodes and returns the next element of the batch. Call it at most Frame.Count times.
func (d *Decoder) Next() (any, error) {
	header, width := binary.Uvarint(d.rest)
	if width <= 0 {
		return nil, violation("has sent a batch that lacks elements")
	}
	d.rest = d.rest[width:]
	if header&1 == 1 {
		if err := d.readName(); err != nil {
			return nil, err
		}
	}
	size := header / 2
	if !d.named || size > uint64(len(d.rest)) {
		return nil, violation("has sent an incomplete element")
	}
	value := d.rest[:size:size]
	d.rest = d.rest[size:]
	return d.last.Decode(d.scope, value)
}

func (d *Decoder) readName() error {
	r := wire.NewReader(d.rest)
	name := r.Bytes()
	if r.Err() != nil {
		return violation("has sent an incomplete type name")
	}
	if d.last == nil || d.last.Type().Name() != string(name) {
		typ, err := d.scope.Registry.Named(string(name))
		if err != nil {
			return err
		}
		d.last = typ.Decoding()
	}
	d.rest, d.named = r.Rest(), true
	return nil
}
