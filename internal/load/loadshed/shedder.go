package loadshed

import "time"

// Head describes the ask at the front of a mailbox, for the decision whether to refuse it.
type Head struct {
	Timeout time.Duration // time from the ask's arrival on this node to its deadline
	Left    time.Duration // time left until the ask's deadline; negative once it has passed
	Behind  int           // number of messages queued behind the ask
	// Crowded is set if several actors that share the receiver's gate have overloaded mailboxes;
	// see [Gate.IsCrowded].
	Crowded bool
	Shared  bool // whether several workers share the queue
	Tenant  Tenant
	Declaration
}

// IsPrompt reports whether an ask has waited so little that no [Shedder] refuses it.
func (h Head) IsPrompt() bool { return h.waited() < h.Timeout/20 }

func (h Head) waited() time.Duration { return h.Timeout - h.Left }

// isDeep reports whether the ask has spent at least half of its timeout in the queue.
func (h Head) isDeep() bool { return h.waited() >= h.Timeout/2 }

// backlogAt estimates how long the messages behind the ask will take, as a multiple of the ask's
// timeout. It assumes a throughput of handled messages per period.
func (h Head) backlogAt(handled int, period time.Duration) float64 {
	return period.Seconds() / float64(handled) * float64(h.Behind) / h.Timeout.Seconds()
}

// Shedder decides which asks of one mailbox are refused. The zero value is ready for use.
//
// Normally it refuses only expired asks that have a backlog behind them. To detect an overload, it
// groups the asks by arrival time into cohorts, each spanning a tenth of the timeout. After a burst
// or a pause, each cohort waits less than the previous one. During an overload, each cohort waits
// longer, or contains expired asks. While the overload lasts, the Shedder also refuses unexpired
// asks to keep the queue short, as CoDel does.
//
// If the queue isn't growing, expiries among a minority of asks with short timeouts don't count as
// an overload.
type Shedder struct {
	census  census
	tenants tenants

	cohort cohort
	// longest is the longest sampled time that an ask has waited in the mailbox, since waiting
	// times last fell significantly. One sample is taken for each group of asks that arrived at
	// about the same time.
	longest time.Duration
	// strikes counts recent signs of overload: groups of asks, formed by arrival time, that waited
	// longer in the mailbox than earlier groups or contained expired asks. It decreases when the
	// waiting times fall.
	strikes int

	expiries expiries

	// since is when the current message was dequeued. It is zero if that left the queue empty.
	since        time.Time
	inAsk        bool          // whether the message being handled is an ask
	asks, others time.Duration // time recently spent handling asks, and other messages

	began   time.Time     // when the latest overload began
	refused time.Time     // when an ask was last refused because of an overload
	timeout time.Duration // shortest timeout among the asks that revealed the overload
	// declared holds the class name and read-only flag of one ask: the one with the shortest
	// timeout among those that revealed the overload.
	declared Declaration
}

// cohort describes a group of asks that entered the mailbox at about the same time.
type cohort struct {
	// arrived and reached are when the cohort's first ask entered and left the mailbox. They are
	// zero if no cohort has begun.
	arrived, reached time.Time
	// handled counts the messages of any kind that the actor has handled while working through this
	// cohort (a group of asks that arrived at about the same time).
	handled int
	expired bool
}

const (
	minStanding = 2 // messages that must wait behind an ask to count as a backlog
	// minStrikes is the minimum number of cohorts with rising waiting times or expired asks that
	// indicates an overload.
	minStrikes = 3
)

// Other records that the actor has dequeued a message that is never shed, such as a tell. behind
// indicates that further messages are waiting.
func (s *Shedder) Other(now time.Time, behind bool) {
	s.begin(now, false, behind)
	s.cohort.handled++
}

// Refuses records that the actor has dequeued ask h, and reports whether the ask must be refused.
func (s *Shedder) Refuses(now time.Time, h Head) bool {
	s.begin(now, true, h.Behind > 0)
	s.census.add(now, h)
	// An ask with an untypically short timeout may run out of time in a stable queue. That isn't
	// evidence of an overload.
	outlier := h.isDeep() && !s.census.hasGrown(now, h) && !s.census.represents(h.Timeout, h.Declaration)
	if outlier {
		s.began = now // extend the exemption of asks with long timeouts; see affects
	}
	if outlier && h.Left <= 0 {
		return h.Behind >= minStanding
	}
	s.census.hasExpired = s.census.hasExpired || h.Left <= 0
	if h.Shared && h.Timeout > s.timeout && !s.IsOver(now) && s.census.represents(s.timeout, s.declared) {
		// Judge the ask by the shorter timeout that revealed the overload. Asks with long timeouts
		// are often long jobs, which would occupy all workers.
		h.Timeout, h.Left = s.timeout, s.timeout-h.waited()
	}
	for s.asks+s.others > max(h.Timeout/4, 1) {
		s.asks, s.others = s.asks/2, s.others/2
	}
	overloaded := s.affects(now, h, s.timeout/2)
	if !outlier && s.proves(now, h) && !overloaded {
		overloaded = true
		s.enter(now, h)
	}
	spared := h.Tenant.Counts && s.tenants.offer(now, h.Tenant.Name) && h.Left > h.Timeout/10
	refuses := h.Left <= 0 && (overloaded || h.Behind >= minStanding) ||
		overloaded && !spared && s.asksMatter() && h.Behind > 0 && h.waited() > min(h.Timeout, s.timeout)/10
	switch {
	case !refuses:
		s.tenants.accept()
		s.cohort.handled++
	case overloaded:
		s.refused = now
		if isMuchLonger(h.Timeout, s.timeout) {
			s.census.noteGrowth(now, h.Behind) // only the refusals keep the queue from growing
		}
	default:
		s.cohort.expired = true
	}
	return refuses
}

