package loadshed

import (
	"math"
	"time"
)

// sample holds the statistics of one class's asks for one measurement interval (a step). An ask is
// quick if it is answered within a twentieth of its timeout, and otherwise slow. Only slow asks can
// have waited in a significant queue.
type sample struct {
	length time.Duration

	// begun counts the asks that were found in this interval to be slow: not answered within a
	// twentieth of their timeout.
	begun int
	// delayed counts the asks that were found to be slow in this interval, and had waited long in a
	// mailbox.
	delayed int
	quick   int // number of asks answered within 1/20 of their timeout
	refused int
	// skipped counts the asks that expired without an answer and are no longer tracked, or whose
	// work was cancelled at the deadline.
	skipped int

	// bystanders counts the asks that succeeded quickly, and so evidently didn't wait in the queue.
	// It omits requests that are recognised as quick operations by their field values, because a
	// limit never refuses those.
	bystanders int
	// exposed counts the asks that succeeded quickly but weren't predicted to, so that a limit
	// could have refused them needlessly.
	exposed int

	answers latencies // latencies of the slow asks that were answered
	late    int       // number of slow asks answered after their deadline
	// accepted holds the latencies of the slow asks that were accepted while a limit on unanswered
	// asks was in force.
	accepted latencies
	newest   time.Time // latest start time among the slow asks answered so far

	open   int           // number of unanswered asks at the end of the interval
	oldest time.Duration // age of the oldest unanswered ask at the end of the interval
	// inStore is set if the unanswered asks mostly wait for the journal or for a recovery. Unlike a
	// handler, a store never delays an answer on purpose.
	inStore bool
	// shared is set if a related class of asks (one with the same declared name) has a backlog that
	// is making progress. The measured asks may be waiting for the same resource.
	shared bool
}

// latencies holds the count, the sum and the minimum of a set of ask latencies.
type latencies struct {
	n          int
	sum, least time.Duration
}

func (l *latencies) add(d time.Duration) { l.merge(latencies{1, d, d}) }

func (l *latencies) merge(other latencies) {
	if l.n == 0 || other.n > 0 && other.least < l.least {
		l.least = other.least
	}
	l.n, l.sum = l.n+other.n, l.sum+other.sum
}

func (l latencies) mean() time.Duration { return l.sum / time.Duration(max(l.n, 1)) }

// limiter computes an adaptive limit on the number of unanswered asks in a class. It is a plain
// value without a clock or locks.
//
// There is no limit until the detector has found an overload. The first limit is the number of asks
// that the bottleneck answers within a target latency (Little's law). After each round, which lasts
// about one latency, the limit is adjusted according to the ratio of the target to the observed
// latency. That keeps the queue short, but never empty.
type limiter struct {
	timeout  time.Duration // typical timeout of the asks that this limiter controls
	detector detector

	limit   float64       // maximum number of unanswered asks; 0 means no limit
	target  time.Duration // mean latency that the limiter aims for
	latency time.Duration // mean latency measured at the last adjustment of the limit
	rate    float64       // recent throughput of the bottleneck, in answers per second
	round   sample
	// outvoted counts the consecutive adjustment periods in which most asks, including an estimate
	// of the refused ones, didn't need the overloaded resource. When it reaches maxOutvoted, the
	// limit on unanswered asks is removed.
	outvoted int

	// bound is when the limit last refused an ask, answered is when a slow ask was last answered,
	// and useful is when an answer was last in time or reduced the backlog. The limit is removed if
	// any of them is too long ago.
	bound, answered, useful time.Time
}

// minLimit is the lowest limit on unanswered asks. Some asks must always be accepted, because their
// latencies show when the bottleneck has free capacity again.
const minLimit = 2

// maxOutvoted is the number of consecutive adjustment rounds after which a limit is removed if most
// asks don't need the overloaded queue.
const maxOutvoted = 2

func (l *limiter) isLimited() bool { return l.limit > 0 }

