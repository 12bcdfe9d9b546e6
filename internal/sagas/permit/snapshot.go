package permit

import (
	"container/list"
	"time"

	"github.com/troupe-go/troupe/internal/wire"
)

// AppendBinary appends the stored form of q, which must never change: the rules, the times of the
// recent starts, the waiting tickets, the holders, the suspended tickets, and the names of the keys
// that have a turn.
func (q *Queue) AppendBinary(b []byte) ([]byte, error) {
	for _, n := range []int{q.rules.Total, q.rules.PerKey, q.rules.Starts} {
		b = wire.AppendUvarint(b, uint64(n))
	}
	b = wire.AppendUvarint(wire.AppendDuration(b, q.rules.Period), uint64(len(q.starts)))
	for _, at := range q.starts {
		b = wire.AppendVarint(b, at.UnixNano())
	}
	b = wire.AppendUvarint(b, uint64(len(q.entries)))
	lists := []*list.List{&q.waiting, &q.holders}
	for _, sagaType := range q.suspendedTypes() {
		lists = append(lists, q.suspended[sagaType])
	}
	for _, entries := range lists {
		for place := entries.Front(); place != nil; place = place.Next() {
			b = place.Value.(*entry).append(b)
		}
	}
	b = wire.AppendUvarint(b, uint64(q.turns.Len()))
	for place := q.turns.Front(); place != nil; place = place.Next() {
		b = wire.AppendString(b, place.Value.(*key).name)
	}
	return b, nil
}

func (e *entry) append(b []byte) []byte {
	b = wire.AppendUvarint(wire.AppendString(wire.AppendString(b, e.Type), e.ID), uint64(e.Number))
	b = wire.AppendVarint(wire.AppendBool(append(b, byte(e.stage)), e.first), e.since.UnixNano())
	return wire.AppendString(b, e.key.name)
}

// UnmarshalBinary reverses [Queue.AppendBinary].
func (q *Queue) UnmarshalBinary(stored []byte) error {
	r := wire.NewReader(stored)
	readTime := func() time.Time { return time.Unix(0, r.Varint()).UTC() }
	*q = Queue{rules: Rules{Total: int(r.Uvarint()), PerKey: int(r.Uvarint()), Starts: int(r.Uvarint()), Period: r.Duration()}}
	for range r.Count(1) {
		q.starts = append(q.starts, readTime())
	}
	const entrySizeMin = 7
	for range r.Count(entrySizeMin) {
		e := &entry{Ticket: Ticket{r.String(), r.String(), int(r.Uvarint())}, stage: stage(r.Byte()), first: r.Bool(), since: readTime()}
		if q.entries[e.Ticket] != nil || e.stage > isSuspended {
			r.Fail("a ticket is listed twice, or has an unknown stage")
			break
		}
		q.add(e, r.String())
	}
	for range r.Count(1) {
		if k := q.keys[r.String()]; k != nil && k.turn != nil {
			q.turns.MoveToBack(k.turn)
		}
	}
	return r.Done()
}
