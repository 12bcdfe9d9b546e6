package host

import (
	"maps"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/clustered/failover"
	"github.com/troupe-go/troupe/internal/messaging/forward"
)

// entityShares limits a queue that holds messages for many entities. It limits each entity
// separately, so that a flooded entity leaves capacity for the others. The queue's lock guards it.
type entityShares struct {
	buffer *buffer
	byID   map[string]*share
}

// NewRoom returns the limits for a queue whose messages count towards BufferMax.
func (b *buffer) NewRoom() forward.Capacity[Message] { return &entityShares{buffer: b} }

// Reserve counts an entity's bytes as its mailbox would. A single entity may use half of BufferMax,
// and all entities of the queue together three quarters.
func (s *entityShares) Reserve(m *Message, length int) (reason actor.DropReason, fits bool) {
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
	m.MayBlock = false // the message is accepted, so its sender no longer waits for it
	return reason, true
}

func (s *entityShares) Release(m *Message) { s.buffer.releaseOne(m) }

// Emptied forgets the entities.
func (s *entityShares) Emptied() { s.byID = nil }

// routeLimits limits the queue of a route. From the moment when the route's host is suspected until
// the queue is empty again, messages count towards that host's allowance instead of BufferMax.
type routeLimits struct {
	entityShares
	holding   bool                // set if the route is open, but its messages have to wait
	allowance *failover.Allowance // nil while only BufferMax applies
	held      int                 // the number of queued messages that don't count towards BufferMax
	repeats   bool                // set if some queued messages may be commands that were sent before
}

// Reserve refuses a message that exceeds the allowance of a suspected host, as a full connection
// would.
func (r *routeLimits) Reserve(m *Message, length int) (reason actor.DropReason, fits bool) {
	switch {
	case r.takeAllowance(m):
	case r.holding:
		return actor.DropBufferFull, false
	default:
		reason, fits = r.entityShares.Reserve(m, max(length-r.held, 0))
		if !fits {
			return reason, false
		}
	}
	r.withhold(m)
	return 0, true
}

func (r *routeLimits) takeAllowance(m *Message) bool {
	if r.allowance == nil {
		return false
	}
	portion, fits := r.allowance.Take(m.Msg, m.From, len(m.ID))
	if fits {
		r.exempt(m, &wait{portion: portion, held: true})
	}
	return fits
}

// exempt counts a queued message that BufferMax doesn't limit.
func (r *routeLimits) exempt(m *Message, w *wait) {
	m.wait, m.exempt, m.sender.Held = w, true, true
	m.MayBlock, m.extra, m.bulk, m.charge, m.share = false, false, false, nil, nil
	r.buffer.exempt.Add(1)
	r.held++
}

// withhold lets an ask of this node withdraw its request if it times out in the queue.
func (r *routeLimits) withhold(m *Message) {
	if m.From.IsZero() {
		return
	}
	ticket := access.System(r.buffer.sys).Asks.Withhold(m.From)
	if ticket == nil {
		return
	}
	if m.wait == nil {
		m.wait = &wait{}
	}
	m.wait.ticket = ticket
}

func (r *routeLimits) Release(m *Message) {
	if m.wasHeld() {
		r.held = max(r.held-1, 0) // the message may have been held before the queue was last empty
	}
	r.entityShares.Release(m)
}

func (r *routeLimits) Emptied() {
	r.entityShares.Emptied()
	r.held, r.repeats = 0, false
	if !r.holding {
		r.allowance = nil
	}
}
