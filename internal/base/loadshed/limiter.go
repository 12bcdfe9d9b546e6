package loadshed

import (
	"math"
	"time"
)

// sample is what has happened to the asks of a class during a step. An ask is quick if it is answered within a twentieth of
// its timeout, and otherwise slow. Only slow asks can have waited in a queue that matters.
type sample struct {
	length time.Duration

	begun   int // asks that have turned out to be slow
	delayed int // among them, those that had waited long in a mailbox before
	quick   int // answers
	refused int
	skipped int // asks that have expired without an answer, while later asks were answered

	// bystanders counts the quick, successful answers that have passed the queue by. The count omits operations that the fields
	// of their requests identify, because a limit never refuses those operations.
	bystanders int
	exposed    int // among the bystanders, those that a limit applies to

	answers  latencies // of slow asks
	late     int       // among them, answers after the deadline
	admitted latencies // among them, answers to asks that the limit has admitted
	newest   time.Time // the latest start of an ask among the answers

	open    int           // asks at the end of the step
	oldest  time.Duration // the age of the oldest of them
	inStore bool          // most of them wait for a store, which delays nothing on purpose
	shared  bool          // a queue of another class is being served, and may be the same queue
}

// latencies sums up the times from the starts of some asks to their answers.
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

// limiter has the limit on the open asks of a class. It is a pure value.
//
// There is no limit until the detector has found an overload. The first limit is the number of asks that the bottleneck
// answers within a target latency (Little's law). After each round, which lasts about one latency, the limit moves by the
// ratio of the target to the observed latency. So the queue is short, but never empty.
type limiter struct {
	timeout  time.Duration // of the class's asks
	detector detector

	limit    float64       // 0: none
	target   time.Duration // for the mean latency
	latency  time.Duration // in the last round
	rate     float64       // answers a second that the bottleneck has recently given
	round    sample
	outvoted int // consecutive rounds in which most answers would have passed the queue by

	bound, answered, useful time.Time // the last refusal, slow answer, and sign of use
}

// minLimit keeps some asks going, whose answers show when the bottleneck has room again.
const minLimit = 2

// maxOutvoted is the number of consecutive rounds with a majority of bystanders that ends a limit.
const maxOutvoted = 2

func (l *limiter) isLimited() bool { return l.limit > 0 }

// step takes the sample of the step that ends now.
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
	if s.answers.n > s.late || s.answers.n > s.admitted.n || s.shared { // an answer in time, or the backlog drains
		l.useful = now
	}
	if l.outvoted == maxOutvoted || now.Sub(l.bound) > l.timeout || now.Sub(l.answered) > 2*l.timeout || now.Sub(l.useful) > 6*l.timeout {
		l.limit, l.outvoted, l.detector = 0, 0, detector{wasFast: l.detector.wasFast}
		return
	}
	r := &l.round
	r.length, r.quick, r.refused, r.late = r.length+s.length, r.quick+s.quick, r.refused+s.refused, r.late+s.late
	r.bystanders, r.exposed = r.bystanders+s.bystanders, r.exposed+s.exposed
	r.admitted.merge(s.admitted)
	r.answers.merge(s.answers)
	if r.length >= min(r.admitted.mean(), l.timeout) && (r.admitted.n > 0 || s.oldest < l.target) {
		r.open, r.inStore = s.open, s.inStore
		l.adjust(*r)
		l.vote(*r)
		l.round = sample{}
	}
}

// vote compares the answers of the queue with the answers that bystanders would have got in a round without the limit.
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

// adjust moves the limit at the end of a round.
func (l *limiter) adjust(r sample) {
	l.latency = r.admitted.mean()
	rate := float64(r.answers.n) / r.length.Seconds()
	wait := max(l.latency, l.target/4).Seconds()
	if r.inStore && r.admitted.n > 0 { // in a random order, the first answers are those of lucky asks
		wait = max(wait, float64(r.open)*r.length.Seconds()/float64(r.answers.n+r.quick))
	}
	ratio := l.target.Seconds() / wait
	switch {
	case r.admitted.n+r.quick == 0:
	case ratio >= 1 && r.refused > 0:
		l.limit = l.limit*math.Sqrt(ratio) + 1
	case ratio >= 1:
	case rate < l.rate*0.8 && l.latency > l.target && r.late == 0 && l.latency < l.timeout*3/4:
		// Fewer open asks give fewer answers, but not sooner: the work itself has become slower.
		l.target, l.rate = l.latency+l.timeout/10, l.rate*0.9
		return
	default:
		l.limit = max(minLimit, l.limit*math.Sqrt(max(ratio, 0.25))+0.5)
	}
	l.rate += (rate - l.rate) / 16
}
