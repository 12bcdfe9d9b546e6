package tickets

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"

	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/storekit"
)

// An encoded page consists of its number of events, its tickets, and a big-endian CRC-32 of those
// bytes. An encoded ticket consists of its position in the page, the length and bytes of its id,
// the fields First, Count, Bytes and Latest, and the number and hashes of its tags. All numbers are
// unsigned varints, except that Latest is signed.

// sizeMax returns an upper bound for the encoded size of a ticket.
func (t Ticket) sizeMax() int { return 36 + len(t.ID) + binary.MaxVarintLen32*len(t.Tags) }

// Encode returns the stored form of p. It omits p.Time and p.Log, which are stored in the row's
// key.
func (p Page) Encode() []byte {
	b := binary.AppendUvarint(nil, uint64(p.Events))
	for _, t := range p.Tickets {
		b = binary.AppendUvarint(b, t.At.Index-p.offset(0).Index)
		b = binary.AppendUvarint(b, uint64(len(t.ID)))
		b = append(b, t.ID...)
		b = binary.AppendUvarint(b, t.First)
		b = binary.AppendUvarint(b, uint64(t.Count))
		b = binary.AppendUvarint(b, uint64(t.Bytes))
		b = binary.AppendVarint(b, t.Latest)
		b = binary.AppendUvarint(b, uint64(len(t.Tags)))
		for _, hash := range t.Tags {
			b = binary.AppendUvarint(b, uint64(hash))
		}
	}
	return binary.BigEndian.AppendUint32(b, crc32.ChecksumIEEE(b))
}

// Decode reverses [Page.Encode]. Its errors wrap persistence.ErrCorrupt.
func Decode(at Time, log Log, stored []byte) (Page, error) {
	p := Page{Time: at, Log: log}
	length := max(len(stored)-crc32.Size, 0)
	d := decoder{rest: stored[:length]}
	d.failed = length == 0 || crc32.ChecksumIEEE(d.rest) != binary.BigEndian.Uint32(stored[length:])
	p.Events = int(d.number(1, 1<<positionBits))
	for len(d.rest) > 0 && !d.failed {
		p.Tickets = append(p.Tickets, d.ticket(p))
	}
	if d.failed {
		return Page{}, fmt.Errorf("%w: the page of tickets at %d of log %d can't be decoded; restore the journal from a backup", persistence.ErrCorrupt, at, log)
	}
	return p, nil
}

// decoder reads the values of an encoded page. It sets failed at the first value that is malformed
// or out of range.
type decoder struct {
	rest   []byte
	failed bool
}

func (d *decoder) ticket(p Page) (t Ticket) {
	position := d.number(0, uint64(p.Events-1))
	t.At = p.offset(int(position))
	t.ID = string(d.take(int(d.number(1, storekit.IDMax))))
	t.First = d.number(1, persistence.SeqMax)
	t.Count = int(d.number(1, uint64(p.Events)-position))
	t.Bytes = int(d.number(0, storekit.AppendBytesMax))
	latest, length := binary.Varint(d.rest)
	t.Latest = latest
	d.take(length)
	for range d.number(0, tagsMax+1) {
		t.Tags = append(t.Tags, uint32(d.number(0, 1<<32-1)))
	}
	return t
}

// number reads an unsigned varint in the range [least, most]. If this or an earlier read has
// failed, it returns least.
func (d *decoder) number(least, most uint64) uint64 {
	n, length := binary.Uvarint(d.rest)
	d.take(length)
	d.failed = d.failed || n < least || n > most
	if d.failed {
		return least
	}
	return n
}

func (d *decoder) take(length int) (taken []byte) {
	d.failed = d.failed || length <= 0 || length > len(d.rest)
	if !d.failed {
		taken, d.rest = d.rest[:length], d.rest[length:]
	}
	return taken
}
