package core

import (
	"cmp"
	"fmt"
	"math"
	"slices"
)

// WindowMax is the largest window that a consumer can have.
const WindowMax = 1 << 16

// Settings configure a [Producer].
type Settings struct {
	// ID identifies this incarnation of the producer: random, and not 0.
	ID   uint64
	Type string
	// Source is the name of the durable queue, or empty if there is none. A durable producer
	// accepts no messages before [Producer.Restore], and holds each message back until it is passed
	// to [Producer.Stored].
	Source string
	// WorkPulling distributes the messages among all consumers. If it is false, the oldest consumer
	// receives all messages, and the others stand by.
	WorkPulling bool
	// Max is how many messages for entities may be unconfirmed, and EntityMax how many for
	// one entity. Both are 0 if the producer isn't for entities.
	Max, EntityMax int
}

// Producer is the state machine of the sending side. P is the type that identifies a consumer. The
// methods accumulate actions for the caller, who fetches them with [Producer.Take].
type Producer[P comparable] struct {
	cfg        Settings
	registered string // message type's wire name (see RegisteredType), or ""
	// refusal is the reason why a consumer with the wrong message type was last refused, for
	// diagnostics. It is cleared when a consumer joins.
	refusal string
	flows   []*flow[P] // message queues, sorted by flow number
	// byEntity maps each entity id to that entity's message queue. It is empty if the producer doesn't
	// send to entities.
	byEntity map[string]*flow[P]
	peers    map[P]*flow[P]
	last     uint64 // id of the most recently created per-entity message queue
	open     int    // total number of the producer's unconfirmed messages
	openMax  int    // memory-based limit on unconfirmed messages; 0 if none
	lastID   uint64
	stored   uint64 // highest stored message ID; later messages are held back
	ready    bool
	// due lists the consumers that have new messages, which the next call of [Producer.Take]
	// returns for sending.
	due []*stream[P]
	retries
	// recalls reports whether [Producer.Recall] applies to a consumer. It is nil before that call.
	recalls    func(P) bool
	unanswered map[P]bool // recalled consumers that haven't sent their last Pull
	out        Output[P]
}

// Output holds the messages and invitations that the caller of a [Producer] must send, and the IDs
// of the newly confirmed messages.
type Output[P comparable] struct {
	Sends     []Send[P]
	Confirmed []uint64
	// Invitations must be sent to their entities, to make them join as consumers.
	Invitations []Invitation
	// Postponements must each be followed by a call of [Producer.Resume].
	Postponements []Postponement
	// Probations must each be followed by a call of [Producer.EndProbation].
	Probations []Probation[P]
}

// Send is a message to a consumer.
type Send[P comparable] struct {
	To  P
	Msg any
}

// NewProducer returns a producer.
func NewProducer[P comparable](cfg Settings) *Producer[P] {
	p := &Producer[P]{
		cfg: cfg, byEntity: map[string]*flow[P]{}, peers: map[P]*flow[P]{}, stored: math.MaxUint64, ready: cfg.Source == "",
		retries: retries{postponed: map[uint64]postponed{}, stops: map[uint64]int{}}, unanswered: map[P]bool{},
	}
	if cfg.Source != "" {
		p.stored = 0
	}
	if !p.forEntities() {
		p.flows = []*flow[P]{{}}
	}
	return p
}

func (p *Producer[P]) forEntities() bool { return p.cfg.Max > 0 }

// Restore initialises a durable producer with items, the unconfirmed messages of its predecessor,
// in order. New messages are assigned IDs greater than last. Only the first call has an effect.
func (p *Producer[P]) Restore(last uint64, items []Item) {
	if p.ready {
		return
	}
	p.ready, p.lastID, p.stored = true, last, last
	for _, i := range items {
		p.add(p.flowOf(i.Entity), &i)
	}
}

// Stored tells a durable producer that items have been written to its store, which allows it to
// assign them to consumers.
func (p *Producer[P]) Stored(items []Item) {
	for _, i := range items {
		p.stored = max(p.stored, i.ID)
	}
	for _, i := range items {
		if f := p.flowOf(i.Entity); f != nil {
			p.assign(f)
		}
	}
}

// Take returns and clears the accumulated output. The new messages for each consumer are batched
// into one [Items]. Its slice and Output.Confirmed share memory with the producer, and are valid until the
// next call of Pull, Ended or Skip.
func (p *Producer[P]) Take() Output[P] {
	for _, s := range p.due {
		if s.due > 0 { // otherwise the consumer has stopped meanwhile
			p.send(s.peer, Items{Stream: s.id, Seq: s.sent - uint64(s.due) + 1, Items: slices.Clip(s.items[len(s.items)-s.due:])})
			s.due = 0
		}
	}
	clear(p.due)
	p.due = p.due[:0]
	out := p.out
	p.out = Output[P]{Confirmed: out.Confirmed[:0]}
	return out
}

