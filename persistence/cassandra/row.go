package cassandra

import (
	"context"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"math"
	"time"

	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/cassandra/internal/cql"
	"github.com/troupe-go/troupe/persistence/cassandra/internal/tickets"
)

// The events of an id are in section 0 of its partition, and its snapshots in section 1.
const (
	eventColumns   = `offset_commit = ?, offset_index = ?, epoch = ?, name = ?, time = ?, tags = ?, payload = ?, size = ?, checksum = ?`
	eventRow       = ` WHERE id = ? AND section = 0 AND seq = ?`
	eventRange     = ` FROM @history WHERE id = ? AND section = 0 AND seq >= ? AND seq <= ?`
	readEventsCQL  = `SELECT seq, offset_commit, offset_index, epoch, name, time, tags, payload, checksum` + eventRange
	readOffsetCQL  = `SELECT offset_commit, offset_index FROM @history` + eventRow
	readSizesCQL   = `SELECT seq, size` + eventRange
	countEventsCQL = `SELECT count(*)` + eventRange
)

const (
	// rowOverhead estimates the bytes that an event's keys and fixed-size columns add to a request.
	rowOverhead = 200
	// maxSmall is the size in bytes above which an event counts as large. Storing a large event
	// sets tickets.Head.Large, which makes replays of that id check sizes first.
	maxSmall = 4 << 10
)

// sizeOf returns about how many bytes an event takes in a request or a result.
func sizeOf(e *persistence.Event) int {
	size := rowOverhead + len(e.Name) + len(e.Payload)
	for _, tag := range e.Tags {
		size += 4 + len(tag)
	}
	return size
}

// eventArgs returns the values for the placeholders in eventColumns and eventRow. e.PersistenceID
// and e.Epoch must be set.
func eventArgs(e persistence.Event, at persistence.Offset) []any {
	tags := cql.Unset()
	if len(e.Tags) > 0 {
		tags = e.Tags
	}
	return []any{
		int64(at.Commit), int64(at.Index), encodeEpoch(e.Epoch), e.Name, encodeTime(e.Time), tags, notNull(e.Payload), sizeOf(&e), checksumOf(e, at),
		e.PersistenceID, int64(e.Seq),
	}
}

// checksumOf returns the checksum of e and its offset at. The offset is included because readers
// use it to match events to the append that announced them.
func checksumOf(e persistence.Event, at persistence.Offset) int32 {
	offset := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(make([]byte, 0, 16), at.Commit), at.Index)
	return int32(crc32.Update(e.Checksum(), crc32.IEEETable, offset))
}

// notNull returns b, or an empty slice if b is nil, because writing null would create a Cassandra
// tombstone.
func notNull(b []byte) []byte {
	if b == nil {
		return []byte{}
	}
	return b
}

// nilIfEmpty returns nil for an empty list, because all stores return empty payloads and tag lists
// as nil.
func nilIfEmpty[T any](list []T) []T {
	if len(list) == 0 {
		return nil
	}
	return list
}

func encodeTime(t time.Time) int64 {
	if t.IsZero() {
		return math.MinInt64
	}
	return t.UnixNano()
}

func decodeTime(nanoseconds int64) time.Time {
	if nanoseconds == math.MinInt64 {
		return time.Time{}
	}
	return time.Unix(0, nanoseconds).UTC()
}

// readEvents returns the stored events of id with sequence numbers in [from, to]. The caller must
// choose a range that is small enough for one query.
func (s *Store) readEvents(ctx context.Context, id string, from, to uint64) (events []tickets.Event, err error) {
	err = s.db.Read(ctx, cql.New(readEventsCQL, id, int64(from), int64(to)), func(rows cql.Rows) {
		for e, ok := scanEvent(rows, id); ok; e, ok = scanEvent(rows, id) {
			events = append(events, e)
		}
	})
	if len(events) > 0 {
		s.announcer.observe(tickets.Time(events[len(events)-1].Offset.Commit))
	}
	return events, err
}

func scanEvent(rows cql.Rows, id string) (e tickets.Event, ok bool) {
	var epoch []byte
	var nanoseconds int64
	var checksum int32
	if !rows.Scan(&e.Seq, &e.Offset.Commit, &e.Offset.Index, &epoch, &e.Name, &nanoseconds, &e.Tags, &e.Payload, &checksum) {
		return e, false
	}
	e.PersistenceID, e.Time, e.Tags, e.Payload = id, decodeTime(nanoseconds), nilIfEmpty(e.Tags), nilIfEmpty(e.Payload)
	e.Epoch, _ = decodeEpoch(epoch) // the checksum covers the epoch
	if checksumOf(e.Event, e.Offset) != checksum {
		e.Err = fmt.Errorf("%w: event %d of %q doesn't match its checksum; restore the journal from a backup", persistence.ErrCorrupt, e.Seq, id)
	}
	return e, true
}

func errMissing(id string, seq uint64) error {
	return fmt.Errorf("%w: event %d of %q is missing; restore the journal from a backup", persistence.ErrCorrupt, seq, id)
}

// readOffset returns the offset of the event seq of id, or the zero Offset if that event isn't
// stored.
func (s *Store) readOffset(ctx context.Context, id string, seq uint64) (at persistence.Offset, err error) {
	_, err = s.db.Get(ctx, cql.New(readOffsetCQL, id, int64(seq)), &at.Commit, &at.Index)
	s.announcer.observe(tickets.Time(at.Commit))
	return at, err
}
