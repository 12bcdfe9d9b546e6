package handoff

// fewEntities is the number of running entities up to which a shard splits at once. With more, it
// waits as long as their number falls quickly, because most of them are probably idle.
const fewEntities = 64

// Step returns the state that follows s after event e, and what the host must do.
func (s State) Step(e Event, f Facts) (State, Outcome) {
	outcome := s.step(e, &f)
	return s, outcome
}

func (s *State) step(e Event, f *Facts) Outcome {
	switch {
	case e == Close, e == Reopen:
		s.closed = e == Close
	case e == Abort:
		s.aborted = true
	case e == Begin && s.phase == serving:
		return s.begin(f)
	case e == Counted:
		s.counted += f.Entities
	case e == CountedEnded:
		s.counted--
		if s.counted == 0 {
			return Outcome{Next: Progress}
		}
	case e == FormerHostFlushed:
		s.unflushed--
		return Outcome{Next: Progress}
	// No entity could start so far, so the time for their buffered messages begins only now.
	case e == Fetched && s.AwaitsWork():
		s.began = f.Now
		return Outcome{Effects: SetDeadline, Next: Progress}
	case e == Fetched:
		return Outcome{Next: Progress}
	case (e == Progress || e == Restarted && s.AwaitsWork()) && s.isDrained(f):
		return s.advance(e, f)
	case e == DependentsDue && s.AwaitsWork():
		return Outcome{Effects: SetDependentsTimer | ServeDependents}
	case e == SplitDue && s.maySplit():
		return s.checkSplit(f)
	case e == Split && s.maySplit():
		return s.split(f)
	// An entity that has passivated itself must be forgotten first, or it would start again.
	case e == Cancel && s.isUnderWay():
		return Outcome{Effects: ForgetFinished | CancelTimers, Next: Resume}
	case e == Resume && s.isUnderWay():
		s.phase, s.busy, s.counted = serving, delayShard, 0
		return Outcome{Effects: WithdrawStops}
	case s.phase != serving:
		return Outcome{Effects: s.stepDeadline(e, f)}
	}
	return Outcome{}
}

func (s *State) begin(f *Facts) Outcome {
	s.phase, s.began, s.evacuates, s.running = draining, f.Now, f.Evacuates, f.Entities
	// The next host forwards its messages for lingering entities over another connection, so the
	// messages of this node have to arrive first.
	s.unflushed += f.FormerHosts
	effects := FlushFormerHosts | SetDeadline | SetDependentsTimer | StopEntities
	if f.ByEntity {
		s.busy, effects = mayLinger, effects|SetSplitTimer
	}
	return Outcome{Effects: effects, Next: Progress}
}

// isDrained reports whether a hand-off waits neither for an entity nor for a former host.
func (s *State) isDrained(f *Facts) bool {
	return s.isUnderWay() && s.closed && f.Watched+s.counted == 0 && !f.Receiving && (s.phase == expired || s.isSettled(f))
}

// isSettled reports whether no message is in transit between the shard and a former host.
func (s *State) isSettled(f *Facts) bool { return s.unflushed == 0 && !f.Taking }

// advance leads a drained shard to its stop. Entities should handle their buffered messages here,
// because later messages might overtake those on the way to the next host. Each entity gets only one
// such start, so that the hand-off ends, unless it has missed the ask of a dependent.
func (s *State) advance(e Event, f *Facts) Outcome {
	switch {
	case s.AwaitsWork() && e == Progress:
		return Outcome{Effects: RestartServedLate, Next: Restarted}
	case s.phase == draining:
		s.phase = finishing
		return Outcome{Effects: RestartBuffered, Next: Restarted}
	case s.phase == finishing && f.Ready:
		s.phase = flushing
		return Outcome{Effects: KeepUnstarted | ForgetFinished, Next: Progress}
	// The messages of a shard that never became ready take the route instead of the backlog: the
	// next host may have the same problem, and a backlog that it doesn't fetch in time is lost.
	case s.phase == finishing:
		s.phase = flushing
		return Outcome{Effects: ForgetFinished, Next: Progress}
	case f.Flushed:
		return Outcome{Effects: StopShard}
	}
	return Outcome{}
}

func (s *State) maySplit() bool { return s.AwaitsWork() && s.busy == mayLinger }

// checkSplit waits until the idle entities have stopped.
func (s *State) checkSplit(f *Facts) Outcome {
	before := s.running
	s.running = f.Watched + s.counted
	if s.running > fewEntities && 10*s.running <= 9*before {
		return Outcome{Effects: SetSplitTimer}
	}
	if !s.canSplit(f) { // the fact FitsLingerGroup needs a scan of all entities, which would be in vain
		return Outcome{Effects: ForgetFinished | SetSplitTimer}
	}
	return Outcome{Effects: ForgetFinished, Next: Split}
}

// canSplit reports whether the shard can become a linger group. It can't if it is about to stop as a
// whole, or still has a duty that a linger group doesn't perform.
func (s *State) canSplit(f *Facts) bool {
	return s.running > 0 && s.closed && f.Ready && f.Flushed && s.isSettled(f)
}

func (s *State) split(f *Facts) Outcome {
	if !s.canSplit(f) || !f.FitsLingerGroup {
		return Outcome{Effects: SetSplitTimer}
	}
	s.phase = lingering
	return Outcome{Effects: LeaveRoute | SetMovesTimer | ReportLingering}
}
