package loadshed

import (
	"math"
	"time"
)

// detector distinguishes an overloaded bottleneck from other causes of slow or missing answers. It
// is a plain value without a clock or locks.
//
// A queue delays all asks by about the same time, and keeps producing answers. So the detector
// assumes a standing queue while, in each sample, even the fastest answer is slow and the others
// aren't much slower. Long polls, and a dependency that doesn't answer, fail that test.
//
// A standing queue is overloaded if it receives more asks than it answers, and can no longer meet
// the deadlines. A limit would also refuse asks that don't need the queue, so the detector reports
// an overload only if most answers have waited in the queue.
type detector struct {
	wasFast bool // whether the monitored asks have ever had a period of low latency

	steps       int // number of consecutive samples that show a lasting backlog of asks
	first, last sample
	// highest is the highest queueing delay in the current run of samples that show a lasting
	// backlog of asks.
	highest time.Duration
	recent  [recentSteps]sample
	// skipped is set if an ask has expired without an answer since the current lasting backlog
	// formed.
	skipped bool
	// missing is the number of consecutive samples in which about a sixth or more of the slow asks
	// missed their deadlines.
	missing  int
	majority majority

	// standing counts the slow asks that have arrived and been answered since the current lasting
	// backlog formed. The field missed holds the same counts since asks began to miss their
	// deadlines. Each omits the first measurement interval of its period.
	standing, missed balance
}

// The detector's thresholds are tuned together, and changing one of them changes which services
// have their asks refused. detector_test.go pins each with a case on either side.
const (
	recentSteps = 4 // number of recent samples over which rates are measured
	minAnswers  = 4 // number of answers that a sample needs to be meaningful
	// learningSteps is the number of samples after a queue forms that are left out of the
	// [majority] counts, because the class is still learning which requests are quick.
	learningSteps = 2
	majorityDecay = 0.95 // factor by which the majority counts decay with each sample

	majorityDeviations = 2 // standard deviations by which a clear majority leads
	surplusDeviations  = 4 // standard deviations by which a growing queue's arrivals exceed its answers

	// These thresholds divide the timeout: 6 stands for a sixth of it, so a larger number means less time.
	idleAge       = 20 // a sample without answers ends a backlog if all open asks are younger
	standingDelay = 6  // minimum delay of a standing queue; a lower mean latency is fast
	maxSpread     = 4  // how far the mean latency of a standing queue may exceed its delay
	fastAge       = 2  // a period isn't fast if an open ask is this old
	minDrop       = 6  // a delay that falls further below its peak begins a new backlog; see also dropOfPeak
	burstSpan     = 12 // asks that begin within this time are one burst
	minRise       = 8  // increase of the delay that shows a growing queue; see also riseOfFirst
	drainingFall  = 20 // decrease of the delay beyond which a queue is draining

	// These thresholds divide another delay, or a number of asks.
	dropOfPeak        = 4  // besides minDrop, a drop must exceed this part of the highest delay
	riseOfFirst       = 2  // until deadlines are missed, a rise must also reach this part of the first delay
	missedOfAnswers   = 6  // late or expired asks from which a sample counts as missing deadlines
	growthOfAnswers   = 10 // surplus of arrivals beyond which the recent samples show growth
	surplusOfAnswers  = 20 // surplus of arrivals beyond which a whole period shows growth
	delayedOfArrivals = 4  // asks that waited in a mailbox, beyond which the queue is in the mailboxes
)

// nearTimeout returns the delay from which the queue explains why asks miss the given timeout.
func nearTimeout(timeout time.Duration) time.Duration { return timeout * 2 / 3 }

// majority counts, with exponential decay, the answers that waited in the queue and the quick
// answers that avoided it (bystanders).
type majority struct{ queued, bystanders float64 }

func (m *majority) add(s sample) {
	m.queued = m.queued*majorityDecay + float64(s.answers.n)
	m.bystanders = m.bystanders*majorityDecay + float64(s.bystanders)
}

