package actor

import (
	"slices"

	"github.com/troupe-go/troupe/internal/base/concurrent"
	"github.com/troupe-go/troupe/internal/messaging/asks"
)

// A persistent entity may be passivated to free memory, but recovery doesn't restore its
// Responders, its saved senders or its children, so pending answers would be lost. Such an entity
// therefore lists the asks that it may still have to answer. Other actors keep no list.

// noteOwed records that a recovered persistent entity, or one of its children, may answer ask after
// the current turn. Passivating the entity would lose that answer. For other actors, noteOwed does
// nothing.
func (c *cell) noteOwed(ask *process) {
	if c.x != nil && c.x.recovered {
		c.rareExtras().addOwed(ask)
	}
}

// addOwed adds ask to the asks that the entity may still have to answer. Before the slice grows,
// completed asks are removed, so its size depends only on the number of open asks.
func (x *rareExtras) addOwed(ask *process) {
	n := len(x.owed)
	if n > 0 && x.owed[n-1] == ask {
		return
	}
	if n == cap(x.owed) {
		x.owed = slices.DeleteFunc(x.owed, func(p *process) bool { return !isOwed(p) })
		x.owed = slices.Grow(x.owed, len(x.owed))
	}
	x.owed = append(x.owed, ask)
}

// releaseAnswered drops completed asks from the end of the list of owed asks. It runs after each
// handler, so that an idle entity doesn't keep their answers in memory.
func (x *extras) releaseAnswered() {
	if x.rare != nil {
		x.rare.trimOwed()
	}
}

// trimOwed removes completed asks from the end of x.owed. Afterwards the list is empty, or its last
// ask is still open.
func (x *rareExtras) trimOwed() {
	n := len(x.owed)
	for n > 0 && !isOwed(x.owed[n-1]) {
		n--
	}
	x.owed = slices.Delete(x.owed, n, len(x.owed))
	if n == 0 {
		x.owed = nil
	}
}

// isOwed reports whether p is an ask whose asker still waits for an answer from this node. p may be
// nil.
func isOwed(p *process) bool {
	a := askScopeOf(p)
	if a == nil || isAnswered(p) {
		return false
	}
	if r, local := p.t.(*reply); local && r.gate.won.Load() {
		return false
	}
	if cancelled := concurrent.Load(&a.askRecord.cancelled); cancelled != nil && cancelled.Err() != nil {
		return false
	}
	isElsewhere := a.askRecord.at.Load() != nil && a.askRecord.requestLocation() == asks.Queued
	return !isElsewhere && p.sys.clock.Now().Before(a.deadline)
}

func (t hostedTurn) OwesAnswer() bool {
	x := t.c.x
	if x == nil {
		return false
	}
	if x.rare != nil {
		x.rare.trimOwed()
		if len(x.rare.owed) > 0 {
			return true
		}
	}
	return slices.ContainsFunc(x.stash, func(env envelope) bool { return isOwed(env.from) })
}
