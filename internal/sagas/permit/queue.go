package permit

import (
	"container/list"
	"time"
)

// Rules are the bounds of a limit. A bound of 0 doesn't apply.
type Rules struct {
	Total  int           `msgpack:"total,omitempty"`
	PerKey int           `msgpack:"per_key,omitempty"`
	Starts int           `msgpack:"starts,omitempty"`
	Period time.Duration `msgpack:"period,omitempty"`
}

// Event is a stored change of a [Queue]. Its field names and kinds must never change.
type Event struct {
	Kind   eventKind `msgpack:"kind"`
	At     time.Time `msgpack:"at"`
	Ticket Ticket    `msgpack:"ticket"`
	Key    string    `msgpack:"key,omitempty"`
	First  bool      `msgpack:"first,omitempty"`
	Unused bool      `msgpack:"unused,omitempty"`
	Rules  *Rules    `msgpack:"rules,omitempty"`
}

type eventKind string

const (
	configured eventKind = "configured"
	requested  eventKind = "requested"
	granted    eventKind = "granted" // a grant was sent, for the first time or again
	started    eventKind = "started"
	released   eventKind = "released"
	suspended  eventKind = "suspended" // the limit's node lacks the ticket's saga type
	restored   eventKind = "restored"  // all suspended tickets of Ticket.Type wait again
)

// Queue is the state of a limit: the tickets that wait for a permit, and those that hold one. The
// zero value is an empty queue without rules.
type Queue struct {
	rules   Rules
	entries map[Ticket]*entry
	keys    map[string]*key
	// turns holds each *key that has a waiting ticket and is below Rules.PerKey, in the order in
	// which the keys are served.
	turns   list.List
	waiting list.List // an *entry for each ticket without a permit, oldest first
	holders list.List // an *entry for each ticket with a permit, in the order of the latest grants
	// suspended holds an *entry for each ticket that neither waits nor counts, by saga type.
	suspended map[string]*list.List
	// unstarted is the number of holders whose attempt isn't known to have begun. starts holds the
	// times by which the other attempts of the last period had begun, in ascending order.
	unstarted int
	starts    []time.Time
}

// entry is a ticket in a [Queue].
type entry struct {
	Ticket
	key   *key
	stage stage
	first bool
	since time.Time     // when the ticket arrived, or when it was last granted
	place *list.Element // the ticket's position in Queue.waiting, Queue.holders or Queue.suspended
	inKey *list.Element // the ticket's position in key.waiting; nil unless the ticket waits
}

// stage is how far a ticket has come. The numbers are stored in snapshots.
type stage uint8

const (
	isWaiting stage = iota
	isGranted
	isStarted
	isSuspended
)

// key holds the tickets that have the same key, such as a tenant.
type key struct {
	name    string
	waiting list.List // an *entry for each ticket without a permit, in the order of service
	held    int
	tickets int           // the number of the key's tickets, in any stage
	turn    *list.Element // the key's position in Queue.turns; nil if the key isn't in that list
}

// apply changes q according to e. It ignores an event that doesn't fit the ticket's stage.
func (q *Queue) apply(e Event) {
	switch known := q.entries[e.Ticket]; {
	case e.Kind == configured && e.Rules != nil:
		q.configure(*e.Rules)
	case e.Kind == restored:
		for q.suspended[e.Ticket.Type] != nil {
			q.move(q.suspended[e.Ticket.Type].Front().Value.(*entry), isWaiting, e.At)
		}
	case known == nil:
		if e.Kind == requested {
			q.add(&entry{Ticket: e.Ticket, first: e.First, since: e.At}, e.Key)
		}
	case e.Kind == granted:
		q.grant(known, e.At)
	case e.Kind == started:
		q.start(known, e.At)
	case e.Kind == suspended:
		q.start(known, e.At)
		q.move(known, isSuspended, e.At)
	case e.Kind == released:
		if !e.Unused {
			q.start(known, e.At) // the attempt may have begun without a report
		}
		q.remove(known)
	}
}

