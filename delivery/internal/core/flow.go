package core

import "slices"

// flow is a sequence of messages with its consumers. A producer for entities has a flow for
// each entity with recent messages; any other producer has a single one.
type flow[P comparable] struct {
	entity  string
	number  uint64       // the invitation names it; 0 if the producer isn't for entities
	streams []*stream[P] // oldest first
	queue   []Item       // not assigned to a stream, by ID
	open    int          // messages that aren't confirmed

	// only for entities
	used  bool // a message was added since the last tick
	idle  int  // ticks without any message
	wait  int  // ticks until the next invitation
	tries int  // invitations since a message was last confirmed
}

// stream is what a producer knows of one consumer.
type stream[P comparable] struct {
	peer  P
	id    Stream
	sent  uint64 // the last number
	upTo  uint64 // the last number that the consumer allows
	items []Item // not confirmed, in order
	due   int    // how many of the last items aren't in the output yet
}

// out returns the last number that was in the output.
func (s *stream[P]) out() uint64 { return s.sent - uint64(s.due) }

func (s *stream[P]) room() int { return int(s.upTo - s.sent) }

// active returns the streams that get messages.
func (f *flow[P]) active(workPulling bool) []*stream[P] {
	if workPulling {
		return f.streams
	}
	return f.streams[:min(1, len(f.streams))]
}

// demand returns how many messages the consumers have room for.
func (f *flow[P]) demand(workPulling bool) int {
	room := 0
	for _, s := range f.active(workPulling) {
		room += s.room()
	}
	return max(0, room-len(f.queue))
}

// Times in ticks.
const (
	maxTry    = 5  // the pause between invitations doubles so many times
	keepAlive = 10 // an entity at work is invited so often, or it would seem idle to its shard
	maxIdle   = 10 // after so long without a message, an entity's consumer is dismissed
)

// Invitation asks an entity to join.
type Invitation struct {
	Entity string
	Invite Invite
	// Tries is how many invitations there were since the entity has last confirmed a message.
	Tries int
}

// inviteBackoff returns how many ticks to wait after so many invitations without success.
func inviteBackoff(tries int) int { return 1 << min(tries, maxTry) }

func (p *Producer[P]) invite(f *flow[P]) {
	if !p.forEntities() {
		return
	}
	f.wait = keepAlive
	if len(f.streams) == 0 {
		f.wait = inviteBackoff(f.tries)
		f.tries++
	}
	p.out.Invitations = append(p.out.Invitations, Invitation{f.entity, Invite{p.cfg.ID, f.number, p.cfg.Type}, f.tries})
}

// InviteRefused repeats an invitation with the registered type, for an entity that doesn't know the
// Go name.
func (p *Producer[P]) InviteRefused(flow uint64) {
	if at, found := p.flowIndex(flow); found && p.forEntities() && p.registered != "" {
		p.out.Invitations = append(p.out.Invitations, Invitation{Entity: p.flows[at].entity, Invite: Invite{p.cfg.ID, flow, p.registered}})
	}
}

// Tick must be called regularly if the producer is for entities. It repeats invitations,
// and forgets entities that have nothing to do.
func (p *Producer[P]) Tick() {
	if !p.forEntities() {
		return
	}
	p.flows = slices.DeleteFunc(p.flows, func(f *flow[P]) bool {
		f.wait--
		if f.used || f.open > 0 {
			f.used, f.idle = false, 0
			if f.wait <= 0 {
				p.invite(f)
			}
			return false
		}
		f.idle++
		if f.idle < maxIdle {
			return false
		}
		for _, s := range f.streams {
			p.send(s.peer, Dismissed{s.id})
			delete(p.peers, s.peer)
		}
		delete(p.byName, f.entity)
		return true
	})
}
