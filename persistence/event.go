package persistence

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"math"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/storage/journals"
)

// Size limits of events and snapshots. They apply to every store, so that programs are portable
// between stores. Package storekit has the limits of ids, names and appends. A journal with tighter
// limits declares them as an [AppendChecker].
const (
	// PayloadMax is the largest payload of one event in bytes.
	PayloadMax = 1 << 20
	// TagsMax is the largest number of tags of one event. Each has at most 255 bytes.
	TagsMax = 32
	// SnapshotMax is the largest payload of a snapshot in bytes.
	SnapshotMax = 64 << 20
	// SeqMax is the largest sequence number.
	SeqMax uint64 = math.MaxInt64
)

// Event is one stored fact about one persistence id. Journals don't interpret the payload:
// package codec encodes it, and decodes it under Name.
type Event struct {
	// PersistenceID is the id that the event belongs to. Journals set it; an append ignores
	// it and uses the id of the call.
	PersistenceID string
	// Seq numbers the events of one id without gaps, from 1.
	Seq uint64
	// Epoch is the fencing epoch under which the event was written. Journals set it; an
	// append ignores it and uses the epoch of the call.
	Epoch actor.Epoch
	// Name is the stable name under which the payload is decoded.
	Name string
	// Payload is the encoded event. Troupe marks stored payloads with extra white space (JSON) or
	// wider length prefixes (msgpack), so a copy of the store must preserve the exact bytes.
	// Projections and [Follow] deliver the payload without that mark.
	Payload []byte
	// Time is when the event happened by the writer's clock, stored to the nanosecond and
	// returned in UTC. The zero time stays the zero time. Others must lie in the years 1678
	// to 2261.
	Time time.Time
	// Tags are labels by which readers select events across persistence ids. Stores preserve their
	// order.
	Tags []string
}

