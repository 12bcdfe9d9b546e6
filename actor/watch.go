package actor

import (
	"reflect"
	"slices"
	"sync/atomic"
)

// Terminated tells a watcher that Ref, which it watched, has stopped, or that its node is
// permanently gone. It arrives exactly once for every watched incarnation, after all
// messages that the actor had sent before.
type Terminated struct {
	Ref PID
	// Cause is the failure after which the watcher, as the actor's parent, stopped it. It
	// is nil in all other cases.
	Cause error
}

// PoisonPill stops the actor that receives it. It is handled after all messages that were
// in the mailbox before it and before all that arrive later, whatever the priorities of
// the actor's [Mailbox]. A full mailbox accepts it. To an actor that has stopped it does
// nothing, and is no dead letter; nor is a [Kill].
type PoisonPill struct{}

// Kill makes the actor that receives it fail with [ErrKilled], at the point where a
// [PoisonPill] would stop it. By default this failure stops the actor; its [Supervise]
// can decide otherwise.
type Kill struct{}

// watching is what a watcher stores about a watched actor. It never changes.
type watching struct {
	message any  // what to deliver instead of Terminated; nil: Terminated
	noted   bool // the terminatedNote is in the mailbox
}

// plainWatch is the watching of all actors that are watched without a message of the
// watcher's own.
var plainWatch = &watching{}

// parentWatch says whether an actor's parent watches it. Parents watch many children, so this
// takes less memory than an entry on either side, and wakes no child. Apart from the state it
// has the parent's incarnation, because a restart ends the watches of the former one.
type parentWatch struct{ word atomic.Uint32 }

// The states. The child leaves the first two when it stops; the others belong to the
// parent's turn.
const (
	unwatched = iota
	watched
	announced // it has stopped, and its signalTerminated is on its way to the parent
	unwanted  // the same, but the parent has ended the watch since
	gone      // it has stopped, and no signal is on its way
	watchBits = 3
	watchMask = 1<<watchBits - 1
)

// watch notes that the parent watches. It returns false if the parent has to send itself
// the signalTerminated, because the child stopped before.
func (m *parentWatch) watch(incarnation uint32) bool {
	for {
		now, next := m.word.Load(), uint32(watched)
		if now&watchMask > watched {
			next = announced
		}
		if m.word.CompareAndSwap(now, incarnation<<watchBits|next) {
			return now&watchMask != gone
		}
	}
}

func (m *parentWatch) unwatch() {
	if now := m.word.Load(); now&watchMask == watched && m.word.CompareAndSwap(now, unwatched) {
		return
	}
	if m.word.Load()&watchMask == announced {
		m.word.Store(unwanted)
	}
}

// isWatched reports whether the parent watches and hasn't got the signalTerminated yet.
func (m *parentWatch) isWatched() bool {
	now := m.word.Load() & watchMask
	return now == watched || now == announced
}

// by is isWatched for one incarnation of the parent.
func (m *parentWatch) by(incarnation uint32) bool {
	return m.isWatched() && m.word.Load()>>watchBits == incarnation<<watchBits>>watchBits
}

// end notes that the child has stopped, and reports whether it has to tell the parent.
func (m *parentWatch) end() bool {
	for {
		now, next := m.word.Load(), uint32(gone)
		if now&watchMask == watched {
			next = now&^watchMask | announced
		}
		if m.word.CompareAndSwap(now, next) {
			return next != gone
		}
	}
}

// told notes that the signalTerminated has arrived, and reports whether the parent's
// incarnation still waits for it.
func (m *parentWatch) told(incarnation uint32) bool {
	waits := m.by(incarnation)
	m.word.Store(gone)
	return waits
}

// childAt returns the child of c behind p, or nil.
func (c *cell) childAt(p *process) *cell {
	if child, ok := p.t.(*cell); ok && child.parent == c {
		return child
	}
	return nil
}

// watcher is an actor that watches a cell, and the ref to the cell that it used.
type watcher struct{ who, as *process }

// terminatedNote stands for a Terminated in the watcher's mailbox, behind everything that
// the watched actor had sent.
type terminatedNote struct {
	p         *process
	entry     *watching
	unwatched bool // by the handler of the Terminated, which may still stash it
}

// restore implements origin. The watch goes on while its Terminated is in the stash.
func (n *terminatedNote) restore(c *cell) bool {
	if !n.unwatched && c.watchOf(n.p) == nil {
		c.keepWatch(n.p, n.entry)
	}
	return c.x.watching[n.p] == n.entry
}

// consume implements origin: it ends the watch.
func (n *terminatedNote) consume(c *cell) bool {
	if c.x.watching[n.p] != n.entry {
		return false
	}
	delete(c.x.watching, n.p)
	return true
}

func (c *cell) watch(p *process, message any) {
	if p == nil || p == &c.process {
		return
	}
	if w := c.watchOf(p); w != nil {
		if !reflect.DeepEqual(w.message, message) {
			c.ctx.Fail(&WatchConflictError{Ref: PID{p: p}})
		}
		return
	}
	c.sys.act(Activity{Kind: ActivityWatched, Actor: PID{p: &c.process}, Other: PID{p: p}, Message: message})
	child := c.childAt(p)
	switch {
	case message != nil:
		c.keepWatch(p, &watching{message: message})
	case child == nil:
		c.keepWatch(p, plainWatch)
	}
	if child == nil {
		p.t.signal(signal{kind: signalWatch, from: &c.process, as: p})
	} else if !child.parentWatch.watch(c.incarnation) {
		c.signal(signal{kind: signalTerminated, from: p})
	}
}

