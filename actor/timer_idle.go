package actor

import (
	"time"

	"github.com/troupe-go/troupe/internal/actors/handle"
)

// ReceiveTimeout is received when an actor has received no message for the time given to
// [Context.SetReceiveTimeout].
type ReceiveTimeout struct {
	// After is the time given to SetReceiveTimeout.
	After time.Duration
}

// Background is implemented by messages that don't count as activity: they don't delay a
// [ReceiveTimeout].
type Background interface{ BackgroundMessage() }

// SetReceiveTimeout makes the actor receive a [ReceiveTimeout] each time that d has
// passed since it last handled a message that isn't [Background]. The time starts now. A
// restart turns the timeout off, and so does a d of zero or less; then a ReceiveTimeout
// that is already in the mailbox or the stash isn't received any more.
func (c *Context) SetReceiveTimeout(d time.Duration) {
	c.onTurn()
	c.cell.setIdle(d)
}

// idle implements an actor's receive timeout. To keep messages cheap, its timer isn't reset for
// each message. If the timer fires too early, it is set again for the remaining time.
type idle struct {
	after   time.Duration
	call    Timer
	current *idleTick
}

// idleTick is the mailbox entry that the receive timeout's timer sends. Each call of
// SetReceiveTimeout creates a new one, so ticks from earlier calls can be ignored. It passes
// through the mailbox so that messages that arrived earlier count as activity.
type idleTick struct {
	last time.Time // when the actor last handled a message that counts as activity
	// stashed is set if the actor's stash may contain a ReceiveTimeout that this timer has
	// produced.
	stashed bool
}

func (c *cell) setIdle(d time.Duration) {
	i := &c.extras().idle
	i.cancel(c)
	if c.sys.observer != nil {
		c.sys.act(activity{Kind: handle.ActivityReceiveTimeout, Actor: PID{p: &c.process}, After: max(d, 0)})
	}
	if d <= 0 {
		return
	}
	i.after, i.current = d, &idleTick{last: c.sys.clock.Now()}
	i.arm(c, d)
}

func (i *idle) arm(c *cell, d time.Duration) {
	tick := i.current
	i.call = c.sys.clock.AfterFunc(d, func() {
		c.deliverSelf(envelope{msg: tick, from: &c.process})
	})
}

// tick is called when t is taken from the mailbox. It returns a [ReceiveTimeout] if the actor has
// been idle for long enough, and false if the actor was active or the timeout was changed.
func (t *idleTick) tick(c *cell) (envelope, bool) {
	i := &c.x.idle
	if i.current != t {
		return envelope{}, false
	}
	if rest := i.after - c.sys.clock.Now().Sub(t.last); rest > 0 {
		i.arm(c, rest)
		return envelope{}, false
	}
	i.arm(c, i.after)
	c.x.origin = t
	return envelope{msg: ReceiveTimeout{After: i.after}, from: &c.process}, true
}

func (t *idleTick) restore(c *cell) bool {
	t.stashed = true
	return c.x.idle.current == t
}

func (t *idleTick) consume(c *cell) bool { return c.x.idle.current == t }

// touch restarts the idle period after the actor has handled msg, unless msg is [Background].
func (i *idle) touch(c *cell, msg any) {
	if _, background := msg.(Background); !background {
		i.current.last = c.sys.clock.Now()
	}
}

func (i *idle) cancel(c *cell) {
	if t := i.current; t != nil && t.stashed {
		c.purgeStash(func(o origin) bool { return o == t })
	}
	if i.call != nil {
		i.call.Stop()
	}
	*i = idle{}
}
