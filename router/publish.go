package router

import (
	"slices"

	"github.com/troupe-go/troupe/actor"
)

// publish builds a new routing table from the current routees. If senders are already routing by
// themselves, it replaces their table too.
func (a *routerActor) publish(ctx *actor.Context) {
	t := &table{routees: a.refs(), dispatch: a.dispatch(), toAll: a.cfg.broadcastIf, nested: a.cfg.nested}
	t.candidates = t.routees
	if candidates := slices.DeleteFunc(a.refs(), isRemote); a.cfg.preferLocal && len(candidates) > 0 {
		t.candidates = candidates
	}
	if a.ref.hosts != nil {
		a.preferFit(ctx, t)
	}
	if a.ref.reporter != nil {
		t.members = slices.Clone(a.members)
	}
	t.inOrder = t.dispatch == queued && dispatchOf(a.cfg.logic) != queued
	if a.cfg.resizer != nil {
		t.resizeEvery, _ = a.cfg.resizer.due()
	}
	if len(t.routees) > 0 {
		t.picker = a.newPicker(ctx, t.candidates)
	}
	if t.dispatch != pulled {
		t.spillTo = spillTargets(t.picker, t.candidates)
	}
	a.noteRemoved(ctx, t)
	a.table = t
	if a.open {
		a.ref.table.Store(t)
	}
	a.ref.dispatcher.publish(t)
}

// dispatch returns the method by which messages are delivered to the current routees.
func (a *routerActor) dispatch() dispatch {
	pullsWork := len(a.members) > 0 && !slices.ContainsFunc(a.members, func(m routee) bool { return !m.child })
	switch {
	case a.ref.dispatcher != nil:
		return pulled
	case a.ref.queue != nil && pullsWork:
		return queued
	}
	return dispatchOf(a.cfg.logic)
}

// noteRemoved records the remote routees that are in the current table but not in next, so that the
// error of an ask can still name them.
func (a *routerActor) noteRemoved(ctx *actor.Context, next *table) {
	if a.table == nil || !slices.ContainsFunc(a.table.routees, isRemote) {
		return
	}
	stays := make(map[actor.PID]bool, len(next.routees))
	for _, r := range next.routees {
		stays[r] = true
	}
	gone := slices.DeleteFunc(slices.Clone(a.table.routees), func(r actor.PID) bool { return stays[r] || r.IsLocal() })
	if len(gone) > 0 {
		a.ref.removed.Store(&removal{gone, ctx.Now()})
	}
}

func isRemote(r actor.PID) bool { return !r.IsLocal() }