// step processes s, the sample of the measurement interval that has just finished. It may
// introduce, adjust or remove the limit.
func (l *limiter) step(now time.Time, s sample) {
	if !l.isLimited() {
		if found, overloaded := l.detector.step(l.timeout, s); overloaded {
			l.begin(now, found)
		}
		return
	}
	if s.refused > 0 {
		l.bound = now
	}
	if s.answers.n > 0 || s.shared {
		l.answered = now
	}
	if s.answers.n > s.late || s.answers.n > s.accepted.n || s.shared { // an answer in time, or the backlog drains
		l.useful = now
	}
	// Remove a limit that mostly hits asks that don't need the queue, that is no longer reached, or
	// that doesn't help because answers are missing or late anyway.
	if l.outvoted == maxOutvoted || now.Sub(l.bound) > l.timeout || now.Sub(l.answered) > 2*l.timeout || now.Sub(l.useful) > 6*l.timeout {
		l.limit, l.outvoted, l.detector = 0, 0, detector{wasFast: l.detector.wasFast}
		return
	}
	r := &l.round
	r.length, r.quick, r.refused, r.late = r.length+s.length, r.quick+s.quick, r.refused+s.refused, r.late+s.late
	r.bystanders, r.exposed = r.bystanders+s.bystanders, r.exposed+s.exposed
	r.accepted.merge(s.accepted)
	r.answers.merge(s.answers)
	if r.length >= min(r.accepted.mean(), l.timeout) && (r.accepted.n > 0 || s.oldest < l.target) {
		r.open, r.inStore = s.open, s.inStore
		l.adjust(*r)
		l.vote(*r)
		l.round = sample{}
	}
}

// vote checks whether the limit on unanswered asks did more harm than good in the period that r
// summarises.
//
// The limit helps the asks that wait in the overloaded queue, but it also refuses asks that don't
// need that queue (bystanders). A period counts as harmful if it had more bystanders than answers
// from the queue. The number of bystanders includes an estimate of the refused ones. After
// maxOutvoted harmful periods in a row, counted in l.outvoted, the limit is removed.
func (l *limiter) vote(r sample) {
	stands := r.answers.least >= l.timeout/6 // otherwise quick answers may come from the bottleneck itself
	refusedBystanders := r.refused * r.exposed / max(r.exposed+r.answers.n, 1)
	l.outvoted++
	if !stands || r.bystanders+refusedBystanders <= r.answers.n {
		l.outvoted = 0
	}
}

func (l *limiter) begin(now time.Time, found bottleneck) {
	l.target = l.timeout / 4
	if found.usual < l.timeout*3/4 {
		l.target = max(l.target, found.usual+min(found.usual*2/3, (l.timeout-found.usual)/4))
	}
	l.rate, l.latency, l.round = found.rate, l.target, sample{}
	l.limit = max(minLimit, found.rate*l.target.Seconds())
	l.bound, l.answered, l.useful = now, now, now
}

// adjust raises or lowers the limit to bring the latency closer to the target. r holds the
// measurements since the previous adjustment.
func (l *limiter) adjust(r sample) {
	l.latency = r.accepted.mean()
	rate := float64(r.answers.n) / r.length.Seconds()
	wait := max(l.latency, l.target/4).Seconds()
	// If a store serves in random order, early answers understate the wait.
	if r.inStore && r.accepted.n > 0 {
		wait = max(wait, float64(r.open)*r.length.Seconds()/float64(r.answers.n+r.quick))
	}
	ratio := l.target.Seconds() / wait
	switch {
	case r.accepted.n+r.quick == 0:
	case ratio >= 1 && r.refused > 0:
		l.limit = l.limit*math.Sqrt(ratio) + 1
	case ratio >= 1:
	case rate < l.rate*0.8 && l.latency > l.target && r.late == 0 && l.latency < l.timeout*3/4:
		// Lowering the limit has reduced the throughput but not the latency, so the work itself has
		// become slower. Raise the target instead.
		l.target, l.rate = l.latency+l.timeout/10, l.rate*0.9
		return
	default:
		l.limit = max(minLimit, l.limit*math.Sqrt(max(ratio, 0.25))+0.5)
	}
	l.rate += (rate - l.rate) / 16
}
