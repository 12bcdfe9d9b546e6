package outlet

import (
	"errors"
	"sync"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/lifecycle"
	"github.com/troupe-go/troupe/internal/warm"
	"github.com/troupe-go/troupe/internal/wire"
)

// Outlet copies the state of one incarnation of an entity, and holds back its answers until then. It
// implements lifecycle.Outlet.
type Outlet struct {
	group *Group
	pid   actor.PID
	// These are the methods captureOnTurn and putCurrent, which would otherwise be allocated for each copy.
	capture func(lifecycle.Hosted[actor.PID])
	current func() error
	source  source // only for the entity's turn

	mu sync.Mutex
	// copies counts the states that were put, and settled those that are safe or have failed.
	copies, settled uint64
	safe            uint64      // the number of the latest copy that is safe
	dirty           bool        // whether the state may have changed since the latest copy
	messages        int         // how many messages the entity has handled since then
	overdue         bool        // whether it must be copied although no answer waits
	timer           actor.Timer // makes it overdue; nil unless it is running
	visiting        bool        // whether the entity has been asked for its state
	hurries         bool        // see SetHurries
	ended           bool
	err             error // why no further answer can become safe, or nil
	answers         []heldAnswer
	sending         bool // whether a goroutine is sending the first answers, or waits to do so
}

// heldAnswer is an answer that waits for a copy.
type heldAnswer struct {
	lifecycle.Answer[actor.PID]
	then func(error) // if set, it is called instead of sending an answer
	copy uint64      // the number of that copy
	size int         // bytes that are counted against the memory limit
	err  error       // set if the copy has failed
}

var errEntityFailed = errors.New("the entity has failed")

// Attach gives the entity of turn an outlet. variable holds its state. Call it before the entity's PreStart.
func (g *Group) Attach(turn lifecycle.Hosted[actor.PID], pid actor.PID, variable warm.State, k Keeper) *Outlet {
	o := &Outlet{group: g, pid: pid, source: source{variable: variable, keeper: k}, hurries: true}
	o.capture, o.current = o.captureOnTurn, o.putCurrent
	turn.SetOutlet(o)
	o.Touch() // its first answer also waits for earlier changes, such as the removal of its predecessor's state
	return o
}

// Touch implements lifecycle.Outlet.
func (o *Outlet) Touch() { o.touch(false) }

func (o *Outlet) touch(isMessage bool) {
	if o.HasPassivated() {
		o.watchChanges(isMessage)
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.dirty = true
	if isMessage {
		o.messages++
	}
	if o.timer == nil {
		o.timer = o.group.sys.Clock().AfterFunc(o.group.Every, o.intervalOver)
	}
}

// TouchFor implements lifecycle.Outlet. If msg contains a delivery, the entity may confirm it although
// another actor is its consumer.
func (o *Outlet) TouchFor(msg any) {
	o.touch(true)
	if a := o.group.attempts.First(msg); a != nil {
		a.AwaitCopy(o)
	}
}

func (o *Outlet) intervalOver() {
	o.mu.Lock()
	o.timer, o.overdue = nil, o.dirty
	o.unlockAndContinue()
}

// Hurry implements lifecycle.Outlet.
func (o *Outlet) Hurry() {
	if !o.group.AnswerEarly {
		o.mu.Lock()
		o.overdue = o.overdue || o.hurries && o.dirty && o.err == nil
		o.unlockAndContinue()
	}
}

// SetHurries specifies whether Hurry has any effect. It shouldn't while each copy is a save, or an entity that
// tells something at each tick would be saved continuously.
func (o *Outlet) SetHurries(hurries bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.hurries = hurries
}

// Hold implements lifecycle.Outlet.
func (o *Outlet) Hold(a lifecycle.Answer[actor.PID]) bool {
	g := o.group
	if g.AnswerEarly {
		return false
	}
	if a.MayLeave {
		if o.isSafe() { // saves the clone
			return false
		}
		a.Msg, a.MayLeave = g.detached(a.Msg), false
	}
	return o.hold(heldAnswer{Answer: a, size: int(g.account.SizeOf(a.Msg))})
}

// HoldCall implements lifecycle.Outlet.
func (o *Outlet) HoldCall(then func(error)) bool {
	return !o.group.AnswerEarly && o.WhenSafe(then)
}

// callBytes is roughly the memory of a waiting call, without the values that its function refers to.
const callBytes = 256

// WhenSafe implements lifecycle.Outlet.
func (o *Outlet) WhenSafe(then func(error)) bool {
	return o.hold(heldAnswer{then: then, size: callBytes})
}

// NeededCopy implements lifecycle.Outlet.
func (o *Outlet) NeededCopy() uint64 {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.dirty {
		return o.copies + 1
	}
	return o.copies
}

// IsCopied implements lifecycle.Outlet.
func (o *Outlet) IsCopied(number uint64) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return number <= o.safe
}