// watches returns how many actors the cell watches.
func (c *cell) watches() (n int) {
	if c.x != nil {
		n = len(c.x.watching)
	}
	for _, child := range c.children().all() {
		if child.parentWatch.by(c.incarnation) && (c.x == nil || c.x.watching[&child.process] == nil) {
			n++
		}
	}
	return n
}

// watchOf returns what the cell knows about its watch of p, or nil if it doesn't watch p.
func (c *cell) watchOf(p *process) *watching {
	if c.x != nil && c.x.watching[p] != nil {
		return c.x.watching[p]
	}
	if child := c.childAt(p); child != nil && child.parentWatch.by(c.incarnation) {
		return plainWatch
	}
	return nil
}

func (c *cell) keepWatch(p *process, w *watching) {
	x := c.extras()
	if x.watching == nil {
		x.watching = map[*process]*watching{}
	}
	x.watching[p] = w
}

// unwatch stops watching p, even if its Terminated is already in the mailbox.
func (c *cell) unwatch(p *process) {
	if c.x != nil {
		if n, ok := c.x.origin.(*terminatedNote); ok && n.p == p {
			n.unwatched = true
		}
	}
	if p == nil || c.watchOf(p) == nil {
		return
	}
	if c.x != nil {
		if w := c.x.watching[p]; w != nil && w.noted {
			c.purgeStash(func(o origin) bool { n, ok := o.(*terminatedNote); return ok && n.entry == w })
		}
		delete(c.x.watching, p)
	}
	c.sys.act(Activity{Kind: ActivityUnwatched, Actor: PID{p: &c.process}, Other: PID{p: p}})
	if child := c.childAt(p); child != nil {
		child.parentWatch.unwatch()
		return
	}
	p.t.signal(signal{kind: signalUnwatch, from: &c.process, as: p})
}

// forgetChildren stops watching the children, which have all stopped or are about to.
func (c *cell) forgetChildren() {
	var forgotten []*process
	if c.x != nil {
		for p := range c.x.watching { //det:ok sorted below
			if c.childAt(p) != nil {
				delete(c.x.watching, p)
				forgotten = append(forgotten, p)
			}
		}
	}
	if c.sys.observer == nil {
		return
	}
	had := forgotten
	for _, child := range c.children().all() {
		if child.parentWatch.isWatched() && !slices.Contains(had, &child.process) {
			forgotten = append(forgotten, &child.process)
		}
	}
	slices.SortFunc(forgotten, compareProcesses)
	for _, p := range forgotten {
		c.sys.act(Activity{Kind: ActivityUnwatched, Actor: PID{p: &c.process}, Other: PID{p: p}})
	}
}

// unwatchAll ends the watches of a cell that ends. Its children have ended before it, so
// their watches need no end, unless an observer counts them.
func (c *cell) unwatchAll() {
	if c.x == nil {
		return
	}
	var watched []*process
	for p := range c.x.watching { //det:ok sorted below
		if c.sys.observer != nil || c.childAt(p) == nil {
			watched = append(watched, p)
		}
	}
	slices.SortFunc(watched, compareProcesses)
	for _, p := range watched {
		c.unwatch(p)
	}
	c.x.watching = nil
}

// watchedGone records that a watched actor has stopped.
func (c *cell) watchedGone(p *process) {
	w := c.watchOf(p)
	if child := c.childAt(p); child != nil && !child.parentWatch.told(c.incarnation) {
		return
	}
	if w != nil && !w.noted {
		noted := &watching{message: w.message, noted: true}
		c.keepWatch(p, noted)
		c.deliverSelf(envelope{msg: &terminatedNote{p: p, entry: noted}, from: p})
	}
}

// terminatedDue is called when a terminatedNote reaches the head of the mailbox. It
// returns the message for the actor, or false if the watch has ended since.
func (c *cell) terminatedDue(n *terminatedNote) (envelope, bool) {
	if !n.consume(c) {
		return envelope{}, false
	}
	c.x.origin = n
	if n.entry.message != nil {
		return envelope{msg: n.entry.message, from: n.p}, true
	}
	t := Terminated{Ref: PID{p: n.p}}
	if child := c.childAt(n.p); child != nil && child.history != nil {
		t.Cause = child.history.cause
	}
	return envelope{msg: t, from: n.p}, true
}

func (c *cell) addWatcher(w watcher) {
	if c.phase == stopped { // the watch came in the same batch as the stop
		w.who.t.signal(signal{kind: signalTerminated, from: w.as})
		return
	}
	c.extras().watchers.add(w)
}

func (c *cell) removeWatcher(w watcher) {
	if c.x != nil {
		c.x.watchers.remove(w)
	}
}

func (c *cell) tellWatchers() {
	if c.parentWatch.end() {
		c.parent.signalFrom(signal{kind: signalTerminated, from: &c.process}, c.worker)
	}
	if c.x == nil {
		return
	}
	for _, w := range c.x.watchers.take() {
		w.who.t.signal(signal{kind: signalTerminated, from: w.as})
	}
}