// Snapshot is the state of one persistence id after the event Seq.
type Snapshot struct {
	// PersistenceID is the id that the snapshot belongs to.
	PersistenceID string
	// Seq is the number of the last event that the state contains.
	Seq uint64
	// Epoch is the fencing epoch under which the snapshot was made.
	Epoch actor.Epoch
	// Name is the stable name under which the payload is decoded.
	Name string
	// Payload is the encoded state.
	Payload []byte
	// Time is when the snapshot was made, with the same limits as the time of an [Event].
	Time time.Time
	// Skipped is the number of newer snapshots that a load passed over because they are
	// corrupt. Only loads set it.
	Skipped int
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Checksum returns the CRC-32C of every field of e that journals store. Stores save it with
// the event and compare it when the event is read. It must never change, so the tests pin
// its value for a known event.
func (e Event) Checksum() uint32 {
	sum := checksum(e.PersistenceID, e.Seq, e.Epoch, e.Name, e.Time, e.Payload)
	for _, tag := range e.Tags {
		sum = addString(sum, tag)
	}
	return sum
}

// Checksum returns the CRC-32C of every field of s that stores keep, like [Event.Checksum].
func (s Snapshot) Checksum() uint32 {
	return checksum(s.PersistenceID, s.Seq, s.Epoch, s.Name, s.Time, s.Payload)
}

// checksumBuffers saves the allocation of a buffer for each event. A buffer fits all but very long ids.
var checksumBuffers = sync.Pool{New: func() any { return new([256]byte) }}

func checksum(id string, seq uint64, epoch actor.Epoch, name string, at time.Time, payload []byte) uint32 {
	// Put all fields before the payload into one buffer, because package crc32 makes each argument
	// escape to the heap.
	buffer := checksumBuffers.Get().(*[256]byte)
	defer checksumBuffers.Put(buffer)
	b := buffer[:0]
	for _, v := range [...]uint64{seq, epoch.Cluster, epoch.Node, epoch.Count, uint64(checksumTime(at))} {
		b = binary.BigEndian.AppendUint64(b, v)
	}
	// The lengths are included, so that moving bytes from one field to the next changes the sum.
	b = append(binary.BigEndian.AppendUint32(b, uint32(len(id))), id...)
	b = append(binary.BigEndian.AppendUint32(b, uint32(len(name))), name...)
	b = binary.BigEndian.AppendUint32(b, uint32(len(payload)))
	return crc32.Update(crc32.Update(0, castagnoli, b), castagnoli, payload)
}

func addString(sum uint32, s string) uint32 {
	b := binary.BigEndian.AppendUint32(make([]byte, 0, 4+len(s)), uint32(len(s)))
	return crc32.Update(sum, castagnoli, append(b, s...))
}

// checksumTime returns t in the form that is checksummed: Unix nanoseconds, or the smallest int64
// for the zero time.
func checksumTime(t time.Time) int64 {
	if t.IsZero() {
		return math.MinInt64
	}
	return t.UnixNano()
}

// CheckID returns an error that wraps [ErrInvalid] unless id is a valid persistence id: 1 to
// 1,024 bytes of UTF-8 without zero bytes.
func CheckID(id string) error {
	switch {
	case id == "":
		return fmt.Errorf("%w: the persistence id is empty", ErrInvalid)
	case len(id) > journals.IDMax:
		return fmt.Errorf("%w: persistence id of %d bytes, at most %d are allowed", ErrInvalid, len(id), journals.IDMax)
	case !storable(id):
		return fmt.Errorf("%w: persistence id %q is not valid UTF-8 without zero bytes", ErrInvalid, id)
	}
	return nil
}

// Check returns an error that wraps [ErrInvalid] if the snapshot's id, sequence number, name or
// size is invalid. Every store must refuse such a snapshot.
func (s Snapshot) Check() error {
	if err := CheckID(s.PersistenceID); err != nil {
		return err
	}
	switch {
	case s.Seq == 0 || s.Seq > SeqMax:
		return fmt.Errorf("%w: snapshot of %q has sequence number %d", ErrInvalid, s.PersistenceID, s.Seq)
	case len(s.Payload) > SnapshotMax:
		return fmt.Errorf("%w: snapshot of %q has %d bytes, at most %d are allowed",
			ErrInvalid, s.PersistenceID, len(s.Payload), SnapshotMax)
	}
	return checkName("snapshot", s.PersistenceID, s.Name)
}

// storable reports whether text is valid UTF-8 without zero bytes, which many databases refuse.
func storable(text string) bool {
	for i := range len(text) { // fast path: most ids and names are short and ASCII
		if c := text[i]; c == 0 || c >= utf8.RuneSelf {
			return utf8.ValidString(text) && strings.IndexByte(text, 0) < 0
		}
	}
	return true
}

func checkName(kind, id, name string) error {
	if name == "" || len(name) > journals.NameMax || !storable(name) {
		return fmt.Errorf("%w: %s of %q has the name %.300q; 1 to %d bytes of UTF-8 without zero bytes are allowed",
			ErrInvalid, kind, id, name, journals.NameMax)
	}
	return nil
}

// CheckAppend validates the arguments of an append: the id, the size limits, the names, and that
// the events are numbered consecutively. Its errors wrap [ErrInvalid]. [Head.Append] makes the
// remaining checks, which depend on the stored data.
func CheckAppend(id string, events []Event) error {
	if err := CheckID(id); err != nil {
		return err
	}
	if len(events) > journals.AppendMax {
		return fmt.Errorf("%w: append of %d events to %q, at most %d are allowed", ErrInvalid, len(events), id, journals.AppendMax)
	}
	bytes := 0
	for i := range events {
		e := &events[i]
		bytes += len(e.Payload)
		switch {
		case e.Seq == 0 || e.Seq > SeqMax:
			return fmt.Errorf("%w: event of %q has sequence number %d", ErrInvalid, id, e.Seq)
		case e.Seq != events[0].Seq+uint64(i):
			return fmt.Errorf("%w: event %d of the append to %q has sequence number %d, want %d",
				ErrInvalid, i, id, e.Seq, events[0].Seq+uint64(i))
		case len(e.Payload) > PayloadMax:
			return fmt.Errorf("%w: event %d of %q has %d bytes, at most %d are allowed",
				ErrInvalid, e.Seq, id, len(e.Payload), PayloadMax)
		case len(e.Tags) > TagsMax:
			return fmt.Errorf("%w: event %d of %q has %d tags, at most %d are allowed",
				ErrInvalid, e.Seq, id, len(e.Tags), TagsMax)
		}
		if err := checkName("event", id, e.Name); err != nil {
			return err
		}
		for _, tag := range e.Tags {
			if err := checkName("tag", id, tag); err != nil {
				return err
			}
		}
	}
	if bytes > journals.AppendBytesMax {
		return fmt.Errorf("%w: append of %d bytes to %q, at most %d are allowed", ErrInvalid, bytes, id, journals.AppendBytesMax)
	}
	return nil
}