// Demand returns how many messages can be sent now to an entity, or to the consumers if
// the producer isn't for entities.
func (p *Producer[P]) Demand(entity string) int { return p.demandOf(p.flowOf(entity), math.MaxInt) }

// flowOf returns the flow of entity, or nil if it has none.
func (p *Producer[P]) flowOf(entity string) *flow[P] {
	if !p.forEntities() {
		return p.flows[0]
	}
	return p.byEntity[entity]
}

// demandOf returns the demand of f, which is nil for an entity without a flow. It may stop counting
// at enough.
func (p *Producer[P]) demandOf(f *flow[P], enough int) int {
	demand := p.windowDemand(f, enough)
	if p.openMax == 0 {
		return demand
	}
	freeSlots := p.openMax - p.open
	if f != nil && p.forEntities() {
		freeSlots = (freeSlots - f.open + 1) / 2 // a slow entity must leave capacity for the others
	}
	return max(min(demand, freeSlots), 0)
}

// SetOpenMax sets an additional limit of n unconfirmed messages, which the caller uses to bound
// memory. An n of 0 removes the limit.
func (p *Producer[P]) SetOpenMax(n int) { p.openMax = n }

// UnconfirmedCount returns how many messages aren't confirmed.
func (p *Producer[P]) UnconfirmedCount() int { return p.open }

func (p *Producer[P]) windowDemand(f *flow[P], enough int) int {
	switch {
	case !p.ready || len(p.postponed) >= postponedMax:
		return 0
	case !p.forEntities():
		return f.demand(p.cfg.WorkPulling, enough)
	case f == nil:
		return max(0, min(p.cfg.EntityMax, p.cfg.Max-p.open))
	default:
		return max(0, min(p.cfg.EntityMax-f.open, p.cfg.Max-p.open))
	}
}

// Full reports whether no message can be sent at all, whatever its entity.
func (p *Producer[P]) Full() bool {
	// No entity has the id "", and none has more demand than one without messages.
	return p.demandOf(p.flowOf(""), 1) == 0
}

// AtEntityMax reports whether entity must confirm a message before it can be sent another one.
func (p *Producer[P]) AtEntityMax(entity string) bool {
	f := p.byEntity[entity]
	return f != nil && f.open >= p.cfg.EntityMax
}

// EntityOf returns the entity whose messages the consumer peer receives, or "" if there is none.
func (p *Producer[P]) EntityOf(peer P) string {
	if f := p.peers[peer]; f != nil {
		return f.entity
	}
	return ""
}

// Unconfirmed returns all unconfirmed messages, sorted by ID.
func (p *Producer[P]) Unconfirmed() []Item {
	var all []Item
	for _, i := range p.postponed { //det:ok sorted below
		all = append(all, i.Item)
	}
	for _, f := range p.flows {
		all = append(all, f.queue...)
		for _, s := range f.streams {
			all = append(all, s.items...)
		}
	}
	slices.SortFunc(all, byID)
	return all
}

// UnconfirmedBetween counts the unconfirmed messages with IDs from first to last. held reports
// whether one of them has been assigned to a consumer.
func (p *Producer[P]) UnconfirmedBetween(first, last uint64) (n int, held bool) {
	count := func(items ...Item) (n int) {
		for _, i := range items {
			if first <= i.ID && i.ID <= last {
				n++
			}
		}
		return n
	}
	assigned := 0
	for _, f := range p.flows {
		n += count(f.queue...)
		for _, s := range f.streams {
			assigned += count(s.items...)
		}
	}
	for _, i := range p.postponed { //det:ok only counts
		n += count(i.Item)
	}
	return n + assigned, assigned > 0
}

func byID(a, b Item) int { return cmp.Compare(a.ID, b.ID) }

// Idle reports whether every message is confirmed.
func (p *Producer[P]) Idle() bool { return p.ready && p.open == 0 }

// Send accepts the message i and returns its ID; ok is false if there is no demand. If i.Ack is
// set, the consumer reports its confirmation immediately instead of batching it.
func (p *Producer[P]) Send(i Item) (id uint64, ok bool) {
	f := p.flowOf(i.Entity)
	if p.demandOf(f, 1) == 0 {
		return 0, false
	}
	p.lastID++
	i.ID = p.lastID
	i.Ack = i.Ack || p.openMax > 0 // the memory limit may be reached long before the consumer would report
	p.add(f, &i)
	return i.ID, true
}

