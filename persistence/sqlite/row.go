package sqlite

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/internal/groupcommit"
)

const epochBytes = 24

func encodeEpoch(e actor.Epoch) []byte {
	b := make([]byte, 0, epochBytes)
	b = binary.BigEndian.AppendUint64(b, e.Cluster)
	b = binary.BigEndian.AppendUint64(b, e.Node)
	return binary.BigEndian.AppendUint64(b, e.Count)
}

func decodeEpoch(b []byte) (actor.Epoch, error) {
	if len(b) != epochBytes {
		return actor.Epoch{}, fmt.Errorf("%w: epoch of %d bytes", persistence.ErrCorrupt, len(b))
	}
	return actor.Epoch{
		Cluster: binary.BigEndian.Uint64(b),
		Node:    binary.BigEndian.Uint64(b[8:]),
		Count:   binary.BigEndian.Uint64(b[16:]),
	}, nil
}

// column is a scan target for a nullable column. Unlike the Null types of database/sql, it doesn't
// convert values through strings. A []byte value is valid only until the next row is read.
type column[T int64 | string | []byte] struct {
	value T
	valid bool
}

func (c *column[T]) Scan(value any) error {
	*c = column[T]{}
	if value == nil {
		return nil
	}
	c.value, c.valid = value.(T)
	if !c.valid {
		return fmt.Errorf("%w: a column has a %T", persistence.ErrCorrupt, value)
	}
	return nil
}

// encodeTime returns Unix nanoseconds, nil for the zero time.
func encodeTime(t time.Time) any {
	if t.IsZero() {
		return nil
	}
	return t.UnixNano()
}

func decodeTime(c column[int64]) time.Time {
	if !c.valid {
		return time.Time{}
	}
	return time.Unix(0, c.value).UTC()
}

// encodeTags returns a JSON array, nil for no tags.
func encodeTags(tags []string) (any, error) {
	if len(tags) == 0 {
		return nil, nil
	}
	b, err := json.Marshal(tags)
	return string(b), err
}

func decodeTags(c column[string]) ([]string, error) {
	if !c.valid {
		return nil, nil
	}
	var tags []string
	if err := json.Unmarshal([]byte(c.value), &tags); err != nil {
		return nil, fmt.Errorf("%w: tags are not an array of strings", persistence.ErrCorrupt)
	}
	return tags, nil
}

// blob returns p, or an empty slice if p is nil, because nil would be stored as NULL.
func blob(p []byte) []byte {
	if p == nil {
		return []byte{}
	}
	return p
}

// eventWidth is the number of column values that are inserted for each event, including the key of
// its head.
const eventWidth = 8

// eventValues returns the column values for inserting events, and the events' size in bytes. The
// first value of each event is a placeholder, which insertEvents replaces with the key of the head.
func eventValues(id string, epoch actor.Epoch, events []persistence.Event) (values []any, size int, err error) {
	fence := encodeEpoch(epoch)
	values = make([]any, 0, len(events)*eventWidth)
	for _, e := range events {
		e.PersistenceID, e.Epoch = id, epoch
		tags, err := encodeTags(e.Tags)
		if err != nil {
			return nil, 0, fmt.Errorf("%w: tags: %w", persistence.ErrInvalid, err)
		}
		values = append(values, nil, bounded(e.Seq), fence, e.Name, blob(e.Payload), encodeTime(e.Time), tags, int64(e.Checksum()))
	}
	return values, groupcommit.SizeOf(id, events), nil
}

func snapshotRow(s persistence.Snapshot) []any {
	return []any{bounded(s.Seq), encodeEpoch(s.Epoch), s.Name, blob(s.Payload), encodeTime(s.Time), int64(s.Checksum())}
}

// eventColumns are the columns of one event as the database returns them. All may be NULL,
// because a head without matching events is returned as a row too.
type eventColumns struct {
	seq     column[int64]
	epoch   column[[]byte]
	name    column[string]
	payload column[[]byte]
	at      column[int64]
	tags    column[string]
	crc     column[int64]
}

func (c *eventColumns) into() []any {
	return []any{&c.seq, &c.epoch, &c.name, &c.payload, &c.at, &c.tags, &c.crc}
}

func (c *eventColumns) event(id string) (persistence.Event, error) {
	fail := func(err error) (persistence.Event, error) {
		return persistence.Event{}, fmt.Errorf("event %d of %q: %w", c.seq.value, id, err)
	}
	if c.seq.value <= 0 {
		return fail(fmt.Errorf("%w: no sequence number", persistence.ErrCorrupt))
	}
	epoch, err := decodeEpoch(c.epoch.value)
	if err != nil {
		return fail(err)
	}
	tags, err := decodeTags(c.tags)
	if err != nil {
		return fail(err)
	}
	e := persistence.Event{
		PersistenceID: id, Seq: uint64(c.seq.value), Epoch: epoch, Name: c.name.value,
		Payload: bytes.Clone(c.payload.value), Time: decodeTime(c.at), Tags: tags,
	}
	if sum := e.Checksum(); int64(sum) != c.crc.value {
		return fail(fmt.Errorf("%w: checksum is %08x, stored is %08x", persistence.ErrCorrupt, sum, c.crc.value))
	}
	return e, nil
}

type snapshotColumns struct {
	seq     int64
	epoch   []byte
	name    string
	payload []byte
	at      column[int64]
	crc     int64
}

func (c *snapshotColumns) into() []any {
	return []any{&c.seq, &c.epoch, &c.name, &c.payload, &c.at, &c.crc}
}

// snapshot decodes the scanned row as a snapshot of id. It returns an error that wraps
// persistence.ErrCorrupt if the checksum doesn't match.
func (c *snapshotColumns) snapshot(id string) (persistence.Snapshot, error) {
	epoch, err := decodeEpoch(c.epoch)
	if err != nil {
		return persistence.Snapshot{}, err
	}
	s := persistence.Snapshot{
		PersistenceID: id, Seq: uint64(c.seq), Epoch: epoch, Name: c.name, Payload: c.payload, Time: decodeTime(c.at),
	}
	if int64(s.Checksum()) != c.crc {
		return persistence.Snapshot{}, fmt.Errorf("snapshot %d of %q: %w: checksum differs", c.seq, id, persistence.ErrCorrupt)
	}
	return s, nil
}
