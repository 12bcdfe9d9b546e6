package httpserver

import (
	"container/list"
	"context"
	"hash/maphash"
	"math/rand/v2"
	"net/http"
	"strconv"
	"sync"
	"time"

	"github.com/troupe-go/troupe/internal/base/overload"
)

// Refusal is the limit that a request has met.
type Refusal int

// The refusals.
const (
	admitted Refusal = iota - 1
	// TooManyConnections: almost all connections have requests.
	TooManyConnections
	// TooManyRequests: the requests for the path have their share of the limit.
	TooManyRequests
	// TooManyStreams: no further stream may be open.
	TooManyStreams
	// ShortOfMemory: the process is close to its memory limit.
	ShortOfMemory
	refusals
)

// String returns the value of the label in metrics.
func (r Refusal) String() string {
	return [refusals]string{"connections", "requests", "streams", "memory"}[r]
}

// Memory is the part of actor.Memory that a port needs.
type Memory interface {
	Limit() int64
	Live() int64
}

// PortConfig configures a [Port].
type PortConfig struct {
	// Name is the value of the label in metrics.
	Name   string
	Limits Limits
	// Memory, unless it is nil, lowers the limit for requests to a sixteenth while less than a tenth is free.
	// That covers requests that are much larger than the limits assume.
	Memory Memory
	// Now, unless it is nil, is the clock by which requests that have been open for a second give up their places.
	Now func() time.Time
	// Callers, unless it is nil, makes the asks of a system report to the port while many requests are open.
	Callers *overload.Callers
	// Random varies Retry-After.
	Random *rand.Rand
	// Refuse answers a request that isn't admitted.
	Refuse http.HandlerFunc
}

// Port limits the open requests of one HTTP port, and with [Port.Guard] its connections. It is safe for
// concurrent use.
type Port struct {
	cfg  PortConfig
	seed maphash.Seed

	mu            sync.Mutex     // guards the fields below, cfg.Random, and the fields of each ticket
	gate          *Gate          // nil: no server uses the port
	requests      int            // that have a place
	byPath        map[uint64]int // those requests, by the hash of their path
	recent        list.List      // of their tickets, the oldest first; empty without cfg.Now
	waiting       int            // requests that have given up their places
	waitingByKind map[uint64]int
	byReceiver    map[askerKey]askers
	streams       int
	refused       [refusals]uint64
}

// NewPort returns a port without requests.
func NewPort(cfg PortConfig) *Port {
	return &Port{cfg: cfg, seed: maphash.MakeSeed(), byPath: map[uint64]int{}, waitingByKind: map[uint64]int{}, byReceiver: map[askerKey]askers{}}
}

// Guard is [NewGate] with the limit of the port, whose figures then include the connections.
func (p *Port) Guard(server *http.Server) *Gate {
	gate := NewGate(server, p.cfg.Limits.Connections)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.gate = gate
	return gate
}

// ticket is the place of an admitted request.
type ticket struct {
	port           *Port
	path, kind     uint64
	began          time.Time
	recent         *list.Element
	asks           map[any]int // the open asks that the port counts, by receiver
	ownsConnection bool
	isWaiting      bool
	isStream       bool
	returned       bool
}

// Serve passes a request to next, or refuses it at once. The requests for one path may take as many places as remain
// free, so a flood of one entity leaves room for the others. Probes are never refused.
func (p *Port) Serve(w http.ResponseWriter, r *http.Request, next http.Handler) {
	var evicted, full bool
	if conn, ok := r.Context().Value(guestKey{}).(*guest); ok {
		evicted, full = conn.pressure()
	}
	if isProbe(r) {
		if evicted { // the server mistakes the eviction for a disconnect
			r = r.WithContext(context.WithoutCancel(r.Context()))
		}
		next.ServeHTTP(w, r)
		return
	}
	t := &ticket{port: p, path: maphash.String(p.seed, r.URL.Path), kind: p.kindOf(r), ownsConnection: r.ProtoMajor == 1}
	why := TooManyConnections
	if !evicted && !full {
		why = p.admit(t)
	}
	if why != admitted {
		p.refuse(w, r, why)
		return
	}
	defer p.release(t)
	r = r.WithContext(context.WithValue(r.Context(), overload.CallerKey{}, t))
	if !isUpgrade(r) || AdmitStream(w, r) {
		next.ServeHTTP(w, r)
	}
}