func (q *Queue) configure(rules Rules) {
	q.rules = rules
	if rules.Starts == 0 {
		q.starts = nil
	}
	for place := q.waiting.Front(); place != nil; place = place.Next() {
		q.updateTurn(place.Value.(*entry).key)
	}
}

// add inserts a new entry, which may have any stage if it comes from a snapshot.
func (q *Queue) add(e *entry, keyName string) {
	if q.entries == nil {
		q.entries, q.keys = map[Ticket]*entry{}, map[string]*key{}
	}
	if q.keys[keyName] == nil {
		q.keys[keyName] = &key{name: keyName}
	}
	q.entries[e.Ticket], e.key = e, q.keys[keyName]
	e.key.tickets++
	q.link(e)
	q.updateTurn(e.key)
}

func (q *Queue) remove(e *entry) {
	q.unlink(e)
	q.updateTurn(e.key)
	delete(q.entries, e.Ticket)
	e.key.tickets--
	if e.key.tickets == 0 {
		delete(q.keys, e.key.name)
	}
	if len(q.entries) == 0 {
		q.entries, q.keys = nil, nil // empty maps would keep the memory of their peak size
	}
}

// link adds e to the lists and counts of its stage.
func (q *Queue) link(e *entry) {
	switch {
	case e.stage == isSuspended:
		if q.suspended == nil {
			q.suspended = map[string]*list.List{}
		}
		if q.suspended[e.Type] == nil {
			q.suspended[e.Type] = list.New()
		}
		e.place = q.suspended[e.Type].PushBack(e)
	case e.stage != isWaiting:
		e.place = q.holders.PushBack(e)
		e.key.held++
	case e.first:
		e.place, e.inKey = q.waiting.PushBack(e), e.key.waiting.PushFront(e)
	default:
		e.place, e.inKey = q.waiting.PushBack(e), e.key.waiting.PushBack(e)
	}
	if e.stage == isGranted {
		q.unstarted++
	}
}

// unlink reverses [Queue.link].
func (q *Queue) unlink(e *entry) {
	switch e.stage {
	case isSuspended:
		q.suspended[e.Type].Remove(e.place)
		if q.suspended[e.Type].Len() == 0 {
			delete(q.suspended, e.Type)
		}
	case isWaiting:
		q.waiting.Remove(e.place)
		e.key.waiting.Remove(e.inKey)
		e.inKey = nil
	default:
		q.holders.Remove(e.place)
		e.key.held--
	}
	if e.stage == isGranted {
		q.unstarted--
	}
}

// grant gives e a permit, or records that its grant was repeated.
func (q *Queue) grant(e *entry, at time.Time) {
	if e.stage == isWaiting && e.key.turn != nil {
		q.turns.MoveToBack(e.key.turn)
	}
	q.move(e, max(e.stage, isGranted), at)
}

// move puts e at the end of the lists of the given stage.
func (q *Queue) move(e *entry, to stage, at time.Time) {
	q.unlink(e)
	e.stage, e.since = to, at
	q.link(e)
	q.updateTurn(e.key)
}

// start records that the attempt of e had begun by the time at.
func (q *Queue) start(e *entry, at time.Time) {
	if e.stage != isGranted {
		return
	}
	e.stage, q.unstarted = isStarted, q.unstarted-1
	if q.rules.Starts == 0 {
		return
	}
	if n := len(q.starts); n > 0 && at.Before(q.starts[n-1]) { // the limit has moved to a node with a slower clock
		at = q.starts[n-1]
	}
	q.starts = append(q.recentStarts(at), at)
}

// updateTurn adds k to the end of the turns if it can be served, and removes it otherwise. A key
// that already has a turn keeps its place.
func (q *Queue) updateTurn(k *key) {
	switch canBeServed := k.waiting.Len() > 0 && q.hasRoomForKey(k.held); {
	case canBeServed && k.turn == nil:
		k.turn = q.turns.PushBack(k)
	case !canBeServed && k.turn != nil:
		q.turns.Remove(k.turn)
		k.turn = nil
	}
}

// hasRoomForKey reports whether a key that holds the given number of permits may have another.
func (q *Queue) hasRoomForKey(held int) bool { return q.rules.PerKey == 0 || held < q.rules.PerKey }
