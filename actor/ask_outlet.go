package actor

import (
	"slices"

	"github.com/troupe-go/troupe/internal/actors/lifecycle"
)

// An entity with backups can have its asks answered by other code: it may forward the request to a
// child, or pass on the result of Context.Sender. Those answers must wait for the entity's copy too, so
// the entity marks each ask that it receives. The marks are in the optional part of the ask's scope, so
// that other asks need no room for them.

// outletMark names an outlet in which the answers to an ask wait.
type outletMark struct {
	outlet *outlet
	// isForwarded is set if the entity has forwarded the request without ever reading the ask's ref. Only
	// the answers of its descendants then wait, because no other code can answer on its behalf.
	isForwarded bool
}

// marksMax limits the marks of an ask that many entities of one node forward to each other. The oldest mark with
// isForwarded is then forgotten. The other marks stay, because their entities may have given the ref to any code.
const marksMax = 16

// scopeOfAsk is like askScopeOf, but also works for a remote ask whose deadline is unknown.
func scopeOfAsk(p *process) *scope {
	if p != nil {
		switch t := p.t.(type) {
		case *reply:
			return &t.scope
		case *remoteTarget:
			if t.ask != nil {
				return &t.ask.scope
			}
		}
	}
	return nil
}

// marksOf returns the marks of p, which may be nil or no ask. The caller must not modify them.
func marksOf(p *process) []outletMark {
	if state := scopeOfAsk(p).loadState(); state != nil {
		return state.marks
	}
	return nil
}

// setMark adds a mark, or replaces that of the same outlet. It does nothing unless p, which may be nil, is an ask.
func setMark(p *process, mark outletMark) {
	s := scopeOfAsk(p)
	if s == nil || slices.Contains(marksOf(p), mark) {
		return
	}
	if !mark.isForwarded && s.state.CompareAndSwap(nil, &mark.outlet.marked) { // saves most asks an allocation
		return
	}
	s.update(func(next *scopeState) {
		others := marksWithout(next.marks, mark.outlet)
		if i := slices.IndexFunc(others, func(m outletMark) bool { return m.isForwarded }); i >= 0 && len(others) >= marksMax {
			others = slices.Delete(others, i, i+1)
		}
		next.marks = append(others, mark)
	})
}

// unmark is called for a request that the stopped entity hasn't handled, such as a stashed one. The answers of
// its successor must not depend on an outlet that may have failed.
func (c *cell) unmark(p *process) {
	if o := c.outlet(); o != nil && len(marksOf(p)) > 0 {
		scopeOfAsk(p).update(func(next *scopeState) { next.marks = marksWithout(next.marks, o) })
	}
}

func marksWithout(marks []outletMark, o *outlet) []outletMark {
	return slices.DeleteFunc(slices.Clone(marks), func(m outletMark) bool { return m.outlet == o })
}

// markLent is called when the actor reads the ref p, which it may then give to any code.
func (c *cell) markLent(p *process) {
	if c.sys.hasOutlets.Load() { // inlined, so that other systems make no call
		c.markLentIfWaiting(p)
	}
}

func (c *cell) markLentIfWaiting(p *process) {
	if o := c.outletFor(p); o != nil {
		setMark(p, outletMark{outlet: o})
	}
}

// outletFor returns the outlet in which the actor's answers to p wait, or nil. It may be called from
// any goroutine.
//
// A child doesn't simply use its entity's outlet. The entity may be blocked in an ask to that child,
// and then makes no copy until it has the answer.
func (c *cell) outletFor(p *process) *outlet {
	if o := c.outlet(); o != nil {
		return o
	}
	for _, mark := range marksOf(p) {
		if mark.outlet == c.inheritedOutlet() {
			return mark.outlet
		}
	}
	return nil
}

// holdsAnswer reports whether an outlet has taken env, which the actor sends to p on its turn.
func (c *cell) holdsAnswer(p *process, env envelope) bool {
	if o := c.outletFor(p); o != nil {
		return o.holds(p, env)
	}
	// If the request was forwarded out of the entity, its receiver answers on its own account.
	return c.from != p && p.holdsAnswer(env)
}

// holdsAnswer reports whether an outlet has taken env, which any code may have sent to p.
func (p *process) holdsAnswer(env envelope) bool {
	return p.sys.hasOutlets.Load() && p.holdsIfMarked(env) // inlined, so that other systems make no call
}

// holdsIfMarked makes env wait for all entities that may have sent it, because it is unknown which one has.
func (p *process) holdsIfMarked(env envelope) bool {
	marks := marksOf(p)
	if len(marks) == 0 {
		return false
	}
	a := p.answerOf(env)
	for _, mark := range marks {
		if !mark.isForwarded {
			a.Next = append(a.Next, mark.outlet.Outlet)
		}
	}
	return holdInNext(a)
}

// holdInNext reports whether one of the outlets in a.Next has taken a.
func holdInNext(a lifecycle.Answer[PID]) bool {
	for len(a.Next) > 0 {
		o := a.Next[0]
		a.Next = a.Next[1:]
		if o.Hold(a) {
			return true
		}
	}
	return false
}
