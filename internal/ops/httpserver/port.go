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

	"github.com/troupe-go/troupe/internal/load/overload"
)

// Refusal is the reason why a [Port] refused a request.
type Refusal int

// The reasons for refusing a request.
const (
	notRefused Refusal = iota - 1
	// TooManyConnections means that almost all allowed connections have requests in progress.
	TooManyConnections
	// TooManyRequests means that the request limit is reached, or that the request's URL path has
	// used up its share of that limit.
	TooManyRequests
	// TooManyStreams means that the limit for open streams is reached.
	TooManyStreams
	// ShortOfMemory means that the process is close to its memory limit.
	ShortOfMemory
	refusals
)

// String returns the name of the reason, as it appears in metric labels.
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
	// Name identifies the port in metric labels.
	Name   string
	Limits Limits
	// Memory reports the memory use of the process, and may be nil. While less than a tenth of the
	// memory is free, the request limit drops to a sixteenth. That protects against requests that
	// are much larger than the limits assume.
	Memory Memory
	// Now returns the current time, and may be nil. If it is set, requests that have been open for
	// a second stop counting towards the request limit.
	Now func() time.Time
	// Callers connects the port to an actor system, and may be nil. While many requests are open,
	// the port uses it to have the handlers' asks reported, so that it can limit the requests that
	// wait for any one actor.
	Callers *overload.Callers
	// Random is the source of the jitter in the Retry-After header.
	Random *rand.Rand
	// Refuse writes the response to a request that the port refuses.
	Refuse func(w http.ResponseWriter, r *http.Request, why Refusal)
}

// Port limits the open requests of one HTTP port. After a call of [Port.Guard], it also limits the
// connections. It is safe for concurrent use.
type Port struct {
	cfg  PortConfig
	seed maphash.Seed

	mu       sync.Mutex // guards the fields below, cfg.Random, and the fields of each ticket
	gate     *Gate      // connection limiter; nil until Guard is called
	requests int        // number of requests that count towards the request limit
	// byPath counts the open requests for each hash of a URL path. It omits requests that are
	// exempt from the request limit.
	byPath map[uint64]int
	// recent holds the *ticket of each request that counts towards the request limit, oldest first.
	// It is empty if cfg.Now is nil.
	recent list.List
	// Number of requests that have been open for at least a second, and no longer count towards the
	// request limit.
	waiting       int
	waitingByKind map[uint64]int
	byReceiver    map[askerKey]askers
	streams       int
	refused       [refusals]uint64
}

// NewPort returns a Port that enforces the limits in cfg.
func NewPort(cfg PortConfig) *Port {
	return &Port{cfg: cfg, seed: maphash.MakeSeed(), byPath: map[uint64]int{}, waitingByKind: map[uint64]int{}, byReceiver: map[askerKey]askers{}}
}

// Guard calls [NewGate] for server with the port's connection limit. [Port.Stats] then includes the
// server's connections.
func (p *Port) Guard(server *http.Server) *Gate {
	gate := NewGate(server, p.cfg.Limits.Connections)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.gate = gate
	return gate
}

// ticket is a Port's record of one accepted request.
type ticket struct {
	port           *Port
	path, kind     uint64
	began          time.Time
	recent         *list.Element
	asks           map[any]int // number of the request's open asks, by receiving actor
	ownsConnection bool
	isWaiting      bool
	isStream       bool
	returned       bool
}

// Serve passes the request to next, or refuses it at once if a limit is reached. Health probes are
// never refused.
//
// Each running request occupies one of a limited number of slots. One URL path may occupy only as
// many slots as remain free: about half of them if there is no other traffic. A flood of requests
// for one entity therefore leaves capacity for the others.
func (p *Port) Serve(w http.ResponseWriter, r *http.Request, next http.Handler) {
	var evicted, full bool
	if conn, ok := r.Context().Value(gatedConnKey{}).(*gatedConn); ok {
		evicted, full = conn.pressure()
	}
	if IsProbe(r) {
		if evicted { // net/http treats the eviction as a disconnect, and cancels
			r = r.WithContext(context.WithoutCancel(r.Context()))
		}
		next.ServeHTTP(w, r)
		return
	}
	t := &ticket{port: p, path: maphash.String(p.seed, r.URL.Path), kind: p.kindOf(r), ownsConnection: r.ProtoMajor == 1}
	why := TooManyConnections
	if !evicted && !full {
		why = p.acquireSlot(t)
	}
	if why != notRefused {
		p.refuse(w, r, why)
		return
	}
	defer p.release(t)
	r = r.WithContext(context.WithValue(r.Context(), overload.CallerKey{}, t))
	if !isUpgrade(r) || BeginStream(w, r) {
		next.ServeHTTP(w, r)
	}
}

// IsProbe reports whether a request has the customary path of a health check.
func IsProbe(r *http.Request) bool {
	switch r.URL.Path {
	case "/alive", "/ready", "/startup", "/health", "/healthz", "/livez", "/readyz":
		return (r.Method == http.MethodGet || r.Method == http.MethodHead) && r.ContentLength == 0
	}
	return r.URL.Path == "/grpc.health.v1.Health/Check"
}

func (p *Port) acquireSlot(t *ticket) Refusal {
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
	if why := p.refusalByWaiting(t); why != notRefused {
		return why
	}
	p.requests++
	p.byPath[t.path]++
	p.noteLoad()
	if p.cfg.Now != nil {
		t.recent = p.recent.PushBack(t)
	}
	return notRefused
}

// hasLessFreeThanOneIn reports whether less than 1/parts of the memory limit is free. It returns
// false if there is no memory limit.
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

// BeginStream moves r from the request limit to the separate limit for streams, so that streams
// don't crowd out short requests. If the stream limit is reached, it writes a refusal and returns
// false.
func BeginStream(w http.ResponseWriter, r *http.Request) bool {
	t, ok := r.Context().Value(overload.CallerKey{}).(*ticket)
	if !ok || t.port.convert(t) {
		return true
	}
	t.port.refuse(w, r, TooManyStreams)
	return false
}

// convert starts counting t as a stream instead of a request. It returns false if the stream limit
// is reached.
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
	p.cfg.Refuse(w, r, why)
}

// RetryAfter returns a value for the Retry-After header of a request that has failed temporarily.
// It is 1 or 2 seconds at random, so that clients that were refused together don't retry together.
// p may be nil.
func (p *Port) RetryAfter() string {
	const most = 2
	if p == nil {
		return strconv.Itoa(1 + rand.IntN(most))
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return strconv.Itoa(1 + p.cfg.Random.IntN(most))
}

// Stats holds the limits, the current load and the refusal counters of a [Port].
type Stats struct {
	Name                           string
	Limits                         Limits
	Connections, Requests, Streams int
	// Evicted is the number of idle connections that were closed in favour of new ones.
	Evicted uint64
	Refused [refusals]uint64 // number of refused requests, indexed by Refusal
}

// Stats returns the port's current statistics.
func (p *Port) Stats() Stats {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := Stats{Name: p.cfg.Name, Limits: p.cfg.Limits, Requests: p.requests + p.waiting, Streams: p.streams, Refused: p.refused}
	if g := p.gate; g != nil {
		g.mu.Lock()
		defer g.mu.Unlock()
		s.Connections, s.Evicted = len(g.gatedConns), g.evicted
	}
	return s
}
