package courier

import (
	"context"
	"fmt"
	"iter"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/clustered/courier/internal/core"
	"github.com/troupe-go/troupe/internal/local/outbox"
	"github.com/troupe-go/troupe/internal/local/relay"
	"github.com/troupe-go/troupe/persistence"
)

// StoredQueue is a persistence id whose events are messages in the order of their offsets: the
// parked messages of a receiver, or dead letters. One append may run beside one read or deletion.
type StoredQueue struct {
	store store
	id    string
}

// NewStoredQueue returns the queue with the given persistence id in cfg.Journal. The queue writes
// with epoch, so the journal rejects its writes once a courier with a later epoch has claimed it.
func NewStoredQueue(sys *actor.System, cfg Config, epoch actor.Epoch, id string) StoredQueue {
	return store{sys: sys, cfg: cfg, epoch: epoch}.queue(id)
}

func (s store) queue(id string) StoredQueue { return StoredQueue{s, id} }

// Numbered is a message with the number of its event in a [StoredQueue].
type Numbered struct {
	Seq     uint64
	Message *outbox.Posted
}

// Messages yields the messages in a range of events.
func (q StoredQueue) Messages(ctx context.Context, from, to uint64) iter.Seq2[Numbered, error] {
	return func(yield func(Numbered, error) bool) {
		for e, err := range q.store.cfg.Journal.Replay(ctx, q.id, from, to) {
			var m *outbox.Posted
			if err == nil {
				m, err = outbox.DecodePosted(e.Payload)
			}
			if err != nil {
				yield(Numbered{}, fmt.Errorf("read %q: %w", q.id, err))
				return
			}
			if !yield(Numbered{e.Seq, m}, nil) {
				return
			}
		}
	}
}

// claim shuts out earlier couriers, settles a write in doubt, and returns the extent of the queue.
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

// Append stores the messages that the queue lacks, and returns the new extent. The queue may have the first messages already, after a
// write in doubt or from a predecessor.
func (q StoredQueue) Append(ctx context.Context, messages []*outbox.Posted) (core.Extent, error) {
	extent, err := q.claim(ctx)
	if err != nil {
		return extent, err
	}
	var newest outbox.Offset
	for last, err := range q.Messages(ctx, max(extent.Last, 1), extent.Last) {
		if err != nil {
			return extent, err
		}
		newest = last.Message.Offset
	}
	var payloads [][]byte
	for _, m := range messages {
		if !m.Offset.After(newest) {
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

// page is the first messages of a queue.
type page struct {
	extent   core.Extent
	messages []*outbox.Posted
}

// outline is a page without the content of its messages.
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

// after returns the extent without the first count messages, of which there is at least one.
func (o outline) after(count int) core.Extent {
	e := o.extent
	e.Done += uint64(count)
	e.Oldest = o.times[min(count, len(o.times)-1)]
	return e
}

// read returns one batch from the beginning of the queue. If known is nil, it claims the queue first.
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
		}
		p.messages, bytes = append(p.messages, one.Message), bytes+one.Message.Size()
		if bytes >= relay.BatchBytes {
			break
		}
	}
	if len(p.messages) == 0 {
		p.extent.Done = to
	}
	return p, nil
}

// deleteTo deletes the messages up to an event.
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
