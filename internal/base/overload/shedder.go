package overload

import "time"

// Ask is a request that has reached the head of its queue.
type Ask struct {
	Timeout time.Duration // from its arrival on this node until its deadline
	Left    time.Duration // until its deadline
	Behind  int           // messages that wait behind the request
}

// IsPrompt reports whether an ask has waited so little that no [Shedder] refuses it.
func (a Ask) IsPrompt() bool { return a.waited() < a.Timeout/20 }

func (a Ask) waited() time.Duration { return a.Timeout - a.Left }

// Shedder decides which asks of one queue are refused. It is a pure value, and its zero value is ready.
//
// While the queue fits its deadlines, all asks are handled. The queue is overloaded if an ask can't be answered in time
// while others wait, or if it keeps growing and is too long for its last ask. To refuse only the hopeless asks would then
// keep every answer close to its deadline. So for as long as the overload lasts, the Shedder keeps the queue short, as
// CoDel does, with the askers' timeout as the scale.
type Shedder struct {
	last    time.Time // of the previous ask; zero: the queue has been empty since
	handled int       // messages since then
	length  int       // of the queue when it began to stand

	service time.Duration // per message; an optimistic estimate
	samples int

	since        time.Time     // when the current message left the queue; zero: the queue has been empty since
	inAsk        bool          // that message is an ask
	asks, others time.Duration // recently spent on each kind

	until   time.Time     // the end of the overload, unless another ask is refused
	timeout time.Duration // of the asks that the overload affects
}

const (
	standingMin = 2 // messages behind an ask that make a standing queue
	samplesMin  = 3 // of the service time, before it is used to predict
)

// Other records a message that is handled whatever the load. behind says that further messages wait.
func (s *Shedder) Other(now time.Time, behind bool) {
	s.begin(now, false, behind)
	if s.handled++; !behind {
		s.last = time.Time{}
	}
}

// Refuses reports whether an ask is refused instead of handled.
func (s *Shedder) Refuses(now time.Time, a Ask) bool {
	s.begin(now, true, a.Behind > 0)
	s.measure(now, a)
	overloaded := now.Before(s.until) && a.Timeout <= s.timeout+s.timeout/2
	var refuses bool
	switch {
	case a.IsPrompt():
	case a.Left <= 0 && (overloaded || a.Behind >= standingMin), a.Behind >= standingMin && a.Left < s.work(1), s.outgrows(a):
		refuses = true
		if !overloaded {
			s.timeout = a.Timeout
		}
	case overloaded:
		refuses = s.asksMatter() && a.Behind > 0 && a.waited() > a.Timeout/10
	}
	if refuses {
		s.until = now.Add(s.timeout / 2)
	} else {
		s.handled++
	}
	return refuses
}

// outgrows reports whether the queue grows, and its last ask will miss its deadline.
func (s *Shedder) outgrows(a Ask) bool {
	return s.asksMatter() && a.waited() >= a.Timeout/2 && a.Behind > s.length && s.work(a.Behind) >= a.Timeout
}

// asksMatter reports whether asks take so much of the time that refusing them shortens the queue.
func (s *Shedder) asksMatter() bool { return s.asks >= s.others/10 }

// begin records that a message has left the queue, and so that the previous message is done.
func (s *Shedder) begin(now time.Time, isAsk, behind bool) {
	switch {
	case s.since.IsZero():
	case s.inAsk:
		s.asks += now.Sub(s.since)
	default:
		s.others += now.Sub(s.since)
	}
	if s.since, s.inAsk = now, isAsk; !behind {
		s.since = time.Time{}
	}
}

// work returns how long n messages take, or 0 if that isn't known yet.
func (s *Shedder) work(n int) time.Duration {
	if s.samples < samplesMin {
		return 0
	}
	return time.Duration(min(float64(s.service)*float64(n), 1<<62))
}

// measure updates the estimate of the service time. One slow message raises the estimate by a quarter at most.
func (s *Shedder) measure(now time.Time, a Ask) {
	switch {
	case s.last.IsZero():
		s.length = a.Behind
	case s.handled > 0:
		sample := now.Sub(s.last) / time.Duration(s.handled)
		if s.samples++; s.samples == 1 || sample < s.service/2 {
			s.service = sample
		} else {
			s.service += (min(sample, max(2*s.service, a.Timeout/1000)) - s.service) / 4
		}
	}
	s.last, s.handled, s.length = now, 0, min(s.length, a.Behind)
	for s.asks+s.others > max(a.Timeout/4, 1) {
		s.asks, s.others = s.asks/2, s.others/2
	}
	if a.Behind == 0 {
		s.last = time.Time{}
	}
}

// IsOver reports whether the Shedder can be forgotten once its queue is empty.
func (s *Shedder) IsOver(now time.Time) bool { return !now.Before(s.until) }
