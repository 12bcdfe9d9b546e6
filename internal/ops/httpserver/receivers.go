package httpserver

import "github.com/troupe-go/troupe/internal/load/overload"

// The requests for one overloaded entity may all have different URL paths, and share their route
// with the requests for other entities. They can be identified only by the actor that they ask. The
// port therefore counts its requests by the receivers that they wait for, and refuses further asks
// to one receiver before it would have to refuse unrelated requests.

// A port is nearly full when less than 1/slotsPerReserved of its request slots, or
// 1/connectionsPerReserved of its connections, is free. The fraction is larger for connections, so
// that it applies before refusalByWaiting does, at an eighth.
const (
	slotsPerReserved       = 8
	connectionsPerReserved = 6
)

var _ overload.Caller = (*ticket)(nil)

// noteLoad tells the actor system whether to report which actors each HTTP request asks. Reporting
// is on only while the server is busy: while the open requests amount to at least a sixteenth of
// the request limit or the connection limit, whichever is smaller. The caller holds p.mu.
func (p *Port) noteLoad() {
	many := p.requests+p.waiting >= min(p.cfg.Limits.Requests, p.cfg.Limits.Connections)/16
	if c := p.cfg.Callers; c != nil && c.Many.Load() != many {
		c.Many.Store(many)
	}
}

// BeginAsk implements overload.Caller. It records that the request is about to ask receiver, and
// returns false if too many requests are already waiting for that receiver. A request counts once
// for each receiver of its open asks. Streams aren't counted.
func (t *ticket) BeginAsk(receiver any) bool {
	p := t.port
	p.mu.Lock()
	defer p.mu.Unlock()
	if t.isStream || t.returned {
		return true
	}
	if t.asks[receiver] == 0 {
		if !p.hasCapacityFor(t, receiver) {
			return false
		}
		p.countAskerOf(receiver, t, 1)
	}
	if t.asks == nil {
		t.asks = map[any]int{}
	}
	t.asks[receiver]++
	return true
}

// EndAsk implements overload.Caller. It records that one of the HTTP request's asks to the actor
// receiver has finished.
func (t *ticket) EndAsk(receiver any) {
	t.port.mu.Lock()
	defer t.port.mu.Unlock()
	switch open := t.asks[receiver]; open {
	case 0: // the request has ended, or is a stream
	case 1:
		delete(t.asks, receiver)
		t.port.countAskerOf(receiver, t, -1)
	default:
		t.asks[receiver] = open - 1
	}
}

// askerKey identifies the requests of one kind (roughly, one route) that wait for one actor. Kinds
// are counted separately, so that long polls on an actor can't lock out the request that would
// complete them.
type askerKey struct {
	receiver any
	kind     uint64
}

// askers counts the requests of one kind (roughly, one route) that wait for one actor.
type askers struct {
	all int
	// Number of HTTP requests that wait for the actor and still count towards the port's request
	// limit, which exempts long-running requests.
	withSlot int
}

// countAsker adds n to the count of waiting requests of each receiver that t is asking. The caller
// holds p.mu.
func (p *Port) countAsker(t *ticket, n int) {
	for receiver := range t.asks { //det:ok the counts are independent
		p.countAskerOf(receiver, t, n)
	}
}

func (p *Port) countAskerOf(receiver any, t *ticket, n int) {
	key := askerKey{receiver, t.kind}
	same := p.byReceiver[key]
	same.all += n
	if !t.isWaiting {
		same.withSlot += n
	}
	if same.all == 0 {
		delete(p.byReceiver, key)
	} else {
		p.byReceiver[key] = same
	}
}

func (p *Port) forgetAsker(t *ticket) {
	p.countAsker(t, -1)
	t.asks = nil
}

// hasCapacityFor reports whether the HTTP request t may ask the actor receiver. It keeps one slow
// actor from using up the server's limits on requests and connections. The caller holds p.mu.
//
// It counts the requests of t's kind (roughly, its route) that already wait for receiver. When the
// server is near a limit, t is refused if those requests occupy more of the limit than is still
// free. Whole routes are limited too, but at higher thresholds, so requests to the slow actor are
// refused before the rest of their route.
func (p *Port) hasCapacityFor(t *ticket, receiver any) bool {
	same, most := p.byReceiver[askerKey{receiver, t.kind}], p.cfg.Limits.Requests
	switch {
	case same.all < leastDerived:
		return true
	case most-p.requests < min(same.withSlot, most/slotsPerReserved):
		return false
	case t.ownsConnection && p.freeConnections() < min(same.all, p.cfg.Limits.Connections/connectionsPerReserved):
		return false
	case same.all >= most:
		return !p.hasLessFreeThanOneIn(2)
	}
	return same.all < most/3 || !p.hasLessFreeThanOneIn(3)
}
