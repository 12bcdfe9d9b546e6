package httpserver

import (
	"hash/maphash"
	"net/http"
	"strings"
	"time"
)

// A request that has been open for a while is assumed to be waiting, like a long poll. It releases
// its slot in the request limit, and is then limited only by the resources that it really holds:
// memory and a connection. When either runs low, the port refuses new requests of the same kind
// (see kindOf) as the waiting ones.

const (
	// waitingAfter is how long a request must be open before it counts as waiting, and no longer
	// towards the request limit.
	waitingAfter = time.Second
	// waitingPerFree is the number of long-running requests that one route may have for each
	// connection that is still free.
	waitingPerFree = 7
)

// kindOf returns the kind of r: a hash that approximates its route, regardless of the ids in its
// path. The hash covers the method, the first path segment and the number of segments.
func (p *Port) kindOf(r *http.Request) uint64 {
	first, rest, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
	type kind struct {
		method, first string
		further       int
	}
	return maphash.Comparable(p.seed, kind{r.Method, first, strings.Count(rest, "/") + min(len(rest), 1)})
}

// noteWaiting marks the requests that have been open for waitingAfter as waiting, and releases
// their slots in the request limit. The caller holds p.mu.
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

// refusalByWaiting checks whether the long-running requests of t's route already hold too many
// connections or too much memory. It returns the reason to refuse t, or notRefused if there is
// none. The caller holds p.mu.
func (p *Port) refusalByWaiting(t *ticket) Refusal {
	alike, limits := p.waitingByKind[t.kind], p.cfg.Limits
	switch {
	case alike == 0:
		return notRefused
	case t.ownsConnection && alike/waitingPerFree >= max(p.freeConnections(), 1):
		return TooManyConnections
	case alike >= limits.Requests/2 && p.hasLessFreeThanOneIn(3):
		return ShortOfMemory
	}
	return notRefused
}

// freeConnections returns how many more connections may carry requests, excluding the eighth that
// is reserved for health probes and refusals. The caller holds p.mu.
func (p *Port) freeConnections() int {
	most := p.cfg.Limits.Connections
	return most - most/8 - p.requests - p.waiting - p.streams
}
