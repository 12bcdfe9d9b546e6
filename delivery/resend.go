package delivery

import (
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/delivery/internal/core"
	"github.com/troupe-go/troupe/internal/actors/access"
)

// resends prevents a producer from retransmitting messages that are still in transit to another
// node. A consumer requests a retransmission whenever nothing has arrived for a while, even if the
// link is merely slow. Only the producer's actor uses the map.
type resends map[actor.PID]resend

// resend is the latest request of a consumer for missing messages.
type resend struct {
	stream  core.Stream
	from    uint64
	gap     bool         // whether the consumer has received messages after the missing ones
	arrived *actor.Latch // opens when the previous transmission has arrived or is lost
}

// filter returns the consumer's Pull m, with its request for retransmission removed if the
// requested messages may still be in transit.
func (r resends) filter(consumer actor.PID, m core.Pull) core.Pull {
	if m.From == 0 || consumer.IsLocal() {
		return m
	}
	last, known := r[consumer]
	if !known || last.stream != m.Stream || last.from != m.From {
		last = resend{stream: m.Stream, from: m.From}
		if m.Before == 0 {
			last.arrived = access.Direct.Receipt(consumer)
		}
	}
	last.gap = m.Before > 0
	r[consumer] = last
	if last.arrived != nil && !last.arrived.IsOpen() {
		m.From, m.Before = 0, 0
	}
	return m
}

// sent records that the batch m was sent to a remote consumer. If m retransmits messages that the
// consumer reported as missing, repeated requests for them are ignored until m has arrived or is
// lost.
func (r resends) sent(consumer actor.PID, m core.Items) {
	switch last, known := r[consumer]; {
	case !known:
	case m.Seq <= last.from:
		last.arrived = access.Direct.Receipt(consumer)
		r[consumer] = last
	case !last.gap:
		delete(r, consumer)
	}
}
