package delivery

import (
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/delivery/internal/core"
)

// resends keeps a producer from repeating messages that are still on their way to another node. A consumer asks for
// them whenever nothing has arrived for a while, also on a slow link. It belongs to the producer's actor.
type resends map[actor.PID]resend

// resend is the latest request of a consumer for missing messages.
type resend struct {
	stream  core.Stream
	from    uint64
	gap     bool         // later messages have arrived, so those asked for are lost
	arrived *actor.Latch // opens when all that was sent before has arrived, or is lost
}

// filter returns a consumer's report without its request for missing messages, if those may still arrive.
func (r resends) filter(consumer actor.PID, m core.Pull) core.Pull {
	if m.From == 0 || consumer.IsLocal() {
		return m
	}
	last, known := r[consumer]
	if !known || last.stream != m.Stream || last.from != m.From {
		last = resend{stream: m.Stream, from: m.From}
		if m.Before == 0 {
			last.arrived = actor.Receipt(consumer)
		}
	}
	last.gap = m.Before > 0
	r[consumer] = last
	if last.arrived != nil && !last.arrived.IsOpen() {
		m.From, m.Before = 0, 0
	}
	return m
}

// sent records that messages were sent to a consumer.
func (r resends) sent(consumer actor.PID, m core.Items) {
	switch last, known := r[consumer]; {
	case !known:
	case m.Seq <= last.from:
		last.arrived = actor.Receipt(consumer)
		r[consumer] = last
	case !last.gap:
		delete(r, consumer)
	}
}