// add adds the message i to f, which is nil if its entity has no flow yet.
func (p *Producer[P]) add(f *flow[P], i *Item) {
	if f == nil {
		p.last++
		f = &flow[P]{entity: i.Entity, number: p.last}
		p.flows = append(p.flows, f)
		p.byEntity[i.Entity] = f
	}
	f.used = true
	f.open++
	p.open++
	if f.open == 1 && len(f.streams) == 0 {
		p.invite(f)
	}
	// If the queue isn't empty, its first message can't be assigned, so neither can this one.
	if len(f.queue) > 0 || !p.assignOne(f, i) {
		f.queue = append(f.queue, *i)
	}
}

// SetRegisteredType lets consumers join with typ, the message type's wire name as formatted by
// [RegisteredType], as well as with the Go type name.
func (p *Producer[P]) SetRegisteredType(typ string) { p.registered = typ }

// LastID returns the ID of the last message that was accepted.
func (p *Producer[P]) LastID() uint64 { return p.lastID }

// Obstacle explains why the messages for entity have no consumer, for use in errors. It returns ""
// if a consumer has joined. entity is "" if the producer doesn't send to entities.
func (p *Producer[P]) Obstacle(entity string) string {
	switch f := p.flowOf(entity); {
	case f == nil || len(f.streams) > 0:
		return ""
	case p.forEntities():
		return fmt.Sprintf("entity %q hasn't joined the producer; it needs a running shard, and delivery.Accept for %s", entity, p.cfg.Type)
	case p.refusal != "":
		return "a consumer was refused: " + p.refusal
	}
	return "no consumer has joined"
}

// Receivers reports whether any consumer would receive a new message for entity (joined), and
// whether match is true for one of those consumers (matched). Consumers that stand by don't count.
func (p *Producer[P]) Receivers(entity string, match func(P) bool) (joined, matched bool) {
	f := p.flowOf(entity)
	if f == nil {
		return false, false
	}
	return len(f.streams) > 0, slices.ContainsFunc(f.active(p.cfg.WorkPulling), func(s *stream[P]) bool { return match(s.peer) })
}

func (p *Producer[P]) flowIndex(number uint64) (int, bool) {
	return slices.BinarySearchFunc(p.flows, number, func(f *flow[P], n uint64) int { return cmp.Compare(f.number, n) })
}

// Join opens a stream for the consumer that sent m, or refuses the consumer if its message type
// doesn't match.
func (p *Producer[P]) Join(from P, m Join) {
	at, found := p.flowIndex(m.Flow)
	id := Stream{p.cfg.ID, m.Attempt}
	switch {
	case p.isRecalled(from): // the old stream stays, because its last Pull may arrive after this Join
		return
	case m.Type != p.cfg.Type && (m.Type != p.registered || p.registered == ""):
		p.refusal = fmt.Sprintf("the producer has messages of type %s, and the consumer takes %s", p.cfg.Type, m.Type)
		if p.registered != "" {
			p.refusal += offerSeparator + p.registered
		}
		p.send(from, Refused{m.Attempt, p.refusal})
		return
	case !found && m.Flow == 0:
		p.send(from, Refused{m.Attempt, "the producer sends to entities, which it invites by itself"})
		return
	case !found:
		p.send(from, Dismissed{id})
		return
	}
	f, s := p.flows[at], p.find(from)
	if s != nil && m.Attempt < s.id.Attempt {
		return // a delayed Join from an earlier attempt
	}
	if s == nil || s.id != id {
		p.remove(from)
		s = &stream[P]{peer: from, id: id, upTo: min(m.Window, WindowMax)}
		p.beginProbation(s)
		f.streams = append(f.streams, s)
		f.wait = keepAlive
		p.peers[from] = f
	}
	p.refusal = ""
	p.send(from, Joined{id, p.cfg.Source, p.cfg.WorkPulling})
	p.assign(f)
}

