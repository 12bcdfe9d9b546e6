package loadshed

import (
	"reflect"
	"time"
)

// kind tells the classes of a group apart, together with their timeouts.
type kind struct {
	request  reflect.Type // nil in a class that requests have named
	readOnly bool
	starts   bool
}

func kindOf(a *Ask) kind {
	k := kind{readOnly: a.ReadOnly, starts: a.Starts}
	if a.Class == "" {
		k.request = reflect.TypeOf(a.Request)
	}
	return k
}

func (k kind) isDeclared() bool { return k.request == nil || k.readOnly }

// class is the asks of a group that have the same kind and about the same timeout. A class turns the starts and answers of its
// asks into samples for its limiter. The gate's lock guards the class.
type class struct {
	gate  *Gate
	group *group
	kind
	limiter

	open     tickets
	places   [places]int // of the open asks
	sample   sample
	stepped  time.Time // the start of the sample
	used     time.Time // when an ask last came
	progress time.Time // of the last answer
	served   time.Time // when its queue has last done useful work, or drained
	passed   time.Time // the latest start of a slow ask that has been answered
	bypass   *bypass   // nil unless a queue stands, and in a declared class
	tenants  tenants
	tally    tally
}

func (c *class) takes(k kind, timeout time.Duration) bool {
	return c.kind == k && timeout >= c.timeout-c.timeout/3 && timeout-c.timeout <= c.timeout/2
}

// quickLimit is the longest latency of a quick ask, and the shortest length of a step.
func (c *class) quickLimit() time.Duration { return c.timeout / 20 }

// admit reports whether an ask is admitted, and then observes the ask.
func (c *class) admit(now time.Time, a *Ask) bool {
	c.used = now
	c.advance(now)
	var f features
	predicted := mayQueue
	if b := c.predictor(); b != nil {
		f = featuresOf(a.Actor, a.Request)
		predicted = b.predict(now, &f)
	}
	bypasses := predicted != mayQueue
	competes := a.Tenant.Counts && !bypasses && c.hasQueue()
	spared := competes && c.spares(now, a.Tenant.Name)
	withinLimit := float64(c.open.n) < c.limit || spared && c.isLimited()
	if !bypasses && c.isLimited() && (!withinLimit || a.Deadline.Sub(now) < min(c.latency, c.timeout/2)) {
		c.sample.refused++
		c.tally.refuse(now, a.Actor, c.place())
		return false
	}
	if competes {
		c.tenants.admit()
		c.group.tenants.admit()
	}
	if !bypasses {
		c.tally.admit(now)
	}
	if t := c.gate.newTicket(); t != nil {
		t.slot, t.class, t.began, t.expires, t.features = a.Slot, c, now, a.Deadline, f
		t.withinLimit, t.prediction = withinLimit, predicted
		t.delayed = a.Timeout-a.Deadline.Sub(now) >= c.timeout/6
		if a.Starts {
			t.place = InRecovery
		}
		c.open.push(t)
		c.places[t.place]++
		a.Slot.ticket.Store(t)
	}
	return true
}

// spares counts an ask, and reports whether its tenant is within its share. A light tenant may have a class to itself, and still
// share the queue with the heavy tenant of another class. So the group's shares apply where the class's own shares spare nobody.
func (c *class) spares(now time.Time, tenant string) bool {
	inClass := c.tenants.offer(now, tenant)
	inGroup := c.group.tenants.offer(now, tenant)
	return inClass || inGroup && !c.tenants.sparesAny && c.latency < c.timeout*2/3
}

func (c *class) answer(now time.Time, t *ticket, failed bool) {
	c.markSlow(now)
	s, latency := &c.sample, now.Sub(t.began)
	switch {
	case failed && t.slow && t.expires.Sub(now) < c.quickLimit(): // the work was cancelled at the deadline
		s.skipped++
	case t.slow:
		s.answers.add(latency)
		if t.withinLimit {
			s.admitted.add(latency)
		}
		if now.After(t.expires) {
			s.late++
		}
		if t.began.After(c.passed) {
			c.passed = t.began
		}
		c.progress = now
	default:
		s.quick++
		if !failed {
			c.succeedQuickly(now, t)
		}
		c.progress = now
	}
	c.close(t)
	c.advance(now)
}

