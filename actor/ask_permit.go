package actor

import (
	"fmt"
	"reflect"

	"github.com/troupe-go/troupe/internal/base/ending"
	"github.com/troupe-go/troupe/internal/load/loadshed"
	"github.com/troupe-go/troupe/internal/messaging/asks"
)

// permit returns the permit that counts the ask against RequestTraits.OpenMax, or nil if the ask
// has none.
func (a *askScope) permit() *asks.Permit {
	if state := a.state.Load(); state != nil {
		return state.permit
	}
	return nil
}

// takePermit counts the ask in env against the limit traits.OpenMax, and returns its permit. It
// returns an error if the limit has been reached. After a success, the caller must call the
// permit's EndWork.
func (s *System) takePermit(g *loadshed.Gate, env envelope, traits RequestTraits) (*asks.Permit, error) {
	class := asks.PermitClass{Name: loadshed.BoundedName(traits.Class)}
	if class.Name == "" {
		class.Request = reflect.TypeOf(untraced(env.msg))
	}
	a := askScopeOf(env.from)
	earlier := a.permit() // set if the request started the entity, or was stashed or forwarded
	if earlier != nil && earlier.Class() == class && earlier.BeginWork() {
		return earlier, nil
	}
	p := s.gates.permits.Take(class, traits.OpenMax)
	g.NoteFixedLimit(s.clock.Now(), class.String(), p == nil)
	if p == nil {
		return nil, shedError(fmt.Sprintf("the class %q has reached its limit of %d open asks on this node (RequestTraits.OpenMax), "+
			"and this request hasn't been handled", class, traits.OpenMax))
	}
	s.bindPermit(env.from, p)
	return p, nil
}

// bindPermit attaches p to the ask asker, so that the permit is notified when the ask is answered,
// expires or is cancelled.
func (s *System) bindPermit(asker *process, p *asks.Permit) {
	a := askScopeOf(asker)
	var replaced *asks.Permit
	a.update(func(state *scopeState) { replaced, state.permit = state.permit, p })
	if replaced != nil {
		replaced.EndWait()
	}
	if isAnswered(asker) { // another receiver of the request has answered
		p.EndWait()
		return
	}
	timer := s.clock.AfterFunc(max(a.deadline.Sub(s.clock.Now()), 0), p.EndWait)
	forget := ending.AfterFunc(a.askRecord.cancellation(), p.EndWait)
	p.AfterReturn(func() {
		timer.Stop()
		forget()
	})
}

// holdPermit keeps an ask counted as open until the callback k, which the ask's handler has
// registered, has run or is abandoned. The ask thus counts towards the limit RequestTraits.OpenMax
// even after its asker has given up. holdPermit does nothing if the ask isn't subject to such a
// limit.
func (k *continuation) holdPermit() {
	if a := askScopeOf(k.from); a != nil && k.permit == nil {
		if p := a.permit(); p != nil && p.BeginWork() {
			k.permit = p
		}
	}
}

func (k *continuation) releasePermit() {
	if k.permit != nil {
		k.permit.EndWork()
		k.permit = nil
	}
}