// enter records that ask h has revealed an overload. If the previous overload was recent, it is
// treated as continuing.
func (s *Shedder) enter(now time.Time, h Head) {
	switch {
	case s.IsOver(now):
		s.began, s.timeout = now, h.Timeout
	// Asks with long timeouts are overloaded too, so their exemption (see affects) is over.
	case isMuchLonger(h.Timeout, s.timeout):
		s.began = now.Add(-h.Timeout)
	}
	if h.Timeout <= s.timeout {
		s.timeout, s.declared = h.Timeout, h.Declaration
	}
	s.refused = now
}

// affects reports whether the ask h may be refused because of a recent overload. The parameter
// within is how long an overload counts as recent after its last refusal.
//
// If the timeout of h is much longer than that of the asks that revealed the overload, h may still
// finish in time. It is therefore exempt at first. The exemption ends once the overload has lasted
// as long as h.Timeout, so that asks with long timeouts can't displace all others.
func (s *Shedder) affects(now time.Time, h Head, within time.Duration) bool {
	concerns := !isMuchLonger(h.Timeout, s.timeout) || s.refused.Sub(s.began) >= h.Timeout
	return !s.refused.IsZero() && now.Sub(s.refused) < within && concerns
}

// proves adds the dequeued ask h to the statistics of waiting times, and reports whether they now
// indicate an overload.
func (s *Shedder) proves(now time.Time, h Head) bool {
	if h.IsPrompt() || h.Behind == 0 {
		s.cohort, s.strikes, s.expiries = cohort{}, 0, expiries{}
		return false
	}
	// When the load is spread over many mailboxes, each has too few asks to detect the overload
	// early.
	if h.Crowded && h.waited() >= h.Timeout/3 && !s.census.isUnderControl(now, h) {
		return true
	}
	deep := h.isDeep() && h.Behind >= minStanding
	if deep && s.affects(now, h, 2*s.timeout) { // a recent overload has resumed
		return true
	}
	if s.expiries.proveOverload(now, h) && deep {
		return true
	}
	ended, arrived := s.cohort, now.Add(-h.waited())
	if ended.arrived.IsZero() {
		s.cohort, s.longest = cohort{arrived: arrived, reached: now}, h.waited()
		return false
	}
	span := arrived.Sub(ended.arrived)
	if span < h.Timeout/10 {
		return false
	}
	s.cohort = cohort{arrived: arrived, reached: now}
	if !s.strike(now, ended, h, span) || s.strikes < minStrikes || !deep {
		return false
	}
	return ended.expired || s.strikes > minStrikes && h.backlogAt(ended.handled, now.Sub(ended.reached)) >= 1
}

// strike reports whether ended, a group of asks that arrived at about the same time, shows a sign
// of overload: it waited longer than earlier groups, or contained expired asks. It updates
// s.strikes, the count of those signs. span is the period over which the group's asks arrived, and
// next is the first ask after the group.
func (s *Shedder) strike(now time.Time, ended cohort, next Head, span time.Duration) bool {
	wait := min(next.waited(), next.Timeout)
	catchesUp := now.Sub(ended.reached) < span/4 // as at the end of a pause
	worse := ended.handled > 0 && !catchesUp && (ended.expired || wait > s.longest+span/4)
	switch {
	case worse:
		s.strikes++
	case wait < s.longest-next.Timeout/8:
		s.strikes, s.longest = 0, wait
	case wait < s.longest-span/8:
		s.strikes = max(s.strikes-1, 0)
	}
	s.longest = max(s.longest, wait)
	return worse
}

// asksMatter reports whether asks account for enough of the actor's time that refusing them would
// shorten the queue.
func (s *Shedder) asksMatter() bool { return s.asks >= s.others/10 }

// begin records that a message has been dequeued, and adds up the time spent on the previous
// message. behind indicates that further messages are waiting.
func (s *Shedder) begin(now time.Time, isAsk, behind bool) {
	if took := now.Sub(s.since); !s.since.IsZero() && took > s.timeout/4 && s.IsOverloaded(s.since) {
		s.refused = s.refused.Add(took) // nothing could be refused during one long message
	}
	switch {
	case s.since.IsZero():
	case s.inAsk:
		s.asks += now.Sub(s.since)
	default:
		s.others += now.Sub(s.since)
	}
	s.since, s.inAsk = now, isAsk
	if !behind {
		s.since = time.Time{}
	}
}

// IsOverloaded reports whether the mailbox is overloaded, so that the Shedder may refuse even asks
// that haven't expired.
func (s *Shedder) IsOverloaded(now time.Time) bool { return s.affects(now, Head{}, s.timeout/2) }

// IsOver reports whether there has been no recent overload, so that the caller can discard the
// Shedder once the mailbox is empty.
func (s *Shedder) IsOver(now time.Time) bool { return !s.affects(now, Head{}, 2*s.timeout) }
