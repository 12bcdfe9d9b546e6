package crashloop

import (
	"time"

	"github.com/troupe-go/troupe/actor"
)

// Gate guards a stream whose items are handled one at a time. One announcement covers all items
// that are waiting, so the stream doesn't pay a round trip for each. A gate isn't safe for concurrent use.
type Gate struct {
	guard *Guard
	next  func() (b Batch, repeated bool)
	wake  func()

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
		if g.guard.Check(g.attempt.begun.Item) != nil {
			g.Reset()
		}
	}
	if g.admitted > 0 {
		return !g.announcing
	}
	g.Reset()
	g.admitted, g.attempt, g.delay = g.guard.Admit(g.next())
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

// Delay returns why the next item is delayed, or nil.
func (g *Gate) Delay() *Delay { return g.delay }

// Reset forgets the waiting items, because the stream ends or starts over.
func (g *Gate) Reset() {
	g.attempt.End()
	if g.timer != nil {
		g.timer.Stop()
	}
	*g = Gate{guard: g.guard, next: g.next, wake: g.wake}
}
