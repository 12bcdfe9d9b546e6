package router

import (
	"slices"

	"github.com/troupe-go/troupe/actor"
)

// publishDue ends a series of changes that the router actor has begun to combine.
type publishDue struct{}

// changed must be called after a change of the routees or their weights.
//
// The cost of a table grows with the number of routees, and many of them may come or go at once. If
// more messages are waiting, the table is therefore published only before the first one that isn't
// another change. The timer's message limits the delay to the messages that are already waiting.
func (a *routerActor) changed(ctx *actor.Context) {
	switch waiting, _, _ := ctx.Self().Pending(); {
	case waiting == 0 || a.members.len() == 0:
		a.publish(ctx)
	case !a.outdated:
		a.outdated = true
		ctx.AfterKey(publishDue{}, 0, publishDue{})
	}
}

// changesTable reports whether msg only changes the routees or their weights, so that the router
// actor needs no current table to handle it.
func changesTable(msg any) bool {
	switch msg.(type) {
	case actor.Terminated, AddRoutee, RemoveRoutee, AdjustPoolSize, routeesPublished, weightsPublished:
		return true
	}
	return false
}

func (a *routerActor) cancelPublication(ctx *actor.Context) {
	a.outdated = false
	ctx.CancelKey(publishDue{})
}

// publish builds a new routing table from the current routees. If senders are already routing by
// themselves, it replaces their table too.
func (a *routerActor) publish(ctx *actor.Context) {
	t := &table{routees: a.members.refs(), dispatch: a.dispatch(), toAll: a.cfg.broadcastIf, nested: a.cfg.nested}
	t.candidates = t.routees
	if a.cfg.preferLocal && slices.ContainsFunc(t.routees, actor.PID.IsLocal) {
		t.candidates = slices.DeleteFunc(a.members.refs(), isRemote)
	}
	if a.ref.hosts != nil {
		a.preferFit(ctx, t)
	}
	if a.ref.reporter != nil {
		t.members = slices.Clone(a.members.all())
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
	a.cancelPublication(ctx)
	for _, r := range a.retired {
		ctx.After(removalDelay, retireDue{r})
	}
	a.retired = nil
	a.ref.dispatcher.publish(t)
}

// dispatch returns the method by which messages are delivered to the current routees.
func (a *routerActor) dispatch() dispatch {
	pullsWork := a.members.len() > 0 && !slices.ContainsFunc(a.members.all(), func(m routee) bool { return !m.child })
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
