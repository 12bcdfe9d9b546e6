package httpserver

import (
	"hash/maphash"
	"net/http"
	"strings"
	"time"
)

// A request that has been open for a while merely waits, as a long poll does. It gives its place to a short request, and is then bounded only
// by what it really holds: memory, and a connection. When either runs low, the port refuses the requests that resemble those that wait.

const (
	// waitingAfter is how long a request is open until it counts as waiting.
	waitingAfter = time.Second
	// waitingPerFree is how many requests of one kind may wait for each connection that is still free.
	waitingPerFree = 7
)

// kindOf returns a hash of what the requests of one route have in common, whatever ids their paths contain: the method, the first
// segment, and the number of segments.
func (p *Port) kindOf(r *http.Request) uint64 {
	first, rest, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
	type kind struct {
		method, first string
		further       int
	}
	return maphash.Comparable(p.seed, kind{r.Method, first, strings.Count(rest, "/") + min(len(rest), 1)})
}

// noteWaiting lets the requests that have been open for long give up their places. The caller holds the lock.
func (p *Port) noteWaiting(now time.Time) {
	for oldest := p.recent.Front(); oldest != nil; oldest = p.recent.Front() {
		t := oldest.Value.(*ticket)
		if now.Sub(t.began) < waitingAfter {
			return
		}
		p.freeRequest(t)
		p.countAsker(t, -1)
		t.isWaiting = true
		p.countAsker(t, 1)
		p.waiting++
		p.waitingByKind[t.kind]++
	}
}

// refusalByWaiting returns why there is no room for another request of a kind, or admitted. The caller holds the lock.
func (p *Port) refusalByWaiting(t *ticket) Refusal {
	alike, limits := p.waitingByKind[t.kind], p.cfg.Limits
	switch {
	case alike == 0:
		return admitted
	case t.ownsConnection && alike/waitingPerFree >= max(p.freeConnections(), 1):
		return TooManyConnections
	case alike >= limits.Requests/2 && p.hasLessFreeThanOneIn(3):
		return ShortOfMemory
	}
	return admitted
}

// freeConnections returns how many further connections may have requests. The caller holds the lock.
func (p *Port) freeConnections() int {
	most := p.cfg.Limits.Connections
	return most - most/8 - p.requests - p.waiting - p.streams
}
