package httpserver

import "github.com/troupe-go/troupe/internal/base/overload"

// The requests for one hot entity may all have different paths, and the same kind as the requests for other entities. Only their asks
// tell them apart. So the port counts its requests by the receivers that they wait for, and refuses the asks for one receiver before it
// has to refuse requests.

// A port is nearly full when less than one in so many places, or connections, is free. Connections need the larger reserve, because
// refusalByWaiting begins at an eighth.
const (
	placesPerReserved      = 8
	connectionsPerReserved = 6
)

var _ overload.Caller = (*ticket)(nil)

// noteLoad tells the system whether asks have to be counted. The caller holds the lock.
func (p *Port) noteLoad() {
	many := p.requests+p.waiting >= min(p.cfg.Limits.Requests, p.cfg.Limits.Connections)/16
	if c := p.cfg.Callers; c != nil && c.Many.Load() != many {
		c.Many.Store(many)
	}
}

// BeginAsk implements overload.Caller. A request counts once for each receiver of its open asks. Streams don't count.
func (t *ticket) BeginAsk(receiver any) bool {
	p := t.port
	p.mu.Lock()
	defer p.mu.Unlock()
	if t.isStream || t.returned {
		return true
	}
	if t.asks[receiver] == 0 {
		if !p.hasRoomFor(t, receiver) {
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

// EndAsk implements overload.Caller.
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

// askerKey includes the kind of the requests, so that long polls leave room for the request that ends them.
type askerKey struct {
	receiver any
	kind     uint64
}

// askers are the requests of one kind that wait for one receiver.
type askers struct {
	all    int
	placed int // those that still have their places
}

// countAsker adds n to the counts of all receivers that a request waits for. The caller holds the lock.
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
		same.placed += n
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

// hasRoomFor reports whether another request may wait for a receiver. In a port that is nearly full, a receiver gets no more than remains
// free. Each condition holds earlier than its counterpart for all requests of a kind. The caller holds the lock.
func (p *Port) hasRoomFor(t *ticket, receiver any) bool {
	same, most := p.byReceiver[askerKey{receiver, t.kind}], p.cfg.Limits.Requests
	switch {
	case same.all < leastDerived:
		return true
	case most-p.requests < min(same.placed, most/placesPerReserved):
		return false
	case t.ownsConnection && p.freeConnections() < min(same.all, p.cfg.Limits.Connections/connectionsPerReserved):
		return false
	case same.all >= most:
		return !p.hasLessFreeThanOneIn(2)
	}
	return same.all < most/3 || !p.hasLessFreeThanOneIn(3)
}
