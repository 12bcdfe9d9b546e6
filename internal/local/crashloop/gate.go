package crashloop

import (
	"time"

	"github.com/troupe-go/troupe/actor"
)

// waitBudget is how long a stream waits for announcements in all after a single crash. On a slow
// network, that keeps an ordinary recovery fast, and a bad item deep in a backlog costs one more host.
const waitBudget = 100 * time.Millisecond

// Gate guards a stream whose items are handled one at a time. One announcement covers all items
// that are waiting, so the stream doesn't pay a round trip for each. A gate isn't safe for concurrent use.
type Gate struct {
	guard *Guard
	next  func() (b Batch, repeated bool)
	wake  func()

	fault  time.Time     // the guard's last fault, as of the previous batch
	waited time.Duration // for announcements since that fault

	attempt    *Attempt // nil if the admitted items need no announcement
	admitted   int      // how many more items may pass without asking the guard
	announcing bool     // the admitted items wait for the announcement of attempt
	delay      *Delay
	timer      actor.Timer // calls wake at the end of the delay
}

// NewGate returns a gate. next describes the waiting items, and reports whether they may be repeated
// work. wake is called on any goroutine when [Gate.Pass] should be tried again, and must not block.
func (g *Guard) NewGate(next func() (b Batch, repeated bool), wake func()) Gate {
	return Gate{guard: g, next: next, wake: wake}
}

// Pass reports whether the next item may be handled now. If so, the caller calls [Gate.Done] afterwards.
func (g *Gate) Pass() bool { return !g.guard.Active() || g.admit() }

func (g *Gate) admit() bool {
	// A broker or a producer can pass work on before this node has noticed the crash of the former
	// owner. So the blame may have arrived only during the announcement.
	if g.announcing && g.attempt.Announced().IsOpen() {
		g.announcing = false
		g.waited += g.guard.sys.Clock().Now().Sub(g.attempt.at)
		if g.guard.Check(g.attempt.begun.Item) != nil {
			g.Reset()
		}
	}
	if g.admitted > 0 {
		return !g.announcing
	}
	g.Reset()
	if fault := g.guard.LastFault(); !fault.Equal(g.fault) {
		g.fault, g.waited = fault, 0
	}
	batch, repeated := g.next()
	g.admitted, g.attempt, g.delay = g.guard.Admit(batch, repeated && (g.waited < waitBudget || g.guard.SeveralCrashes()))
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

// Done reports that the node has survived an item.
func (g *Gate) Done() {
	if g.admitted > 1 {
		g.admitted--
	} else if g.admitted == 1 {
		g.Reset()
	}
}

// RenewBudget lets the stream wait for announcements again, because the repeated items begin only now.
func (g *Gate) RenewBudget() { g.waited = 0 }

// Delay returns why the next item is delayed, or nil.
func (g *Gate) Delay() *Delay { return g.delay }

// Reset forgets the waiting items, because the stream ends or starts over.
func (g *Gate) Reset() {
	g.attempt.End()
	if g.timer != nil {
		g.timer.Stop()
	}
	g.attempt, g.admitted, g.announcing, g.delay, g.timer = nil, 0, false, nil, nil
}
