package core

import "slices"

// flow is a queue of messages, together with the consumers that receive them. A producer for
// entities has one flow for each entity with recent messages; any other producer has a single flow.
type flow[P comparable] struct {
	entity string
	// number identifies this message queue in the Invite and Join messages by which an entity
	// becomes its consumer. It is 0 if the producer doesn't send to entities.
	number  uint64
	streams []*stream[P] // one stream per consumer, oldest first
	queue   []Item       // messages not yet assigned to a consumer, in ID order
	open    int          // number of this queue's messages that no consumer has confirmed

	// The remaining fields are used only if the flow belongs to an entity.
	used bool // a message was added since the last tick
	idle int  // consecutive ticks without new or unconfirmed messages
	// wait is the number of timer ticks until the producer again invites the entity to connect as a
	// consumer.
	wait int
	// tries counts the attempts to make the entity connect as a consumer since it last confirmed a
	// message. It determines the backoff between attempts.
	tries int
}

// stream is the producer's state for one consumer.
type stream[P comparable] struct {
	peer  P
	id    Stream
	sent  uint64 // highest sequence number assigned to a message
	upTo  uint64 // highest sequence number that the consumer's window allows
	items []Item // consumer's unconfirmed messages, in sequence order
	// due is the number of messages that are assigned to this consumer, but that [Producer.Take]
	// hasn't returned for sending yet. They are the last elements of items.
	due   int
	state streamState
	// servingSince is the value of retries.fruitless when the consumer began to receive messages.
	servingSince int
}

type streamState uint8

const (
	serving     streamState = iota // the consumer is assigned messages
	onProbation                    // it isn't assigned any yet; see [Probation]
	recalled                       // it isn't assigned any more; see [Producer.Recall]
)

// hasConfirmed reports whether the consumer has confirmed a message.
func (s *stream[P]) hasConfirmed() bool { return s.sent > uint64(len(s.items)) }

// out returns the highest sequence number that [Producer.Take] has returned for sending.
func (s *stream[P]) out() uint64 { return s.sent - uint64(s.due) }

// freeSlots returns how many more messages fit into the consumer's window.
func (s *stream[P]) freeSlots() int { return int(s.upTo - s.sent) }

// active returns the streams of the consumers that may be assigned messages. If workPulling is
// true, all consumers share the messages; otherwise only the oldest consumer receives any.
func (f *flow[P]) active(workPulling bool) []*stream[P] {
	if workPulling {
		return f.streams
	}
	return f.streams[:min(1, len(f.streams))]
}

// demand returns the free capacity of the active consumers' windows, less the messages that are
// already queued. It stops counting at enough, because there may be thousands of consumers.
func (f *flow[P]) demand(workPulling bool, enough int) int {
	demand := -len(f.queue)
	for _, s := range f.active(workPulling) {
		if s.state != onProbation { // a recalled window still admits messages to the store
			demand += s.freeSlots()
		}
		if demand >= enough {
			break
		}
	}
	return max(0, demand)
}

// The timing of invitations and dismissals of entities.
const (
	maxTry = 5 // how often the delay between invitations doubles at most
	// keepAlive is the number of ticks between invitations to an entity that has joined. Deliveries
	// bypass the shard, which would otherwise consider the entity idle.
	keepAlive = 10
	maxIdle   = 10 // idle ticks after which an entity's consumer is dismissed
)

// Invitation is an [Invite] that the caller must send to an entity, so that the entity joins as a
// consumer.
type Invitation struct {
	Entity string
	Invite Invite
	// Tries is how often the entity was asked to connect as a consumer, while it wasn't connected,
	// since it last confirmed a message.
	Tries int
}

// inviteBackoff returns how many ticks to wait after tries unsuccessful invitations.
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

// InviteRefused handles an entity's reply that it doesn't know the Go type name in the invitation
// for flow. It invites the entity again with the type's wire name.
func (p *Producer[P]) InviteRefused(flow uint64) {
	if at, found := p.flowIndex(flow); found && p.forEntities() && p.registered != "" {
		p.out.Invitations = append(p.out.Invitations, Invitation{Entity: p.flows[at].entity, Invite: Invite{p.cfg.ID, flow, p.registered}})
	}
}

// Tick must be called periodically if the producer sends to entities. It repeats invitations, and
// dismisses entities that have had no messages for maxIdle ticks.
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
		delete(p.byEntity, f.entity)
		return true
	})
}
