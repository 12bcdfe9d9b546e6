package host

import (
	"maps"

	"github.com/troupe-go/troupe/actor"
)

// shares limits the entities in the buffer of a route one by one, so that a flooded entity leaves room for its
// neighbours. The lock of the route guards the map.
type shares map[string]*share

// reserve is buffer.reserve for a queue of many entities. An entity's bytes count as its mailbox would. A single
// entity gets half of BufferMax, and all entities of the queue together three quarters.
func (s *shares) reserve(b *buffer, m *Message, queue []Message) (reason actor.DropReason, fits bool) {
	if len(*s) > 2*len(queue) {
		maps.DeleteFunc(*s, func(_ string, of *share) bool { return of.messages.Load() == 0 })
	}
	own := (*s)[m.ID]
	if own == nil {
		own = &share{}
	}
	m.exempt = false
	if reason, fits = b.admit(m, (int64(len(queue))+2*own.messages.Load()+2)/3, own.last, false); !fits {
		return reason, false
	}
	if *s == nil {
		*s = shares{}
	}
	own.messages.Add(1)
	(*s)[m.ID], own.last, m.share = own, m.charge, own
	return reason, true
}
