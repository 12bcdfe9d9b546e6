package courier

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"time"

	"github.com/troupe-go/troupe/internal/durablemessages/courier/internal/core"
	"github.com/troupe-go/troupe/internal/durablemessages/outbox"
	"github.com/troupe-go/troupe/internal/durablemessages/relay"
	"github.com/troupe-go/troupe/persistence"
)

// StoredQueue is a queue of messages in the journal. It holds either the parked messages of one
// receiver or the dead letters, as the events of one persistence id, in the order of the messages'
// offsets. One append may run concurrently with one read or deletion.
type StoredQueue struct {
	store store
	id    string
}

// queue returns the queue with the given persistence id. The queue writes with the store's epoch, so
// the journal rejects its writes once a courier with a later epoch has claimed it.
func (s store) queue(id string) StoredQueue { return StoredQueue{s, id} }

// Numbered is a message together with its sequence number in a [StoredQueue].
type Numbered struct {
	Seq     uint64
	Message *outbox.Posted
	// Damage explains why the event can't be read. Message is then a placeholder.
	Damage error
}

// damagedName is the name of the command in the placeholder for a damaged message.
const damagedName = "(damaged)"

// numbered decodes the message in an event of the queue. For a damaged event, it returns a
// placeholder with Damage set.
func (q StoredQueue) numbered(e record) Numbered {
	m, err := outbox.DecodePosted(e.Payload)
	if e.damage == nil && err == nil {
		return Numbered{Seq: e.Seq, Message: m}
	}
	// Operators reject all messages up to an offset. The placeholder's offset precedes all real
	// offsets, so rejecting it affects no intact message.
	placeholder := &outbox.Posted{Offset: outbox.Offset{Index: e.Seq}, Time: e.Time}
	placeholder.Command.Name, placeholder.From = damagedName, outbox.Address{Type: "?", ID: "?"}
	return Numbered{e.Seq, placeholder, fmt.Errorf("the message in event %d of %q is damaged: %w", e.Seq, q.id, cmp.Or(e.damage, err))}
}

// Messages yields the queue's messages whose sequence numbers are in the inclusive range [from,
// to].
func (q StoredQueue) Messages(ctx context.Context, from, to uint64) iter.Seq2[Numbered, error] {
	return func(yield func(Numbered, error) bool) {
		for e, err := range q.store.records(ctx, q.id, from, to) {
			if err != nil {
				yield(Numbered{}, fmt.Errorf("read %q: %w", q.id, err))
				return
			}
			if !yield(q.numbered(e), nil) {
				return
			}
		}
	}
}

// claim fences earlier couriers, resolves any write in doubt, and returns the range of sequence
// numbers that the queue holds.
func (q StoredQueue) claim(ctx context.Context) (core.Extent, error) {
	last, err := q.store.cfg.Journal.Claim(ctx, q.id, q.store.epoch)
	if err != nil {
		return core.Extent{}, fmt.Errorf("claim %q: %w", q.id, err)
	}
	for first, err := range q.Messages(ctx, 1, last) {
		if err != nil {
			return core.Extent{}, err
		}
		return core.Extent{Done: first.Seq - 1, Last: last, Oldest: first.Message.Time}, nil
	}
	return core.Extent{Done: last, Last: last}, nil
}

// Append adds messages to the queue, and returns the range of sequence numbers that the queue then
// holds. It skips leading messages that are already stored, as happens after a write in doubt or a
// change of courier.
func (q StoredQueue) Append(ctx context.Context, messages []*outbox.Posted) (core.Extent, error) {
	extent, err := q.claim(ctx)
	if err != nil {
		return extent, err
	}
	newest, err := q.newest(ctx, extent)
	if err != nil {
		return extent, err
	}
	var payloads [][]byte
	for _, m := range messages {
		// A dead letter from deadLetterFor has no offset, and is never a duplicate.
		if m.Offset == (outbox.Offset{}) {
			m = new(*m)
			m.Offset = newest
		} else if !m.Offset.After(newest) {
			continue
		}
		payloads, newest = append(payloads, m.Append(nil)), m.Offset
		if extent.Oldest.IsZero() {
			extent.Oldest = m.Time
		}
	}
	err = q.store.appendInParts(ctx, q.id, extent.Last, payloads)
	extent.Last += uint64(len(payloads))
	return extent, err
}

// newest returns the offset of the last message that isn't damaged, or zero.
func (q StoredQueue) newest(ctx context.Context, extent core.Extent) (outbox.Offset, error) {
	for seq := extent.Last; seq > extent.Done; seq-- {
		for one, err := range q.Messages(ctx, seq, seq) {
			if err != nil {
				return outbox.Offset{}, err
			}
			if one.Damage == nil {
				return one.Message.Offset, nil
			}
		}
	}
	return outbox.Offset{}, nil
}

// page is a batch of messages read from the front of a [StoredQueue]. A damaged message is always
// alone in its page.
type page struct {
	extent   core.Extent
	messages []*outbox.Posted
	damage   error // why the page's only message is unreadable, or nil
}

// outline holds the sequence range and the timestamps of a page of parked messages, without their
// content.
type outline struct {
	extent core.Extent
	times  []time.Time
}

func (p page) outline() outline {
	o := outline{extent: p.extent}
	for _, m := range p.messages {
		o.times = append(o.times, m.Time)
	}
	return o
}

// after returns the range of sequence numbers that remains in the stored queue once the first count
// of the messages described by o are removed. o must describe at least one message.
func (o outline) after(count int) core.Extent {
	e := o.extent
	e.Done += uint64(count)
	e.Oldest = o.times[min(count, len(o.times)-1)]
	return e
}

// read returns up to most messages from the front of the queue, without removing them. known is the
// queue's range of sequence numbers; if it is nil, read claims the queue to find the range.
func (q StoredQueue) read(ctx context.Context, known *core.Extent, most int) (p page, err error) {
	if known != nil {
		p.extent = *known
	} else if p.extent, err = q.claim(ctx); err != nil {
		return p, err
	}
	bytes, to := 0, min(p.extent.Done+uint64(most), p.extent.Last)
	for one, err := range q.Messages(ctx, p.extent.Done+1, to) {
		if err != nil {
			return p, err
		}
		if len(p.messages) == 0 { // a deletion in doubt may have removed earlier events
			p.extent.Done, p.extent.Oldest = one.Seq-1, one.Message.Time
			p.damage = one.Damage
		} else if one.Damage != nil {
			break
		}
		p.messages, bytes = append(p.messages, one.Message), bytes+one.Message.Size()
		if bytes >= relay.BatchBytes || p.damage != nil {
			break
		}
	}
	if len(p.messages) == 0 {
		p.extent.Done = to
	}
	return p, nil
}

// deleteTo deletes the queue's messages up to and including the sequence number seq.
func (q StoredQueue) deleteTo(ctx context.Context, seq uint64) error {
	return q.store.cfg.Journal.DeleteTo(ctx, q.id, q.store.epoch, seq)
}

// summaries describes the first [ListMax] messages.
func (q StoredQueue) summaries(ctx context.Context) (list []Summary, err error) {
	for one, err := range q.Messages(ctx, 1, persistence.SeqMax) {
		if err != nil {
			return nil, err
		}
		list = append(list, summaryOf(one.Message))
		if len(list) == ListMax {
			break
		}
	}
	return list, nil
}