// isClear reports whether the answers that waited in the queue outnumber the quick answers by a
// statistically significant margin.
func (m majority) isClear() bool {
	return m.queued-m.bystanders > majorityDeviations*math.Sqrt(m.bystanders)
}

// balance counts the asks that entered a queue, and the asks that were answered, during the same
// period.
type balance struct{ begun, answered int }

func (b *balance) add(s sample) { b.begun, b.answered = b.begun+s.begun, b.answered+s.answers.n }

// grows reports whether significantly more asks entered the queue than were answered.
func (b balance) grows() bool {
	surplus := float64(b.begun - b.answered)
	return surplus > float64(b.answered)/surplusOfAnswers && surplus > surplusDeviations*math.Sqrt(float64(b.begun))
}

// shrinks reports whether significantly more asks were answered than entered the queue.
func (b balance) shrinks() bool { return balance{b.answered, b.begun}.grows() }

// bottleneck holds the throughput and the initial latency that a detector has measured for an
// overloaded queue.
type bottleneck struct {
	rate  float64       // throughput in answers per second
	usual time.Duration // usual is the mean latency of asks when the backlog was first detected.
}

// level estimates the queueing delay during the sample, normally as the minimum latency of the slow
// asks. A database's connection pool may serve in random order, which spreads the waits evenly
// between zero and a maximum. So for asks that wait for a store, level returns that maximum,
// estimated as twice the mean.
func (s sample) level() time.Duration {
	if s.inStore {
		return 2 * s.answers.mean()
	}
	return s.answers.least
}

// step adds sample s of asks with the given timeout, and reports whether the asks overload a
// bottleneck. If so, it also returns its measurements of the bottleneck.
func (d *detector) step(timeout time.Duration, s sample) (_ bottleneck, overloaded bool) {
	if s.answers.n == 0 {
		if s.oldest < timeout/idleAge {
			*d = detector{wasFast: d.wasFast || s.quick > 0}
		}
		return bottleneck{}, false
	}
	level := s.level()
	stands := level >= timeout/standingDelay && s.answers.mean()-level <= timeout/maxSpread
	if !stands || !s.inStore && level < d.highest-max(timeout/minDrop, d.highest/dropOfPeak) {
		*d = detector{wasFast: d.wasFast || s.answers.mean() < timeout/standingDelay && s.oldest < timeout/fastAge}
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
	if s.late*missedOfAnswers < s.answers.n && (s.skipped*missedOfAnswers < s.answers.n || s.level() < nearTimeout(timeout)) {
		d.missing, d.missed = 0, balance{}
	}
}

// isOverloaded reports whether a lasting backlog of asks is an overload, in which the asks miss
// their timeout or are about to. sum is the total of the recent samples, and rate is their
// throughput in answers per second.
func (d *detector) isOverloaded(timeout time.Duration, sum sample, rate float64) bool {
	rise := d.last.level() - d.first.level()
	grows := (sum.begun-sum.answers.n)*growthOfAnswers > sum.answers.n
	lasts := d.last.newest.Sub(d.first.newest) >= timeout/burstSpan
	tooLong := !d.skipped && float64(d.last.open) > rate*timeout.Seconds()
	switch {
	case tooLong && lasts && grows && d.standing.grows() && rise >= max(timeout/minRise, d.first.level()/riseOfFirst):
		return true // the first deadlines are about to be missed
	case d.missing < recentSteps:
		return false
	case rise < -timeout/drainingFall: // the queue is draining, but new asks that will expire in it can prolong that
		return tooLong && d.last.level() > timeout && d.standing.shrinks()
	}
	overflows := grows && d.missed.grows() && d.last.level() >= nearTimeout(timeout)
	inMailboxes := sum.delayed*delayedOfArrivals > sum.begun // if all actors are busy, the queue grows there
	return (overflows || inMailboxes) && (rise >= timeout/minRise || d.wasFast)
}
