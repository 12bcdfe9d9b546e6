package host

import (
	"maps"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/forward"
)

// shares is the forward.Room of a queue with messages for many entities. It limits the entities one by one, so that a
// flooded entity leaves room for its neighbours. The lock of the queue guards the value.
type shares struct {
	buffer *buffer
	byID   map[string]*share
}

// NewRoom returns the room for a queue whose messages count towards BufferMax.
func (b *buffer) NewRoom() forward.Capacity[Message] { return &shares{buffer: b} }

// Reserve counts an entity's bytes as its mailbox would. A single entity gets half of BufferMax, and all entities of the
// queue together three quarters.
func (s *shares) Reserve(m *Message, length int) (reason actor.DropReason, fits bool) {
	if len(s.byID) > 2*length {
		maps.DeleteFunc(s.byID, func(_ string, of *share) bool { return of.messages.Load() == 0 })
	}
	own := s.byID[m.ID]
	if own == nil {
		own = &share{}
	}
	m.exempt = false
	reason, fits = s.buffer.admit(m, (int64(length)+2*own.messages.Load()+2)/3, own.last, false)
	if !fits {
		return reason, false
	}
	if s.byID == nil {
		s.byID = map[string]*share{}
	}
	own.messages.Add(1)
	s.byID[m.ID], own.last, m.share = own, m.charge, own
	m.MayBlock = false // its sender has gone
	return reason, true
}

func (s *shares) Release(m *Message) { s.buffer.releaseOne(m) }

// Emptied forgets the entities.
func (s *shares) Emptied() { s.byID = nil }
