package postgres

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
)

const epochBytes = 24

// encodeEpoch returns bytes that sort in the order of epochs.
func encodeEpoch(e actor.Epoch) []byte { return appendEpoch(make([]byte, 0, epochBytes), e) }

func appendEpoch(b []byte, e actor.Epoch) []byte {
	b = binary.BigEndian.AppendUint64(b, e.Cluster)
	b = binary.BigEndian.AppendUint64(b, e.Node)
	return binary.BigEndian.AppendUint64(b, e.Count)
}

// epochBuffer holds many encoded epochs, to avoid an allocation for each.
type epochBuffer []byte

func (b *epochBuffer) encode(e actor.Epoch) []byte {
	*b = appendEpoch(*b, e)
	return (*b)[len(*b)-epochBytes:]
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

// encodeTime returns Unix nanoseconds, NULL for the zero time.
func encodeTime(t time.Time) pgtype.Int8 {
	if t.IsZero() {
		return pgtype.Int8{}
	}
	return pgtype.Int8{Int64: t.UnixNano(), Valid: true}
}

func decodeTime(nanos pgtype.Int8) time.Time {
	if !nanos.Valid {
		return time.Time{}
	}
	return time.Unix(0, nanos.Int64).UTC()
}

// notNull returns p, or an empty slice if p is nil, because nil would be stored as NULL.
func notNull(p []byte) []byte {
	if p == nil {
		return []byte{}
	}
	return p
}

// bounded limits a sequence number to the range of the database's integers.
func bounded(seq uint64) int64 { return int64(min(seq, persistence.SeqMax)) }

// computedColumns holds the columns of an event that are expensive to compute.
type computedColumns struct {
	crc  int64
	tags pgtype.Text
}

// precompute computes the expensive columns of w's events. Callers run it in parallel, which saves
// the writer that work. The events must not change until w is answered, or they would be stored
// with wrong checksums.
func (w *write) precompute() {
	all := slices.Grow(w.single[:0], len(w.events))
	for i := range w.events {
		all = append(all, w.columnsOf(i))
	}
	w.slice = w.sliceColumn()
	w.computed = all
}

// columnsOf returns the computed columns of w.events[i].
func (w *write) columnsOf(i int) computedColumns {
	if w.computed != nil {
		return w.computed[i]
	}
	e := w.events[i]
	e.PersistenceID, e.Epoch = w.id, w.epoch
	return computedColumns{crc: int64(e.Checksum()), tags: encodeTags(e.Tags)}
}

// sliceColumn returns the slice of w's persistence id; see [persistence.SliceOf].
func (w *write) sliceColumn() int16 {
	if w.computed != nil {
		return w.slice
	}
	return int16(persistence.SliceOf(w.id))
}

// eventColumns holds many events as one array for each column, so that a single statement can
// insert them all.
type eventColumns struct {
	ids, names, kinds []string
	seqs, crcs        []int64
	epochs, payloads  [][]byte
	times             []pgtype.Int8
	// tags holds each event's tags as an array literal, because PostgreSQL has no nested arrays of
	// different lengths.
	tags   []pgtype.Text
	slices []int16

	encoded epochBuffer // backing memory for the events' encoded epochs
}

// newEventColumns returns empty columns with capacity for n events.
func newEventColumns(n int) eventColumns {
	return eventColumns{
		ids: make([]string, 0, n), names: make([]string, 0, n), kinds: make([]string, 0, n),
		seqs: make([]int64, 0, n), crcs: make([]int64, 0, n), epochs: make([][]byte, 0, n), payloads: make([][]byte, 0, n),
		times: make([]pgtype.Int8, 0, n), tags: make([]pgtype.Text, 0, n), slices: make([]int16, 0, n),
		encoded: make(epochBuffer, 0, n*epochBytes),
	}
}

func (c *eventColumns) add(w *write) {
	if len(w.events) == 0 {
		return
	}
	encodedEpoch := c.encoded.encode(w.epoch)
	kind, slice := persistence.KindOf(w.id), w.sliceColumn()
	for i := range w.events {
		e, computed := &w.events[i], w.columnsOf(i)
		c.ids = append(c.ids, w.id)
		c.seqs = append(c.seqs, bounded(e.Seq))
		c.epochs = append(c.epochs, encodedEpoch)
		c.names = append(c.names, e.Name)
		c.payloads = append(c.payloads, notNull(e.Payload))
		c.times = append(c.times, encodeTime(e.Time))
		c.tags = append(c.tags, computed.tags)
		c.crcs = append(c.crcs, computed.crc)
		c.kinds = append(c.kinds, kind)
		c.slices = append(c.slices, slice)
	}
}

func (c *eventColumns) args() []any {
	return []any{c.ids, c.seqs, c.epochs, c.names, c.payloads, c.times, c.tags, c.crcs, c.kinds, c.slices}
}

const insertEventsSQL = `INSERT INTO @event (id, seq, epoch, name, payload, at, tags, crc, kind, slice, tx, nr)
SELECT id, seq, epoch, name, payload, at, tags::text[], crc, kind, slice, $11 + pg_current_xact_id()::text::bigint, nr
FROM unnest($1::text[], $2::bigint[], $3::bytea[], $4::text[], $5::bytea[], $6::bigint[], $7::text[], $8::bigint[], $9::text[], $10::smallint[])
WITH ORDINALITY AS new(id, seq, epoch, name, payload, at, tags, crc, kind, slice, nr)`

// encodeTags returns an array literal, or NULL for no tags.
func encodeTags(tags []string) pgtype.Text {
	if len(tags) == 0 {
		return pgtype.Text{}
	}
	var b strings.Builder
	b.WriteByte('{')
	for i, tag := range tags {
		if i > 0 {
			b.WriteByte(',')
		}
		b.WriteByte('"')
		b.WriteString(quoteTag.Replace(tag))
		b.WriteByte('"')
	}
	b.WriteByte('}')
	return pgtype.Text{String: b.String(), Valid: true}
}

var quoteTag = strings.NewReplacer(`\`, `\\`, `"`, `\"`)

// eventReader decodes events from the columns seq, epoch, name, payload, at, tags and crc, all
// in the binary format. One eventReader serves for all rows of a query.
type eventReader struct {
	types *pgtype.Map
	name  string // previous event's name, reused to avoid an allocation
	block []byte // current block of memory into which small payloads are copied
}

// Payloads of up to maxSharedPayload bytes are copied into shared blocks of payloadBlockBytes, so
// that a page needs few allocations. The blocks are small, because a retained event keeps its whole
// block alive.
const (
	payloadBlockBytes = 4096
	maxSharedPayload  = payloadBlockBytes / 8
)

// event decodes row as an event of id, and verifies its checksum. The result doesn't refer to row's
// memory.
func (r *eventReader) event(id string, row [][]byte) (persistence.Event, error) {
	seq, at, crc := number(row[0]), row[4], number(row[6])
	epoch, err := decodeEpoch(row[1])
	if err != nil {
		return persistence.Event{}, fmt.Errorf("event %d of %q: %w", seq, id, err)
	}
	if string(row[2]) != r.name {
		r.name = string(row[2])
	}
	e := persistence.Event{
		PersistenceID: id, Seq: uint64(seq), Epoch: epoch, Name: r.name,
		Payload: r.keep(row[3]), Time: decodeTime(pgtype.Int8{Int64: number(at), Valid: at != nil}),
	}
	if tags := row[5]; tags != nil {
		var decoded []string // scanning into e.Tags would allocate each event on the heap, even without tags
		if err := r.types.Scan(pgtype.TextArrayOID, pgtype.BinaryFormatCode, tags, &decoded); err != nil {
			return persistence.Event{}, fmt.Errorf("event %d of %q: %w: tags: %w", seq, id, persistence.ErrCorrupt, err)
		}
		e.Tags = decoded
	}
	if sum := e.Checksum(); int64(sum) != crc {
		return persistence.Event{}, fmt.Errorf("event %d of %q: %w: checksum is %08x, stored is %08x",
			e.Seq, id, persistence.ErrCorrupt, sum, uint32(crc))
	}
	return e, nil
}

func (r *eventReader) keep(payload []byte) []byte {
	if len(payload) > maxSharedPayload {
		return bytes.Clone(payload)
	}
	if cap(r.block)-len(r.block) < len(payload) {
		r.block = make([]byte, 0, payloadBlockBytes)
	}
	from := len(r.block)
	r.block = append(r.block, payload...)
	return r.block[from:len(r.block):len(r.block)]
}

// snapshotRow has the columns seq, epoch, name, payload, at and crc of a snapshot.
type snapshotRow struct {
	seq, crc       int64
	epoch, payload []byte
	name           string
	at             pgtype.Int8
}

func (r *snapshotRow) columns() []any {
	return []any{&r.seq, &r.epoch, &r.name, &r.payload, &r.at, &r.crc}
}

// snapshot decodes the snapshot of id, and reports whether it matches its checksum.
func (r *snapshotRow) snapshot(id string) (snap persistence.Snapshot, intact bool) {
	epoch, err := decodeEpoch(r.epoch)
	snap = persistence.Snapshot{PersistenceID: id, Seq: uint64(r.seq), Epoch: epoch, Name: r.name, Payload: r.payload, Time: decodeTime(r.at)}
	return snap, err == nil && int64(snap.Checksum()) == r.crc
}