func (c *class) succeedQuickly(now time.Time, t *ticket) {
	if b := c.predictor(); b != nil {
		b.learnQuick(now, &t.features)
	}
	if t.prediction == quickOperation || t.place.isStore() { // a store may serve its queue in random order
		return
	}
	c.sample.bystanders++
	if t.prediction == mayQueue {
		c.sample.exposed++
	}
	if running := c.running(); running != nil {
		running.sample.bystanders++
	}
}

// running returns the class that the asks of c would have if they didn't start their actors, or nil. The quick answers of c count for
// the majority of that class too, because an overloaded actor runs, while most of its bystanders may have to start.
func (c *class) running() *class {
	if !c.starts {
		return nil
	}
	return c.group.find(kind{request: c.request, readOnly: c.readOnly}, c.timeout)
}

// predictor returns the bypass that identifies the quick operations of the class, or nil.
func (c *class) predictor() *bypass {
	if running := c.running(); running != nil && c.bypass == nil {
		return running.bypass
	}
	return c.bypass
}

func (c *class) close(t *ticket) {
	c.open.remove(t)
	c.places[t.place]--
	c.gate.freeTicket(t)
}

// markSlow counts the asks that have been open for too long to be quick.
func (c *class) markSlow(now time.Time) {
	for t := c.open.young; t != nil && now.Sub(t.began) >= c.quickLimit(); t = t.newer {
		t.slow, c.open.young = true, t.newer
		c.sample.begun++
		if t.delayed {
			c.sample.delayed++
		}
		if b := c.predictor(); b != nil {
			b.learnSlow(now.Add(c.timeout), &t.features)
		}
		c.gate.watch(now.Add(c.timeout))
	}
}

// forgetSkipped closes the expired asks that seem to wait in no queue. An expired ask in a queue still takes its turn, and
// so stays open.
func (c *class) forgetSkipped(now time.Time) {
	silent := now.Sub(c.progress) > 2*c.timeout && !c.sample.shared
	for t := c.open.oldest; t != nil && now.After(t.expires); t = c.open.oldest {
		overtaken := c.passed.Sub(t.began) > c.timeout/2 && !t.place.isStore()
		abandoned := silent && (t.place == InActor || c.isLimited()) // other work may only have stalled
		if !overtaken && !abandoned && now.Sub(t.began) < 20*c.timeout {
			return
		}
		c.sample.skipped++
		c.close(t)
	}
}

// advance gives the limiter a sample, if a step is over. A step with few answers lasts longer.
func (c *class) advance(now time.Time) {
	c.markSlow(now)
	s := &c.sample
	s.length, s.oldest = now.Sub(c.stepped), c.open.age(now)
	sparse := !c.isLimited() && s.answers.n < minAnswers && s.oldest >= c.quickLimit()
	if s.length <= c.quickLimit() || sparse && s.length < c.timeout {
		return
	}
	s.shared = c.group.servesQueue(now, c)
	c.forgetSkipped(now)
	s.open, s.oldest, s.newest = c.open.n, c.open.age(now), c.passed
	s.inStore = c.place().isStore()
	if c.hasQueue() && (s.answers.n > s.late || s.answers.n > s.admitted.n || !c.isLimited() && s.answers.n > 0) {
		c.served = now
	}
	c.step(now, *s)
	c.sample, c.stepped = sample{}, now
	switch {
	case !c.hasQueue():
		c.bypass = nil
	case c.bypass == nil && !c.isDeclared():
		c.bypass = &bypass{}
	}
	if c.isLimited() {
		c.gate.watch(now.Add(c.timeout))
	}
}

func (c *class) isUnused(now time.Time) bool { return now.Sub(c.used) > 2*c.timeout }

func (c *class) hasQueue() bool { return c.isLimited() || c.detector.steps > 0 }

// place returns where most open asks wait.
func (c *class) place() (most Place) {
	for p, n := range c.places {
		if n > c.places[most] {
			most = Place(p)
		}
	}
	return most
}
