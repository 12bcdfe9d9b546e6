package loadshed

import (
	"math"
	"time"
)

// detector tells an overloaded bottleneck from other causes of slow or missing answers. It is a pure value.
//
// A queue delays all asks alike, and keeps answering. So a queue stands while each step has answers, of which even the
// fastest is slow and the others aren't much slower. Long polls, and a dependency that doesn't answer, fail that test. A
// standing queue is overloaded if it gets more asks than it answers, and can't meet the deadlines any more. A limit
// would also refuse asks that don't need the queue, so the detector reports only a queue that gives most of the answers.
type detector struct {
	wasFast bool // the class has had a time without slow asks

	steps       int // for which the queue has stood
	first, last sample
	highest     time.Duration // of the steps' levels
	recent      [recentSteps]sample
	skipped     bool // an ask was passed over while the queue stood
	missing     int  // steps in a row in which a sixth of the answers were late
	majority    majority

	standing, missed balance // after the first step of the queue, and of the missed deadlines
}

// majority compares the answers of a queue with the answers of bystanders, with an exponential decay.
type majority struct{ queued, bystanders float64 }

func (m *majority) add(s sample) {
	m.queued = m.queued*majorityDecay + float64(s.answers.n)
	m.bystanders = m.bystanders*majorityDecay + float64(s.bystanders)
}

// isClear reports whether the queue leads by more than chance.
func (m majority) isClear() bool { return m.queued-m.bystanders > 2*math.Sqrt(m.bystanders) }

// balance compares the asks that have joined a queue with those that were answered.
type balance struct{ begun, answered int }

func (b *balance) add(s sample) { b.begun, b.answered = b.begun+s.begun, b.answered+s.answers.n }

// grows reports whether the surplus of asks is more than chance.
func (b balance) grows() bool {
	surplus := float64(b.begun - b.answered)
	return surplus > float64(b.answered)/20 && surplus > 4*math.Sqrt(float64(b.begun))
}

const (
	recentSteps   = 4    // over which rates are measured
	minAnswers    = 4    // that make a step meaningful
	learningSteps = 2    // in which a class hasn't yet identified its quick operations
	majorityDecay = 0.95 // for each step
)

// shrinks reports whether the surplus of answers is more than chance.
func (b balance) shrinks() bool { return balance{b.answered, b.begun}.grows() }

// bottleneck is what a detector has measured of an overloaded queue.
type bottleneck struct {
	rate  float64       // answers a second
	usual time.Duration // the mean latency when the queue began to stand
}

// level returns how long every ask of the step has waited. The pool of a database may serve in random order, which spreads
// the waits evenly from zero on. So there the level is their upper end.
func (s sample) level() time.Duration {
	if s.inStore {
		return 2 * s.answers.mean()
	}
	return s.answers.least
}

// step takes a sample of asks with the given timeout, and reports whether they overload a bottleneck.
func (d *detector) step(timeout time.Duration, s sample) (_ bottleneck, overloaded bool) {
	if s.answers.n == 0 {
		if s.oldest < timeout/20 {
			*d = detector{wasFast: d.wasFast || s.quick > 0}
		}
		return bottleneck{}, false
	}
	level := s.level()
	stands := level >= timeout/6 && s.answers.mean()-level <= timeout/4
	if !stands || !s.inStore && level < d.highest-max(timeout/6, d.highest/4) {
		*d = detector{wasFast: d.wasFast || s.answers.mean() < timeout/6 && s.oldest < timeout/2}
	}
	if !stands {
		return bottleneck{}, false
	}
	d.add(timeout, s)
	if d.steps <= recentSteps { // the first step may include a pause
		return bottleneck{}, false
	}
	var sum sample
	for _, r := range d.recent {
		sum.length, sum.begun, sum.delayed = sum.length+r.length, sum.begun+r.begun, sum.delayed+r.delayed
		sum.answers.merge(r.answers)
	}
	found := bottleneck{rate: float64(sum.answers.n) / sum.length.Seconds(), usual: d.first.answers.mean()}
	return found, d.majority.isClear() && sum.answers.n >= recentSteps*minAnswers && d.isOverloaded(timeout, sum, found.rate)
}

func (d *detector) add(timeout time.Duration, s sample) {
	if d.steps == 0 {
		d.first = s
	} else {
		d.standing.add(s)
	}
	if d.missing > 0 {
		d.missed.add(s)
	}
	d.recent[d.steps%recentSteps], d.last, d.highest = s, s, max(d.highest, s.level())
	d.steps++
	if d.steps > learningSteps {
		d.majority.add(s)
	}
	d.skipped = d.skipped || s.skipped > 0
	d.missing++
	if s.late*6 < s.answers.n && (s.skipped*6 < s.answers.n || s.level() < timeout*2/3) {
		d.missing, d.missed = 0, balance{}
	}
}

// isOverloaded judges a standing queue by the sum of its recent steps.
func (d *detector) isOverloaded(timeout time.Duration, sum sample, rate float64) bool {
	rise := d.last.level() - d.first.level()
	grows := sum.begun*10 > sum.answers.n*11
	lasts := d.last.newest.Sub(d.first.newest) >= timeout/12 // the asks of a burst all begin at about the same time
	tooLong := !d.skipped && float64(d.last.open) > rate*timeout.Seconds()
	switch {
	case tooLong && lasts && grows && d.standing.grows() && rise >= max(timeout/8, d.first.level()/2):
		return true // the first deadlines are about to be missed
	case d.missing < recentSteps:
		return false
	case rise < -timeout/20: // the queue drains, which takes long if new asks keep joining it in vain
		return tooLong && d.last.level() > timeout && d.standing.shrinks()
	}
	// If all actors are busy, the queue grows in their mailboxes.
	return (grows && d.missed.grows() && d.last.level() >= timeout*2/3 || sum.delayed*4 > sum.begun) && (rise >= timeout/8 || d.wasFast)
}
