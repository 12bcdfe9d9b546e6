package journals

import (
	"bytes"

	"github.com/troupe-go/troupe/internal/wire"
)

const (
	// PositionsKey is the reserved key of the [Record] that holds an entity's positions in feeds and
	// outboxes. If the record's Number isn't 0, it is the sequence number up to which an erasure is
	// pending.
	PositionsKey = "\x00troupe.feed.positions"
	// snapshotWithRecords is the stored name of a snapshot that contains records in addition to the
	// state.
	snapshotWithRecords = "troupe.persistence.Remembering.v1"
)

// Record is an entity's bookkeeping record, stored in an event named persistence.HandledName or in
// a snapshot. It normally holds the id of a command that produced events, and the wire name and
// payload of each reply. Other kinds of record reuse this encoding, so that older releases can
// parse and skip them.
type Record struct {
	Key    string
	Number uint64
	Values []Value
}

// Value is a named item of a [Record].
type Value struct {
	Name    string
	Payload []byte
}

// Append appends the stored form of rec to b.
func (rec Record) Append(b []byte) []byte {
	b = wire.AppendString(b, rec.Key)
	b = wire.AppendUvarint(b, rec.Number)
	b = wire.AppendUvarint(b, uint64(len(rec.Values)))
	for _, v := range rec.Values {
		b = wire.AppendBytes(wire.AppendString(b, v.Name), v.Payload)
	}
	return b
}

func readRecord(r *wire.Reader) Record {
	rec := Record{Key: r.String(), Number: r.Uvarint()}
	for range r.Count(2) {
		rec.Values = append(rec.Values, Value{r.String(), bytes.Clone(r.Bytes())})
	}
	return rec
}

// DecodeRecord reverses [Record.Append]. With an error, it returns the part that it could read.
func DecodeRecord(payload []byte) (Record, error) {
	r := wire.NewReader(payload)
	rec := readRecord(r)
	return rec, r.Err() // a newer version may add fields
}

// WrapSnapshot returns the name and payload to store for a snapshot that holds records as well as
// the encoded state.
func WrapSnapshot(state Value, records []Record) (name string, payload []byte) {
	b := wire.AppendUvarint(nil, uint64(len(records)))
	for _, rec := range records {
		b = rec.Append(b)
	}
	return snapshotWithRecords, append(wire.AppendString(b, state.Name), state.Payload...)
}

// UnwrapSnapshot splits a stored snapshot into the encoded state and the records, if any, that
// [WrapSnapshot] added. With an error, it returns the part that it could read.
func UnwrapSnapshot(name string, payload []byte) (state Value, records []Record, _ error) {
	if name != snapshotWithRecords {
		return Value{name, payload}, nil, nil
	}
	r := wire.NewReader(payload)
	for range r.Count(3) {
		records = append(records, readRecord(r))
	}
	state = Value{r.String(), r.Rest()}
	return state, records, r.Err()
}
