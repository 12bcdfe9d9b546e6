package actor

import (
	"time"

	"github.com/troupe-go/troupe/internal/base/concurrent"
	"github.com/troupe-go/troupe/internal/load/loadshed"
	"github.com/troupe-go/troupe/internal/load/overload"
	"github.com/troupe-go/troupe/internal/messaging/asks"
)

// systemGates holds a system's load-shedding state for actors with [ShedAsks]. Each gate limits the
// open asks of one entity type or one Go type of actors.
type systemGates struct {
	loadshed.Node
	permits asks.PermitTable
	byType  [maxTypes + 1]concurrent.Pointer[loadshed.Gate]
}

func (s *System) provideGates(tenantKey string) {
	s.gates = &systemGates{}
	s.gates.TenantKey = tenantKey
	s.gates.AllowsStart = s.admitsStart
	s.gates.DeclarationOf = declarationOf
}

// gate returns the load-shedding gate that applies to the actor: the one that its lifecycle.Host
// provides, or else the one shared by all actors of its Go type. The actor must be running.
func (c *cell) gate() *loadshed.Gate {
	if host := hostOf(c.actor); host != nil {
		if g := host.SheddingGate(); g != nil {
			return g
		}
	}
	number := c.status.typeNumber()
	g := concurrent.Load(&c.sys.gates.byType[number])
	if g == nil {
		g = c.sys.gates.Gate(c.sys.clock.Now(), c.sys.types.name(number), false)
		concurrent.Store(&c.sys.gates.byType[number], g)
	}
	return g
}

// arrival returns the time at which a local ask started, or at which a remote ask arrived on this
// node.
func (a *askScope) arrival() time.Time { return a.deadline.Add(-a.timeLimit) }

func (a *askScope) forGate(s *System, msg any) loadshed.Ask {
	_, request := plain(PID{}, msg)
	return loadshed.Ask{
		Slot: &a.slot, Request: request, Deadline: a.deadline, Timeout: a.timeLimit,
		Tenant: s.gates.TenantOf(msg), Declaration: declarationOf(msg),
	}
}

func declarationOf(msg any) loadshed.Declaration {
	traits := (direct{}).TraitsOf(msg)
	return loadshed.Declaration{Class: loadshed.BoundedName(traits.Class), ReadOnly: traits.ReadOnly}
}

// passesGate reports whether load shedding lets the actor handle the ask in env, which has just
// been taken from the mailbox.
func (c *cell) passesGate(env envelope, a *askScope) bool {
	if a.slot.IsObserved() { // accepted earlier: the ask started the actor, or was stashed or forwarded
		a.slot.Move(loadshed.InRecovery, loadshed.InHandler)
		return true
	}
	g := c.gate()
	if !g.Observes(a.arrival()) || c.limitKindOf(env) != allLimits {
		return true
	}
	ask := a.forGate(c.sys, env.msg)
	ask.Actor = c.id
	return g.Allows(c.sys.clock.Now(), ask)
}

// admitsStart reports whether load shedding lets msg start the entity id. If not, msg becomes a
// dead letter. Only asks are refused. It implements the AllowsStart field of loadshed.Node.
func (s *System) admitsStart(g *loadshed.Gate, msg, from any, members loadshed.Members, id string) bool {
	asker, _ := from.(PID)
	a := askScopeOf(asker.p)
	if a == nil || !g.InUse() {
		return true
	}
	cause := s.startRefusal(g, envelope{msg: msg, from: asker.p}, a)
	if cause == nil {
		return true
	}
	receiver, _ := members.RefOf(id).(PID)
	s.dropBecause(receiver, msg, asker, DropOverloaded, cause)
	return false
}

// startRefusal returns an error if load shedding refuses the ask in env, whose receiver would have
// to be started first.
func (s *System) startRefusal(g *loadshed.Gate, env envelope, a *askScope) error {
	if traits := (direct{}).TraitsOf(env.msg); traits.OpenMax > 0 {
		p, err := s.takePermit(g, env, traits)
		if err == nil {
			p.EndWork()
		}
		return err
	}
	if !g.Observes(a.arrival()) {
		return nil
	}
	ask := a.forGate(s, env.msg)
	ask.Starts = true
	if overload.IsOwn(ask.Request, false) || g.Allows(s.clock.Now(), ask) {
		return nil
	}
	return errLimited
}

// noteAnswer reports that the ask was answered with msg, possibly after its deadline. Where they
// apply to the ask, it updates the count of open asks for RequestTraits.OpenMax, the failure count
// of the worker pool, and the latency measurements for load shedding.
func (a *askScope) noteAnswer(s *System, msg any) {
	if p := a.permit(); p != nil {
		p.Answer()
	}
	if consumer := a.consumer(); consumer != nil {
		reportFailure(consumer, msg)
	}
	if a.slot.IsObserved() {
		_, failed := untraced(msg).(Failure)
		a.slot.Answer(s.clock.Now(), failed)
	}
}

// noteWait tells load shedding that the current ask has left its handler and now waits in the place
// p. It does nothing if no gate tracks the ask.
func (c *cell) noteWait(p loadshed.Place) {
	if a := askScopeOf(c.from); a != nil && a.slot.IsObserved() {
		a.slot.Move(loadshed.InHandler, p)
	}
}