// CountSkipped implements lifecycle.Outlet.
func (o *Outlet) CountSkipped() { o.group.skipped.Add(1) }

// isSafe reports whether an answer can leave at once.
func (o *Outlet) isSafe() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.isSafeLocked()
}

func (o *Outlet) isSafeLocked() bool {
	return !o.dirty && o.settled == o.copies && len(o.answers) == 0 && !o.sending && o.err == nil
}

func (o *Outlet) hold(held heldAnswer) bool {
	g := o.group
	o.mu.Lock()
	if o.isSafeLocked() {
		o.mu.Unlock()
		return false
	}
	held.copy, held.err = o.copies, o.err
	if o.dirty && o.err == nil {
		held.copy++
	}
	o.answers = append(o.answers, held)
	g.Count(held.size)
	o.unlockAndContinue()
	return true
}

// unlockAndContinue asks the entity for its state if a copy is needed and none is on its way, and sends the
// answers that are settled.
func (o *Outlet) unlockAndContinue() {
	isNeeded := o.overdue || o.awaitsNextCopy()
	visits := isNeeded && !o.ended && !o.visiting && o.settled == o.copies
	sends := !o.sending && o.hasSettledAnswer()
	o.visiting, o.sending = o.visiting || visits, o.sending || sends
	o.mu.Unlock()
	if visits {
		o.group.visitor.Visit(o.pid, o.capture)
	}
	if sends {
		o.sendSettled()
	}
}

// awaitsNextCopy reports whether an answer waits for a copy that hasn't been made.
func (o *Outlet) awaitsNextCopy() bool {
	return len(o.answers) > 0 && o.answers[len(o.answers)-1].copy > o.copies
}

func (o *Outlet) hasSettledAnswer() bool { return len(o.answers) > 0 && o.answers[0].copy <= o.settled }

// sendSettled sends the settled answers in their order. If a receiver has no capacity, it continues later,
// because the calling goroutine serves other entities too.
func (o *Outlet) sendSettled() {
	g := o.group
	o.mu.Lock()
	for o.hasSettledAnswer() {
		a := o.answers[0]
		o.mu.Unlock()
		if a.then != nil {
			a.then(a.err)
		} else if retry := g.visitor.Release(a.Answer, a.err); retry != nil {
			retry(func() { g.sys.Clock().AfterFunc(0, o.sendSettled) })
			return
		}
		g.Count(-a.size)
		o.mu.Lock()
		o.answers[0] = heldAnswer{}
		if len(o.answers) == 1 {
			o.answers = o.answers[:0] // an entity with one caller keeps using this place
		} else {
			o.answers = o.answers[1:]
		}
	}
	o.sending = false
	o.mu.Unlock()
}

// copied is called when the copy with the given number is safe, or has failed with err.
func (o *Outlet) copied(number uint64, err error) {
	o.mu.Lock()
	if err != nil {
		err = o.group.notSafe(err)
		for i := range o.answers {
			if a := &o.answers[i]; a.copy > o.settled && a.copy <= number {
				a.err = err
			}
		}
		o.dirty = true // later answers reveal the same change
		if o.ended {
			o.failLocked(err)
		}
	} else {
		o.safe = max(o.safe, number)
	}
	o.settled = max(o.settled, number)
	o.unlockAndContinue()
}

// Fail implements lifecycle.Outlet.
func (o *Outlet) Fail() { o.fail(errEntityFailed) }

// Abort fails the answers that wait for a later copy, and then the entity. It may be called from any goroutine.
func (o *Outlet) Abort(cause error) {
	o.fail(cause)
	o.group.visitor.Visit(o.pid, func(turn lifecycle.Hosted[actor.PID]) {
		if turn.IsIntact() {
			turn.Protect(func() error { return o.group.notSafe(cause) })
		}
	})
}

// blameLastRequest makes cause the answer to the entity's last request, if no other can have led to a state that
// its keeper refuses. That request then certainly had no effect, and repeating it wouldn't help.
func (o *Outlet) blameLastRequest(cause error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	last := len(o.answers) - 1
	isAlone := o.awaitsNextCopy() && (last == 0 || o.answers[last-1].copy <= o.copies)
	if o.messages == 1 && isAlone && o.answers[last].then == nil {
		a := &o.answers[last]
		_, carried := wire.Split(a.Msg)
		a.Msg, a.copy = carried.On(actor.Failure{Err: cause}), o.copies
	}
}

// fail fails the answers that wait for a copy that hasn't been made, and all later ones.
func (o *Outlet) fail(cause error) {
	o.mu.Lock()
	o.failLocked(o.group.notSafe(cause))
	o.unlockAndContinue()
}

func (o *Outlet) failLocked(err error) {
	if o.err == nil {
		o.err = err
	}
	for i := range o.answers {
		if a := &o.answers[i]; a.copy > o.copies {
			a.copy, a.err = o.copies, o.err
		}
	}
}
