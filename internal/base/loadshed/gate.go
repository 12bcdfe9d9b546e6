package loadshed

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Ask is an ask whose request is about to be handled.
type Ask struct {
	Slot     *Slot
	Request  any
	Actor    uint64 // tells the actors of a gate apart; 0: unknown
	Deadline time.Time
	Timeout  time.Duration // from its arrival on this node until its deadline
	Starts   bool          // the request would start its actor
	Tenant   Tenant
	Declaration
}

// Declaration is what a request has declared about itself.
type Declaration struct {
	Class    string // empty: none
	ReadOnly bool
}

// Declare returns the declaration of a request with these traits.
func Declare(class string, readOnly bool) Declaration {
	return Declaration{Class: BoundedName(class), ReadOnly: readOnly}
}

// Gate admits the asks of a group of actors that do the same work. It is safe for concurrent use.
type Gate struct {
	name     string
	entities bool // the actors are the entities of a type
	epoch    time.Time
	inUse    atomic.Bool
	// next is the time since epoch from which an ask that arrives is observed. It is far in the past while asks are slow.
	next atomic.Int64

	crowded atomic.Int64 // the time since epoch until which the gate is crowded

	mu       sync.Mutex
	watched  time.Time // until then, all asks are observed
	groups   groups
	open     int
	spare    []*ticket
	mailbox  tally
	fixed    tally              // of the asks with a fixed limit
	atLimit  string             // the class that has last reached its fixed limit
	shedding [minCrowd]shedding // the actors that have last refused asks, the latest first
}

// shedding is an actor whose mailbox is overloaded.
type shedding struct {
	actor uint64
	until time.Time
}

const (
	sampleEvery = time.Millisecond
	always      = -1 << 63
	openMax     = 1 << 18 // observed asks of a gate
	minCrowd    = 3       // overloaded actors that make a gate crowded
	maxSpare    = 1024
)

// Observes reports whether an ask that has arrived at some time needs [Gate.Admits]. Other asks are admitted.
func (g *Gate) Observes(arrived time.Time) bool { return int64(arrived.Sub(g.epoch)) >= g.next.Load() }

// InUse reports whether an actor has asked the gate for a decision. That doesn't happen if the actors shed no asks.
func (g *Gate) InUse() bool { return g.inUse.Load() }

// Admits reports whether an ask is handled. The answer to an admitted ask has to be reported to its slot.
func (g *Gate) Admits(now time.Time, a Ask) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.inUse.Store(true)
	if now.After(g.watched) {
		g.next.Store(int64(now.Sub(g.epoch) + sampleEvery))
	}
	c := g.classOf(now, &a)
	if c == nil || a.Slot.IsObserved() {
		return true
	}
	return c.admit(now, &a)
}

// NoteMailbox records the verdict of an overloaded [Shedder] on an ask with some timeout.
func (g *Gate) NoteMailbox(now time.Time, actor uint64, timeout time.Duration, refused bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !refused {
		g.mailbox.admit(now)
		return
	}
	g.mailbox.refuse(now, actor, InMailbox)
	at := slices.IndexFunc(g.shedding[:], func(s shedding) bool { return s.actor == actor })
	if at < 0 {
		at = minCrowd - 1
	}
	copy(g.shedding[1:], g.shedding[:at])
	g.shedding[0] = shedding{actor, now.Add(timeout / 2)}
	if third := g.shedding[minCrowd-1].until; third.After(now) {
		g.crowded.Store(int64(third.Sub(g.epoch)))
	}
}

// NoteFixedLimit records the verdict of a fixed limit on an ask of a class.
func (g *Gate) NoteFixedLimit(now time.Time, class string, refused bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.inUse.Store(true)
	if !refused {
		g.fixed.admit(now)
		return
	}
	g.fixed.refuse(now, 0, AtLimit)
	g.atLimit = class
}

// IsCrowded reports whether the mailboxes of several actors are overloaded.
func (g *Gate) IsCrowded(now time.Time) bool { return int64(now.Sub(g.epoch)) < g.crowded.Load() }

// watch makes the gate observe all asks until some time.
func (g *Gate) watch(until time.Time) {
	if until.After(g.watched) {
		g.watched = until
		g.next.Store(always)
	}
}

// classOf returns the class of an ask, or nil if the ask can't be observed.
func (g *Gate) classOf(now time.Time, a *Ask) *class {
	if a.Timeout < sampleEvery || a.Timeout > 24*time.Hour { // the multiples of a longer timeout would overflow
		return nil
	}
	in := g.groups.named(now, a.Class)
	if in == nil {
		return nil
	}
	return in.classOf(now, g, a)
}

// newTicket returns nil if too many asks are open.
func (g *Gate) newTicket() *ticket {
	if g.open == openMax {
		return nil
	}
	g.open++
	last := len(g.spare) - 1
	if last < 0 {
		return &ticket{gate: g}
	}
	t := g.spare[last]
	g.spare = g.spare[:last]
	return t
}

func (g *Gate) freeTicket(t *ticket) {
	t.slot.ticket.CompareAndSwap(t, nil)
	t.slot, t.class, t.older, t.newer, t.place, t.slow = nil, nil, nil, nil, InHandler, false
	g.open--
	if len(g.spare) < maxSpare {
		g.spare = append(g.spare, t)
	}
}
