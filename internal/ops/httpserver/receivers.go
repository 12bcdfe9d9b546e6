package httpserver

import "github.com/troupe-go/troupe/internal/base/overload"

// The requests for one hot entity may all have different paths, and the same kind as the requests for other entities. Only their asks
// tell them apart. So the port counts its requests by the receivers that they wait for, and refuses the asks for one receiver before it
// has to refuse requests.

// askersPerFree is how many requests may wait for one receiver for each place or connection that is still free.
const askersPerFree = 2

var _ overload.Caller = (*ticket)(nil)

// noteLoad tells the system whether asks have to be counted. The caller holds the lock.
func (p *Port) noteLoad() {
	many := p.requests+p.waiting >= min(p.cfg.Limits.Requests, p.cfg.Limits.Connections)/16
	if c := p.cfg.Callers; c != nil && c.Many.Load() != many {
		c.Many.Store(many)
	}
}

// BeginAsk implements overload.Caller. A request counts once, for the receiver of its first open ask. Streams don't count.
func (t *ticket) BeginAsk(receiver any) bool {
	p := t.port
	p.mu.Lock()
	defer p.mu.Unlock()
	if t.receiver != nil || t.isStream || t.returned {
		return true
	}
	if !p.hasRoomFor(t, receiver) {
		return false
	}
	t.receiver = receiver
	p.countAsker(t, 1)
	return true
}

// EndAsk implements overload.Caller.
func (t *ticket) EndAsk(receiver any) {
	t.port.mu.Lock()
	defer t.port.mu.Unlock()
	if t.receiver == receiver {
		t.port.forgetAsker(t)
	}
}

// askers are the requests that wait for one receiver.
type askers struct {
	all    int
	placed int // those that still have their places
}

// countAsker adds n to the counts of the request's receiver, if it has one. The caller holds the lock.
func (p *Port) countAsker(t *ticket, n int) {
	if t.receiver == nil {
		return
	}
	same := p.byReceiver[t.receiver]
	same.all += n
	if !t.isWaiting {
		same.placed += n
	}
	if same.all == 0 {
		delete(p.byReceiver, t.receiver)
	} else {
		p.byReceiver[t.receiver] = same
	}
}

func (p *Port) forgetAsker(t *ticket) {
	p.countAsker(t, -1)
	t.receiver = nil
}

// hasRoomFor reports whether another request may wait for a receiver. Each condition holds earlier than its counterpart for all requests of
// a kind. The caller holds the lock.
func (p *Port) hasRoomFor(t *ticket, receiver any) bool {
	same, most := p.byReceiver[receiver], p.cfg.Limits.Requests
	switch {
	case same.all < leastDerived:
		return true
	case same.placed/askersPerFree > most-p.requests:
		return false
	case t.ownsConnection && same.all/askersPerFree > p.freeConnections():
		return false
	case same.all >= most:
		return !p.hasLessFreeThanOneIn(2)
	}
	return same.all < most/3 || !p.hasLessFreeThanOneIn(3)
}
