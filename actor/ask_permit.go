package actor

import (
	"fmt"
	"reflect"

	"github.com/troupe-go/troupe/internal/base/ending"
	gates "github.com/troupe-go/troupe/internal/base/loadshed"
	"github.com/troupe-go/troupe/internal/base/permit"
)

// permit returns the ask's permit under RequestTraits.OpenMax, or nil.
func (a *askScope) permit() *permit.Permit {
	if state := a.state.Load(); state != nil {
		return state.permit
	}
	return nil
}

// takePermit returns the permit of an ask whose request has a fixed limit, or the cause of its refusal. The caller has to call
// EndWork of the permit.
func (s *System) takePermit(g *gates.Gate, env envelope, traits RequestTraits) (*permit.Permit, error) {
	class := permit.Class{Name: gates.BoundedName(traits.Class)}
	if class.Name == "" {
		class.Request = reflect.TypeOf(untraced(env.msg))
	}
	a := askScopeOf(env.from)
	earlier := a.permit() // from the entity's start, the stash, or an actor that has forwarded the request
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

// bindPermit lets the answer, the deadline and the cancellation of an ask reach its permit.
func (s *System) bindPermit(asker *process, p *permit.Permit) {
	a := askScopeOf(asker)
	var replaced *permit.Permit
	a.update(func(state *scopeState) { replaced, state.permit = state.permit, p })
	if replaced != nil {
		replaced.EndWait()
	}
	if isAnswered(asker) { // by another receiver of the request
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

// holdPermit keeps the permit of the continuation's ask, if there is one, until the continuation has run or is abandoned.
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