// isProbe reports whether a request has the customary path of a health check.
func isProbe(r *http.Request) bool {
	switch r.URL.Path {
	case "/alive", "/ready", "/startup", "/health", "/healthz", "/livez", "/readyz":
		return (r.Method == http.MethodGet || r.Method == http.MethodHead) && r.ContentLength == 0
	}
	return r.URL.Path == "/grpc.health.v1.Health/Check"
}

func (p *Port) admit(t *ticket) Refusal {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.cfg.Now != nil {
		t.began = p.cfg.Now()
		p.noteWaiting(t.began)
	}
	most, same := p.cfg.Limits.Requests, p.byPath[t.path]
	switch {
	case same >= most-p.requests:
		return TooManyRequests
	case same >= max(most/16, leastDerived)-p.requests-p.waiting && p.hasLessFreeThanOneIn(10):
		return ShortOfMemory
	}
	if why := p.refusalByWaiting(t); why != admitted {
		return why
	}
	p.requests++
	p.byPath[t.path]++
	p.noteLoad()
	if p.cfg.Now != nil {
		t.recent = p.recent.PushBack(t)
	}
	return admitted
}

// hasLessFreeThanOneIn reports whether less than one of so many parts of the memory is free.
func (p *Port) hasLessFreeThanOneIn(parts int64) bool {
	if p.cfg.Memory == nil {
		return false
	}
	limit := p.cfg.Memory.Limit()
	return limit > 0 && p.cfg.Memory.Live() > limit-limit/parts
}

func (p *Port) release(t *ticket) {
	p.mu.Lock()
	defer p.mu.Unlock()
	t.returned = true
	p.forgetAsker(t)
	if t.isStream {
		p.streams--
	} else {
		p.freeRequest(t)
	}
	p.noteLoad()
}

func (p *Port) freeRequest(t *ticket) {
	if t.isWaiting {
		p.waiting--
		countDown(p.waitingByKind, t.kind)
		return
	}
	p.requests--
	countDown(p.byPath, t.path)
	if t.recent != nil {
		p.recent.Remove(t.recent)
	}
}

func countDown(counts map[uint64]int, key uint64) {
	counts[key]--
	if counts[key] == 0 {
		delete(counts, key)
	}
}

// AdmitStream counts a request as a stream from now on, so that streams don't take the places of short
// requests. If there is no room, it answers the request and returns false.
func AdmitStream(w http.ResponseWriter, r *http.Request) bool {
	t, ok := r.Context().Value(overload.CallerKey{}).(*ticket)
	if !ok || t.port.convert(t) {
		return true
	}
	t.port.refuse(w, r, TooManyStreams)
	return false
}

func (p *Port) convert(t *ticket) bool {
	most := p.cfg.Limits.Requests
	if t.ownsConnection {
		most = min(most, (p.cfg.Limits.Connections+1)/2)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if t.isStream || t.returned {
		return true
	}
	if p.streams >= most {
		return false
	}
	p.forgetAsker(t)
	p.freeRequest(t)
	t.isStream = true
	p.streams++
	return true
}

// discardWithin is how long the body of a refused request may take to arrive.
const discardWithin = time.Second

func (p *Port) refuse(w http.ResponseWriter, r *http.Request, why Refusal) {
	p.mu.Lock()
	p.refused[why]++
	p.mu.Unlock()
	if r.ProtoMajor == 1 {
		if why == TooManyConnections {
			w.Header().Set("Connection", "close")
		}
		if r.ContentLength != 0 { // the server reads the body before it answers
			_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(discardWithin)) // not every writer has deadlines
		}
	}
	p.cfg.Refuse(w, r)
}

// RetryAfter returns the value of that header for a request that has failed temporarily: 1 or 2 seconds at
// random, so that clients which were refused together don't return together. p may be nil.
func (p *Port) RetryAfter() string {
	const most = 2
	if p == nil {
		return strconv.Itoa(1 + rand.IntN(most))
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return strconv.Itoa(1 + p.cfg.Random.IntN(most))
}

// Stats are the figures of a port.
type Stats struct {
	Name                           string
	Limits                         Limits
	Connections, Requests, Streams int
	Evicted                        uint64           // idle connections
	Refused                        [refusals]uint64 // requests, by Refusal
}

// Stats returns the current figures.
func (p *Port) Stats() Stats {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := Stats{Name: p.cfg.Name, Limits: p.cfg.Limits, Requests: p.requests + p.waiting, Streams: p.streams, Refused: p.refused}
	if g := p.gate; g != nil {
		g.mu.Lock()
		defer g.mu.Unlock()
		s.Connections, s.Evicted = len(g.guests), g.evicted
	}
	return s
}
