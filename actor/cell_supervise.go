package actor

import "fmt"

// childFailed calls Supervise.Decide for a failed child and carries out its decision. It
// does so even if the child has stopped itself in the meantime, so that the user learns
// why it ended.
func (c *cell) childFailed(p *process, err error) {
	child, ok := p.t.(*cell)
	if !ok || child.parent != c || c.phase == stopping || c.phase == stopped {
		return
	}
	s := child.spec.supervise
	if s.Decide == nil {
		c.supervise(child, s, err)
		return
	}
	verdict := Stop
	defer func() { // even if Decide ends the goroutine
		s.Decide = func(error) Directive { return verdict }
		c.supervise(child, s, err)
	}()
	d, broken := contained(func() (Directive, error) { return s.Decide(err), nil })
	if broken != nil {
		err = fmt.Errorf("%w; Supervise.Decide failed: %w", err, broken)
		return
	}
	if d > Escalate {
		err = fmt.Errorf("%w; Supervise.Decide returned %d, which is not a directive", err, d)
		return
	}
	verdict = d
}

// supervise decides what happens to a failed child, and carries it out.
func (c *cell) supervise(child *cell, s Supervise, err error) {
	directive, delay, h := decide(s, child.past(), c.sys.clock.Now(), err, c.sys.random)
	if directive == Stop || directive == Escalate {
		h.cause = err
	}
	child.history = &h
	c.sys.logDecision(child, err, directive, delay)
	switch directive {
	case Escalate:
		child.signal(signal{kind: signalStop})
		if c == c.sys.user || c == c.sys.system { // a guardian can't escalate any further
			c.sys.BeginStop(fmt.Sprintf("failure of %s was escalated: %v", child.path(), err))
			return
		}
		c.failed(fmt.Errorf("child %s: %w", child.label(), err))
	case Resume:
		child.signal(signal{kind: signalResume})
	case Stop:
		c.eachAffected(child, func(m *cell) { m.signal(signal{kind: signalStop}) })
	case Restart:
		restart := func() {
			c.eachAffected(child, func(m *cell) { m.signal(signal{kind: signalRestart, err: err}) })
		}
		if delay <= 0 {
			restart()
			return
		}
		c.sys.clock.AfterFunc(delay, restart)
	}
}

// eachAffected calls f for the failed child, or for all of its group if that is
// AllForOne.
func (c *cell) eachAffected(child *cell, f func(*cell)) {
	g := child.spec.group
	if g == nil || !g.supervise.allForOne() {
		f(child)
		return
	}
	for _, m := range c.children().all() {
		if m.spec.group == g {
			f(m)
		}
	}
}

// leaveFamily removes a stopped cell from its family. The parent gets a signal only if it
// has to act on that, because most actors end while their parent isn't waiting for it.
func (c *cell) leaveFamily() {
	if c.parent == nil {
		return
	}
	if c.parent.children().leave(c) || c.guards() {
		c.parent.signalFrom(signal{kind: signalChildGone, from: &c.process}, c.worker)
	}
}

// childGone continues the restart or stop that was waiting for the last child. The signal
// may belong to an earlier wait that is already over. In that case there may be children
// again, and childGone has to wait for them.
func (c *cell) childGone(p *process) {
	if g, ok := c.actor.(guardian); ok {
		g.childGone(p.t.(*cell))
	}
	if !c.children().empty() {
		return
	}
	switch c.phase {
	case restarting:
		c.start()
	case stopping:
		c.finishStop()
	}
}

// stopChildren tells all children to stop and returns how many there are. childGone runs
// when the last one has stopped.
func (c *cell) stopChildren() int {
	children := c.children().await()
	for _, child := range children {
		child.signalFrom(signal{kind: signalStop}, c.worker)
	}
	return len(children)
}
