package crashloop

import (
	"time"

	"github.com/troupe-go/troupe/actor"
)

// waitBudget is the total time that a stream may spend waiting for its attempts to be announced
// after a single crash. The limit keeps an ordinary recovery fast on a slow network. In exchange, a
// harmful item deep in a backlog may crash one more host before it is detected.
const waitBudget = 100 * time.Millisecond

// Gate protects against crash loops in a stream whose items are handled one at a time. It announces
// all waiting items to the other members at once, so that the stream doesn't need a round trip for
// each. A Gate isn't safe for concurrent use.
type Gate struct {
	guard *Guard
	next  func() (b Batch, repeated bool)
	wake  func()

	// fault is when a member last became suspected or was found to have crashed, as known when the
	// previous batch of work items was checked.
	fault time.Time
	// waited is the total time, since a member last failed, that work items have waited while this
	// node told the other members that it was about to handle them.
	waited time.Duration

	// attempt represents the notice to the other members that this node is handling the current
	// batch, which lets them blame the batch if the node crashes. It is nil if no notice was sent.
	attempt *Attempt
	// allowed is how many more work items may be handled before the gate checks again whether any
	// is suspected of crashing a node.
	allowed int
	// announcing is set while the current batch of work items waits until the other members have
	// been told that this node is about to handle it.
	announcing bool
	delay      *Delay
	// timer calls wake when a work item that is suspected of crashing a node may be tried again.
	timer actor.Timer
}

// NewGate returns a [Gate] for one stream of work items. next describes the waiting items, and
// reports whether they may have been attempted before. wake is called on any goroutine when
// [Gate.Pass] should be tried again, and must not block.
func (g *Guard) NewGate(next func() (b Batch, repeated bool), wake func()) Gate {
	return Gate{guard: g, next: next, wake: wake}
}

// Pass reports whether the next work item may be handled now. It returns false while the item is
// delayed as a possible cause of a crash, or while the other members are being told that this node
// is about to handle it. After handling an item, the caller must call [Gate.Done].
func (g *Gate) Pass() bool { return !g.guard.Active() || g.checkBatch() }

func (g *Gate) checkBatch() bool {
	// Check the item again once it has been announced. A broker or a producer can reassign work
	// before this node has noticed the former owner's crash, so the item may have been blamed for
	// that crash only during the announcement.
	if g.announcing && g.attempt.Announced().IsOpen() {
		g.announcing = false
		g.waited += g.guard.sys.Clock().Now().Sub(g.attempt.at)
		if g.guard.Check(g.attempt.begun.Item) != nil {
			g.Reset()
		}
	}
	if g.allowed > 0 {
		return !g.announcing
	}
	g.Reset()
	if fault := g.guard.LastFault(); !fault.Equal(g.fault) {
		g.fault, g.waited = fault, 0
	}
	batch, repeated := g.next()
	g.allowed, g.attempt, g.delay = g.guard.Allow(batch, repeated && (g.waited < waitBudget || g.guard.SeveralCrashes()))
	switch {
	case g.delay != nil:
		clock := g.guard.sys.Clock()
		g.timer = clock.AfterFunc(max(g.delay.Until.Sub(clock.Now()), time.Millisecond), g.wake)
		return false
	case g.attempt != nil:
		g.announcing = true
		g.attempt.Announced().Notify(g.wake)
	}
	return !g.announcing
}

// Done records that an item has been handled without crashing the node.
func (g *Gate) Done() {
	if g.allowed > 1 {
		g.allowed--
	} else if g.allowed == 1 {
		g.Reset()
	}
}

// RenewBudget allows the gate to spend another waitBudget on telling the other members which work
// items this node is about to handle. Call it on reaching the items that a crashed host may have
// attempted, because one of them may have caused the crash.
func (g *Gate) RenewBudget() { g.waited = 0 }

// Delay returns why the next item is delayed, or nil.
func (g *Gate) Delay() *Delay { return g.delay }

// Reset records that this node has stopped handling the current batch of work items, and forgets
// the items that were waiting. Call it when the stream of items ends or starts over.
func (g *Gate) Reset() {
	g.attempt.End()
	if g.timer != nil {
		g.timer.Stop()
	}
	g.attempt, g.allowed, g.announcing, g.delay, g.timer = nil, 0, false, nil, nil
}
