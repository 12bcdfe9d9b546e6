package actor

import (
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// An export to one slow client must wait for the client. A room with the same client must not wait, because its other
// members would starve. Ref.Tell doesn't know its sender, so the runtime tells the two apart by following the goroutine,
// and then the actor, that has blocked. Reading the number of a goroutine takes microseconds, so an observation is short.
// Without an observation, each message and each turn cost one atomic load.

const (
	// An observation ends after observeFor, or after observeChecks readings of a goroutine's number.
	observeFor    = 3 * time.Second
	observeChecks = 4096
)

// holdUps has the observations of a system. It is safe for concurrent use.
type holdUps struct {
	active atomic.Bool // there is an observation

	mu  sync.Mutex
	all []*observation
}

// observation follows one sender that waits for a lagging receiver.
type observation struct {
	lagging   target
	kind      reflect.Type // of the messages
	holdsUp   func(other PID) bool
	goroutine uint64 // on which the sender runs; 0 between its turns
	sender    *cell  // nil until a turn has ended on the goroutine
	checks    int
}

func (r runtimeOf) Observe(lagging PID, msg any, holdsUp func(other PID) bool) {
	h := &r.sys.holdUps
	o := &observation{lagging: lagging.p.t, kind: reflect.TypeOf(untraced(msg)), holdsUp: holdsUp, goroutine: goroutineNumber()}
	h.mu.Lock()
	h.all = append(h.all, o)
	h.active.Store(true)
	h.mu.Unlock()
	r.sys.clock.AfterFunc(observeFor, func() { h.end(o) })
}

func (h *holdUps) end(ended ...*observation) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.all = slices.DeleteFunc(h.all, func(o *observation) bool { return o.checks > observeChecks || slices.Contains(ended, o) })
	h.active.Store(len(h.all) > 0)
}

// visit calls f under the lock, with the number of the current goroutine, for the observations that an event concerns.
func (h *holdUps) visit(concerns func(*observation) bool, f func(o *observation, goroutine uint64)) {
	h.mu.Lock()
	concerned := slices.ContainsFunc(h.all, concerns)
	h.mu.Unlock()
	if !concerned {
		return
	}
	goroutine := goroutineNumber()
	defer h.end() // those without checks left
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, o := range h.all {
		if concerns(o) {
			o.checks++
			f(o, goroutine)
		}
	}
}

func (h *holdUps) turnBegins(c *cell) {
	h.visit(
		func(o *observation) bool { return o.sender == c },
		func(o *observation, goroutine uint64) { o.goroutine = goroutine },
	)
}

func (h *holdUps) turnEnds(c *cell) {
	h.visit(
		func(o *observation) bool { return o.sender == c || o.sender == nil },
		func(o *observation, goroutine uint64) {
			if o.goroutine == goroutine {
				o.sender, o.goroutine = c, 0
			}
		},
	)
}

// noteTell is called for each message that a program tells p.
func (p *process) noteTell(msg any, from *process) {
	if p.sys.holdUps.active.Load() {
		p.checkHoldUps(msg, from)
	}
}

func (p *process) checkHoldUps(msg any, from *process) {
	if handlingOf(from) != nil { // the sender asks, perhaps for the next part of its export
		return
	}
	h, kind, to := &p.sys.holdUps, reflect.TypeOf(untraced(msg)), withoutStandIn(p.t)
	var found []*observation
	h.visit(
		func(o *observation) bool { return o.kind == kind && o.goroutine != 0 && o.lagging != to },
		func(o *observation, goroutine uint64) {
			if o.goroutine == goroutine {
				found = append(found, o)
			}
		},
	)
	if len(found) == 0 || !starves(to, msg) {
		return
	}
	for _, o := range found {
		if o.holdsUp(PID{p: p}) {
			h.end(o)
		}
	}
}

// starves reports whether a target is a receiver with nothing to do. A receiver on another node counts as such. A router
// or a selection doesn't, because it may lead to the lagging receiver.
func starves(to target, msg any) bool {
	if c := cellBehind(to, msg); c != nil {
		return c.mailbox.length() == 0 && !c.mailbox.busy()
	}
	switch t := to.(type) {
	case *remoteTarget:
		return t.ask == nil
	case *virtualTarget:
		return t.ref.Traits().Locator != nil
	}
	return false
}
