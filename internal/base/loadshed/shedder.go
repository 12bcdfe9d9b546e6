package loadshed

import "time"

// Head is an ask that has reached the head of its mailbox.
type Head struct {
	Timeout time.Duration // from its arrival on this node until its deadline
	Left    time.Duration // until its deadline
	Behind  int           // messages that wait behind the ask
	Crowded bool          // several actors of the same group are overloaded; see [Gate.IsCrowded]
	Shared  bool          // the queue feeds several workers
	Tenant  Tenant
	Declaration
}

// IsPrompt reports whether an ask has waited so little that no [Shedder] refuses it.
func (h Head) IsPrompt() bool { return h.waited() < h.Timeout/20 }

func (h Head) waited() time.Duration { return h.Timeout - h.Left }

func (h Head) isDeep() bool { return h.waited() >= h.Timeout/2 }

// backlogAt returns how many timeouts the messages behind the ask take, if so many messages are handled in a period.
func (h Head) backlogAt(handled int, period time.Duration) float64 {
	return period.Seconds() / float64(handled) * float64(h.Behind) / h.Timeout.Seconds()
}

// Shedder decides which asks of one mailbox are refused. Its zero value is ready.
//
// Behind a backlog, expired asks are refused. All other asks are handled until the mailbox is overloaded. To find that
// out, the Shedder divides the asks into cohorts by their arrival, of a tenth of the timeout each. After a burst or a
// pause, each cohort waits less than the cohort before. Under overload each cohort waits longer, or has expired asks.
// For as long as the overload lasts, the Shedder keeps the queue short, as CoDel does.
//
// A queue that doesn't grow may just be longer than a minority of its asks can wait. Those asks prove nothing.
type Shedder struct {
	census  census
	tenants tenants

	cohort  cohort
	longest time.Duration // wait at the end of a cohort, since the waits last fell
	strikes int           // cohorts since then that fared worse than the cohorts before

	expiries expiries

	since        time.Time     // when the current message left the queue; zero: the queue has been empty since
	inAsk        bool          // that message is an ask
	asks, others time.Duration // recently spent on each kind

	began    time.Time     // of the last overload
	refused  time.Time     // the last refusal of the last overload
	timeout  time.Duration // the shortest of the asks that have proved the overload
	declared Declaration   // by the asks with that timeout
}

// cohort is asks that have arrived at about the same time.
type cohort struct {
	arrived, reached time.Time // when its first ask entered and left the mailbox; zero: there is no cohort
	handled          int       // messages of any kind
	expired          bool
}

const (
	minStanding = 2 // messages behind an ask that make a standing queue
	minStrikes  = 3 // cohorts that prove an overload
)

// Other records a message that is handled whatever the load. behind says that further messages wait.
func (s *Shedder) Other(now time.Time, behind bool) {
	s.begin(now, false, behind)
	s.cohort.handled++
}

// Refuses reports whether an ask is refused instead of handled.
func (s *Shedder) Refuses(now time.Time, h Head) bool {
	s.begin(now, true, h.Behind > 0)
	s.census.add(now, h)
	outlier := h.isDeep() && !s.census.hasGrown(now, h) && !s.census.represents(h.Timeout, h.Declaration)
	if outlier {
		s.began = now // patient asks stay spared
	}
	if outlier && h.Left <= 0 {
		return h.Behind >= minStanding
	}
	s.census.hasExpired = s.census.hasExpired || h.Left <= 0
	if h.Shared && h.Timeout > s.timeout && !s.IsOver(now) && s.census.represents(s.timeout, s.declared) {
		h.Timeout, h.Left = s.timeout, s.timeout-h.waited() // patient asks are often long jobs, which would take all workers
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
		s.tenants.admit()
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

// enter begins an overload that an ask has proved, or continues a recent overload.
func (s *Shedder) enter(now time.Time, h Head) {
	switch {
	case s.IsOver(now):
		s.began, s.timeout = now, h.Timeout
	case isMuchLonger(h.Timeout, s.timeout): // patient asks are overloaded too, and so are affected at once
		s.began = now.Add(-h.Timeout)
	}
	if h.Timeout <= s.timeout {
		s.timeout, s.declared = h.Timeout, h.Declaration
	}
	s.refused = now
}

// affects reports whether an overload has refused an ask within some time, and concerns asks like h. Asks with a longer
// timeout may belong to a burst that fits, so they are spared for that timeout. After it, they would displace all other asks.
func (s *Shedder) affects(now time.Time, h Head, within time.Duration) bool {
	concerns := !isMuchLonger(h.Timeout, s.timeout) || s.refused.Sub(s.began) >= h.Timeout
	return !s.refused.IsZero() && now.Sub(s.refused) < within && concerns
}

// proves adds an ask to the cohorts, and reports whether they prove an overload.
func (s *Shedder) proves(now time.Time, h Head) bool {
	if h.IsPrompt() || h.Behind == 0 {
		s.cohort, s.strikes, s.expiries = cohort{}, 0, expiries{}
		return false
	}
	if h.Crowded && h.waited() >= h.Timeout/3 && !s.census.isUnderControl(now, h) { // each of many mailboxes alone has too few asks for an early proof
		return true
	}
	deep := h.isDeep() && h.Behind >= minStanding
	if deep && s.affects(now, h, 2*s.timeout) { // the overload had only let up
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

// strike reports whether a cohort, whose asks arrived within span, has fared worse than the cohorts before. next is the
// ask after the cohort.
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

// asksMatter reports whether asks take so much of the time that refusing them shortens the queue.
func (s *Shedder) asksMatter() bool { return s.asks >= s.others/10 }

// begin records that a message has left the queue, and so that the previous message is done.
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

// IsOverloaded reports whether the Shedder refuses more than expired asks.
func (s *Shedder) IsOverloaded(now time.Time) bool { return s.affects(now, Head{}, s.timeout/2) }

// IsOver reports whether the Shedder can be forgotten once its queue is empty.
func (s *Shedder) IsOver(now time.Time) bool { return !s.affects(now, Head{}, 2*s.timeout) }