// Pull records a consumer's confirmations, advances its window, and resends the messages that it
// reports as missing.
func (p *Producer[P]) Pull(from P, m Pull) {
	s := p.find(from)
	if s == nil || s.id != m.Stream || m.Confirmed > s.out() {
		p.send(from, Gone{m.Stream})
		return
	}
	if m.isLast() {
		delete(p.unanswered, from)
	}
	// open is the highest sequence number confirmed so far.
	f, open := p.peers[from], s.sent-uint64(len(s.items))
	if m.Confirmed > open {
		n := int(m.Confirmed - open)
		p.out.Confirmed = slices.Grow(p.out.Confirmed, n)
		for _, i := range s.items[:n] {
			p.out.Confirmed = append(p.out.Confirmed, i.ID)
		}
		p.noteConfirmed(s, n)
		s.items = slices.Delete(s.items, 0, n)
		f.open, p.open, f.tries, open = f.open-n, p.open-n, 0, m.Confirmed
	}
	s.upTo = max(s.upTo, min(m.UpTo, m.Confirmed+WindowMax))
	before := s.out() + 1
	if m.Before > 0 {
		before = min(m.Before, before)
	}
	if first := max(m.From, open+1); m.From > 0 && first < before {
		p.send(from, Items{Stream: s.id, Seq: first, Items: slices.Clip(s.items[first-open-1 : before-open-1])})
	}
	p.assign(f)
}

// remove closes the stream of the consumer peer, and requeues its unconfirmed messages for other
// consumers.
func (p *Producer[P]) remove(peer P) {
	f := p.peers[peer]
	if f == nil {
		return
	}
	at := slices.IndexFunc(f.streams, func(s *stream[P]) bool { return s.peer == peer })
	f.streams[at].due = 0
	f.queue = append(f.queue, f.streams[at].items...)
	slices.SortFunc(f.queue, byID)
	f.streams = slices.Delete(f.streams, at, at+1)
	delete(p.peers, peer)
	delete(p.unanswered, peer)
	if f.open > 0 && len(f.streams) == 0 {
		if f.tries == 0 {
			p.invite(f)
		} else { // the entity has confirmed nothing and may keep failing, so back off
			f.wait = inviteBackoff(f.tries)
		}
	}
	p.endProbationsIfAlone(f)
	p.assign(f)
}

// Recall makes the consumers for which match returns true drop the messages that they haven't begun,
// and assigns them no further ones. A durable producer calls it before it stops, because its successor
// sends those messages again. Confirmations are still recorded afterwards. In a later call, match must
// include the consumers of the earlier ones.
func (p *Producer[P]) Recall(match func(P) bool) {
	p.recalls = match
	clear(p.unanswered)
	for _, f := range p.flows {
		for _, s := range f.streams {
			if s.state == recalled || !match(s.peer) {
				continue
			}
			s.state = recalled
			if len(s.items) > 0 {
				p.unanswered[s.peer] = true
				p.send(s.peer, Gone{s.id})
			}
		}
	}
}

func (p *Producer[P]) isRecalled(peer P) bool { return p.recalls != nil && p.recalls(peer) }

// AwaitsRecall reports whether a consumer has yet to answer the last call of [Producer.Recall].
func (p *Producer[P]) AwaitsRecall() bool { return len(p.unanswered) > 0 }

// Settings returns the settings with which the producer was created.
func (p *Producer[P]) Settings() Settings { return p.cfg }

// Skip replaces the message id in peer's stream with a placeholder, because the message can't be
// encoded.
func (p *Producer[P]) Skip(peer P, id uint64) {
	if s := p.find(peer); s != nil {
		if at := slices.IndexFunc(s.items, func(i Item) bool { return i.ID == id }); at >= 0 {
			s.items[at] = s.items[at].Skipped()
		}
	}
}

func (p *Producer[P]) send(to P, msg any) { p.out.Sends = append(p.out.Sends, Send[P]{to, msg}) }

func (p *Producer[P]) find(peer P) *stream[P] {
	if f := p.peers[peer]; f != nil {
		for _, s := range f.streams {
			if s.peer == peer {
				return s
			}
		}
	}
	return nil
}

// assign moves the queued messages of f to consumers, each to the consumer with the most free
// capacity. It stops when all windows are full, or at the first message that isn't stored yet.
func (p *Producer[P]) assign(f *flow[P]) {
	done := 0
	for done < len(f.queue) && p.assignOne(f, &f.queue[done]) {
		done++
	}
	f.queue = slices.Delete(f.queue, 0, done)
}

func (p *Producer[P]) assignOne(f *flow[P], i *Item) bool {
	if i.ID > p.stored {
		return false
	}
	var to *stream[P]
	most := 0
	for _, s := range f.active(p.cfg.WorkPulling) {
		if free := s.freeSlots(); free > most && s.state == serving {
			to, most = s, free
		}
	}
	if to == nil {
		return false
	}
	if to.due == 0 {
		p.due = append(p.due, to)
	}
	to.sent++
	to.due++
	if len(to.items) == cap(to.items) { // append would grow a large window in many small steps
		to.items = slices.Grow(to.items, min(len(to.items), to.freeSlots())+1)
	}
	to.items = append(to.items, *i)
	return true
}
